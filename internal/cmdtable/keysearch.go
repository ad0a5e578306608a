package cmdtable

import (
	"bytes"
	"math"
	"slices"
)

// keysBySearch appends the keys found by the command's KeySearch function (getkeys_proc in Redis). For a malformed
// command line, which the handler will reject, it appends only the arguments that are certain to be keys.
func (r *Row) keysBySearch(argv [][]byte, dst []KeyRef) []KeyRef {
	switch r.Search {
	case SearchNumKeys1:
		return keysByCount(argv, 1, 1, r.Keys[0].Flags, dst)
	case SearchNumPairs1:
		return keysByCount(argv, 1, 2, r.Keys[0].Flags, dst)
	case SearchNumKeys2:
		return keysByCount(argv, 2, 1, r.Keys[0].Flags, dst)
	case SearchStore:
		base := len(dst)
		dst = keysByCount(argv, 2, 1, r.Keys[1].Flags, dst)
		if len(dst) > base {
			dst = append(dst, KeyRef{1, r.Keys[0].Flags})
		}
		return dst
	case SearchInto:
		return keysByCount(argv, 2, 1, r.Keys[1].Flags, append(dst, KeyRef{1, r.Keys[0].Flags}))
	case SearchSort:
		return sortKeys(argv, dst)
	case SearchSortRO:
		return append(dst, KeyRef{1, RO | Access})
	case SearchMigrate:
		return migrateKeys(argv, dst)
	case SearchGeoRadius:
		return geoRadiusKeys(argv, r.Keys, dst)
	case SearchXRead:
		return xreadKeys(argv, r.Keys[0].Flags, dst)
	case SearchSet:
		return append(dst, KeyRef{1, setKeyFlags(argv)})
	case SearchDelex:
		return append(dst, KeyRef{1, delexKeyFlags(argv)})
	case SearchBitField:
		return append(dst, KeyRef{1, bitFieldKeyFlags(argv)})
	case SearchExec:
		return execKeys(argv, dst)
	}
	return dst
}

// execKeys finds the keys of EXEC [IFEQ key value | IFNE key value | NX key | XX key ...].
func execKeys(argv [][]byte, dst []KeyRef) []KeyRef {
	base := len(dst)
	for i := 1; i < len(argv); {
		words := 2
		switch a := argv[i]; {
		case equalFold(a, "ifeq"), equalFold(a, "ifne"):
			words = 3
		case !equalFold(a, "nx") && !equalFold(a, "xx"):
			return dst[:base]
		}
		if i+words > len(argv) {
			return dst[:base]
		}
		dst = append(dst, KeyRef{int32(i + 1), RO | Access})
		i += words
	}
	return dst
}

// keysByCount finds the keys that follow the key count at argv[numIdx], spaced step arguments apart.
func keysByCount(argv [][]byte, numIdx, step int, flags KeyFlags, dst []KeyRef) []KeyRef {
	n := atoi(argv[numIdx])
	first := numIdx + 1
	if n < 1 || n > (len(argv)-first)/step {
		return dst
	}
	for i := range n {
		dst = append(dst, KeyRef{int32(first + i*step), flags})
	}
	return dst
}

// sortKeys finds the keys of SORT key [BY pattern] [LIMIT offset count] [GET pattern ...] [STORE destination]. If STORE
// is repeated, the last one wins. The keys that BY and GET patterns refer to depend on the sorted elements, so they are
// not included.
func sortKeys(argv [][]byte, dst []KeyRef) []KeyRef {
	dst = append(dst, KeyRef{1, RO | Access})
	store := 0
	for i := 2; i < len(argv); i++ {
		switch a := argv[i]; {
		case equalFold(a, "limit"):
			i += 2
		case equalFold(a, "get"), equalFold(a, "by"):
			i++
		case equalFold(a, "store") && i+1 < len(argv):
			i++
			store = i
		}
	}
	if store > 0 {
		dst = append(dst, KeyRef{int32(store), OW | Update})
	}
	return dst
}

// LockFor returns the lock class for a command line. This is r.Lock, except for SORT and SORT_RO with a BY or GET
// pattern that contains '*'. The keys that such a pattern reads depend on the data and cannot be locked in advance, so
// the command needs the global lock (LockWorld).
func (r *Row) LockFor(argv [][]byte) LockClass {
	if (r.Search == SearchSort || r.Search == SearchSortRO) && sortsByPattern(argv) {
		return LockWorld
	}
	return r.Lock
}

// sortsByPattern reports whether a SORT command line has a BY or GET pattern that contains '*'.
func sortsByPattern(argv [][]byte) bool {
	for i := 2; i+1 < len(argv); i++ {
		switch a := argv[i]; {
		case equalFold(a, "limit"):
			i += 2
		case equalFold(a, "store"):
			i++
		case equalFold(a, "get"), equalFold(a, "by"):
			i++
			if bytes.IndexByte(argv[i], '*') >= 0 {
				return true
			}
		}
	}
	return false
}

