package types

// Unpack converts a listpack-encoded sorted set to the skiplist encoding. SORT does this in Redis, and OBJECT ENCODING
// exposes the result.
func (z ZSet) Unpack() {
	if z.isListpack() {
		z.convert()
	}
}
