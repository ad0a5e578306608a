package num

import "strconv"

// memoryUnits lists the case-insensitive suffixes of a memory size.
var memoryUnits = [...]struct {
	name  string
	bytes uint64
}{
	{"", 1}, {"b", 1},
	{"k", 1e3}, {"kb", 1 << 10},
	{"m", 1e6}, {"mb", 1 << 20},
	{"g", 1e9}, {"gb", 1 << 30},
}

// ParseMemory parses a memory size from the configuration and returns it in bytes. The digits may be followed by b, k,
// kb, m, mb, g or gb in any case; the two-letter units are powers of 1024. As in Redis, missing digits mean 0, the
// digits saturate at the maximum uint64, the multiplication wraps around, and the input ends at a zero byte.
func ParseMemory(b []byte) (bytes uint64, ok bool) {
	b = cString(b)
	n := 0
	for n < len(b) && b[n]-'0' <= 9 {
		n++
	}
	const maxDigits = 127
	if n > maxDigits {
		return 0, false
	}
	for _, unit := range memoryUnits {
		if equalFold(b[n:], unit.name) {
			return saturatingUint(b[:n]) * unit.bytes, true
		}
	}
	return 0, false
}

// saturatingUint parses zero or more digits, saturating at the maximum uint64.
func saturatingUint(digits []byte) uint64 {
	if len(digits) == 0 {
		return 0
	}
	if u, ok := ParseUint(digits); ok {
		return u
	}
	return 1<<64 - 1
}

// AppendHumanBytes appends a byte count in the format of INFO's *_human fields, such as 1023B, 1.00K or 2.50M, up to
// the unit P. Values of 2^60 and more are shown in bytes.
func AppendHumanBytes(dst []byte, bytes uint64) []byte {
	const units = "KMGTP"
	if bytes < 1<<10 || bytes >= 1<<60 {
		dst = strconv.AppendUint(dst, bytes, 10)
		return append(dst, 'B')
	}
	i := 0
	for bytes>>(10*(i+2)) != 0 {
		i++
	}
	dst = strconv.AppendFloat(dst, float64(bytes)/float64(uint64(1)<<(10*(i+1))), 'f', 2, 64)
	return append(dst, units[i])
}