// migrateKeys finds the keys of MIGRATE host port key|"" db timeout [option ...] [KEYS key ...].
func migrateKeys(argv [][]byte, dst []KeyRef) []KeyRef {
	const flags = RW | Access | Delete
	for i := 6; i < len(argv); i++ {
		switch a := argv[i]; {
		case equalFold(a, "keys"):
			if len(argv[3]) > 0 {
				return dst
			}
			for j := i + 1; j < len(argv); j++ {
				dst = append(dst, KeyRef{int32(j), flags})
			}
			return dst
		case equalFold(a, "auth"):
			i++
		case equalFold(a, "auth2"):
			i += 2
		}
	}
	return append(dst, KeyRef{3, flags})
}

// geoRadiusKeys finds the keys of GEORADIUS key ... [STORE key] [STOREDIST key]. The last destination wins.
func geoRadiusKeys(argv [][]byte, specs []KeySpec, dst []KeyRef) []KeyRef {
	dst = append(dst, KeyRef{1, specs[0].Flags})
	store := 0
	for i := 5; i+1 < len(argv); i++ {
		if equalFold(argv[i], "store") || equalFold(argv[i], "storedist") {
			i++
			store = i
		}
	}
	if store > 0 {
		dst = append(dst, KeyRef{int32(store), specs[1].Flags})
	}
	return dst
}

// xreadKeys finds the keys of XREAD and XREADGROUP. It cannot just search for the word STREAMS, because a group or
// consumer may also be named "streams". It therefore parses the options that precede the keyword.
func xreadKeys(argv [][]byte, flags KeyFlags, dst []KeyRef) []KeyRef {
	for i := 1; i < len(argv); i++ {
		switch a := argv[i]; {
		case equalFold(a, "block"), equalFold(a, "count"), equalFold(a, "claim"),
			equalFold(a, "maxcount"), equalFold(a, "maxsize"):
			i++
		case equalFold(a, "group"):
			i += 2
		case equalFold(a, "noack"):
		case equalFold(a, "streams"):
			n := len(argv) - i - 1
			if n%2 != 0 {
				return dst
			}
			for j := range n / 2 {
				dst = append(dst, KeyRef{int32(i + 1 + j), flags})
			}
			return dst
		default:
			return dst
		}
	}
	return dst
}

// setKeyFlags returns the key flags of SET. SET also reads the key if it is given the GET option or a condition on the
// current value.
func setKeyFlags(argv [][]byte) KeyFlags {
	flags := OW | Update
	for _, a := range argv[3:] {
		switch {
		case equalFold(a, "get"):
			flags = flags&^OW | RW | Access
		case comparesValue(a):
			flags = flags&^OW | RW
		}
	}
	return flags
}

// delexKeyFlags returns the key flags of DELEX. DELEX also reads the key if it is given a condition on the current
// value.
func delexKeyFlags(argv [][]byte) KeyFlags {
	if slices.ContainsFunc(argv[2:], comparesValue) {
		return RW | Delete
	}
	return RM | Delete
}

// comparesValue reports whether an option is a condition on the current value.
func comparesValue(a []byte) bool {
	return equalFold(a, "ifeq") || equalFold(a, "ifne") || equalFold(a, "ifdeq") || equalFold(a, "ifdne")
}

// bitFieldKeyFlags returns the key flags of BITFIELD, which is read-only if every operation is GET. Unparsable
// arguments count as writes.
func bitFieldKeyFlags(argv [][]byte) KeyFlags {
	for i := 2; i < len(argv); i++ {
		rest := len(argv) - i - 1
		switch a := argv[i]; {
		case equalFold(a, "get") && rest >= 2:
			i += 2
		case equalFold(a, "overflow") && rest >= 1:
			i++
		default:
			return RW | Access | Update
		}
	}
	return RO | Access
}

// atoi behaves like C's atoi on 64-bit machines. It skips leading white space, ignores trailing text, returns 0 if
// there are no digits, and saturates at 64 bits before truncating to 32.
//
// These details matter only if a numkeys argument is malformed. The handler rejects such a command, but COMMAND GETKEYS
// and cluster redirection extract the keys without running the handler, and must find the same keys as in Redis.
func atoi(b []byte) int {
	i := 0
	for i < len(b) && (b[i] == ' ' || (b[i] >= '\t' && b[i] <= '\r')) {
		i++
	}
	negative := false
	if i < len(b) && (b[i] == '-' || b[i] == '+') {
		negative = b[i] == '-'
		i++
	}
	n := int64(0)
	for ; i < len(b) && '0' <= b[i] && b[i] <= '9'; i++ {
		digit := int64(b[i] - '0')
		if n > (math.MaxInt64-digit)/10 {
			n = math.MaxInt64
			break
		}
		n = n*10 + digit
	}
	if negative {
		n = -n
	}
	return int(int32(n))
}
