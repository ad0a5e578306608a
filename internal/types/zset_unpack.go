package types

// Unpack converts a listpack-encoded sorted set to the skiplist encoding. SORT calls it because Redis's SORT performs
// this conversion, which clients can observe through OBJECT ENCODING.
func (z ZSet) Unpack() {
	if z.isListpack() {
		z.convert()
	}
}
