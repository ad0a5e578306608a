package schema

// IsFinite reports whether no component of a binary vector is infinite or NaN.
func (v *Vector) IsFinite(vector []byte) bool {
	// Such a number has all bits of its exponent set. They are within its last two bytes.
	var size int
	var exponent uint16
	switch v.Type {
	case "FLOAT16":
		size, exponent = 2, 0x7c00
	case "BFLOAT16":
		size, exponent = 2, 0x7f80
	case "FLOAT32":
		size, exponent = 4, 0x7f80
	case "FLOAT64":
		size, exponent = 8, 0x7ff0
	default:
		return true
	}
	for end := size; end <= len(vector); end += size {
		if (uint16(vector[end-2])|uint16(vector[end-1])<<8)&exponent == exponent {
			return false
		}
	}
	return true
}
