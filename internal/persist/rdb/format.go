package rdb

import "strconv"

// RDB format versions. Redis numbers its versions from 1. Valkey diverged after version 11 and continues from 80.
const (
	VersionMin    = 10 // the oldest version that a Writer supports (Redis 7.0)
	Version       = 14 // the newest Redis version that a Writer supports (Redis 8.8)
	VersionValkey = 80 // Valkey 9.0, also supported by a Writer
	VersionMax    = 81 // the highest readable version (Valkey 9.2)

	versionRedisMax = 17 // the highest readable Redis version; versions from 18 to 79 are rejected
	versionCommon   = 11 // the last version that Redis and Valkey share
)

// isReadableVersion reports whether this package can read a format version.
func isReadableVersion(version int) bool {
	return (version >= 1 && version <= versionRedisMax) || (version >= VersionValkey && version <= VersionMax)
}

const (
	redisMagic  = "REDIS"
	valkeyMagic = "VALKEY"
	headerSize  = 9 // the magic string and the version digits

	checksumSize = 8 // at the end of the file
)

// Type identifies the encoding of a value. Its number is the type byte that precedes the key in a file. Valkey reuses
// some of Redis's type bytes for other encodings, so typeValkey is added to the bytes of Valkey-only types.
type Type uint8

// The value types. See typeInfos for details.
const (
	TypeString           Type = 0
	TypeList             Type = 1
	TypeSet              Type = 2
	TypeZSet             Type = 3
	TypeHash             Type = 4
	TypeZSet2            Type = 5
	TypeModule           Type = 6
	TypeModule2          Type = 7
	TypeHashZipmap       Type = 9
	TypeListZiplist      Type = 10
	TypeSetIntset        Type = 11
	TypeZSetZiplist      Type = 12
	TypeHashZiplist      Type = 13
	TypeQuicklist        Type = 14
	TypeStream           Type = 15
	TypeHashListpack     Type = 16
	TypeZSetListpack     Type = 17
	TypeQuicklist2       Type = 18
	TypeStream2          Type = 19
	TypeSetListpack      Type = 20
	TypeStream3          Type = 21
	TypeHashTTLPreGA     Type = 22
	TypeHashPackTTLPreGA Type = 23
	TypeHashTTL          Type = 24
	TypeHashPackTTL      Type = 25
	TypeStream4          Type = 26
	TypeStream5          Type = 27
	TypeArray            Type = 28

	TypeHashPackTemplate    Type = 29
	TypeHashPackTemplateRef Type = 30
	TypeHashTemplate        Type = 31
	TypeHashTemplateRef     Type = 32

	TypeBitmap     Type = 33
	TypeSetPackTTL Type = 34
	TypeSetTTL     Type = 35

	typeValkey      Type = 64
	TypeHashValkey2 Type = typeValkey + 22
)

// typeInfo describes a Type. Its field since is the format version that introduced the Type.
type typeInfo struct {
	name  string // name in redis-check-rdb
	kind  Kind
	since int
}

// typeInfos describes all known types. The numbers in parentheses are the Redis releases that introduced them.
var typeInfos = [256]typeInfo{
	TypeString:           {"string", KindString, 1},
	TypeList:             {"list-linked", KindList, 1},
	TypeSet:              {"set-hashtable", KindSet, 1},
	TypeZSet:             {"zset-v1", KindZSet, 1}, // scores as text
	TypeHash:             {"hash-hashtable", KindHash, 1},
	TypeZSet2:            {"zset-v2", KindZSet, 8},              // scores in binary (Redis 4.0)
	TypeModule:           {"module-pre-release", KindModule, 8}, // readable only by the module itself
	TypeModule2:          {"module-value", KindModule, 8},       // self-describing
	TypeHashZipmap:       {"hash-zipmap", KindHash, 1},
	TypeListZiplist:      {"list-ziplist", KindList, 1},
	TypeSetIntset:        {"set-intset", KindSet, 1},
	TypeZSetZiplist:      {"zset-ziplist", KindZSet, 1},
	TypeHashZiplist:      {"hash-ziplist", KindHash, 4},
	TypeQuicklist:        {"quicklist", KindList, 7},      // with ziplist nodes (3.2)
	TypeStream:           {"stream", KindStream, 9},       // (5.0)
	TypeHashListpack:     {"hash-listpack", KindHash, 10}, // (7.0)
	TypeZSetListpack:     {"zset-listpack", KindZSet, 10}, // (7.0)
	TypeQuicklist2:       {"quicklist-v2", KindList, 10},  // with listpack nodes (7.0)
	TypeStream2:          {"stream-v2", KindStream, 10},   // (7.0)
	TypeSetListpack:      {"set-listpack", KindSet, 11},   // (7.2)
	TypeStream3:          {"stream-v3", KindStream, 11},   // adds consumer active times (7.2)
	TypeHashTTLPreGA:     {"hash-hashtable-md-pre-release", KindHash, 12},
	TypeHashPackTTLPreGA: {"hash-listpack-md-pre-release", KindHash, 12},
	TypeHashTTL:          {"hash-hashtable-md", KindHash, 12}, // with field expiry (7.4)
	TypeHashPackTTL:      {"hash-listpack-md", KindHash, 12},  // likewise, as a listpack

	TypeStream4: {"stream-v4", KindStream, 13}, // adds idempotent producers (8.6)
	TypeStream5: {"stream-v5", KindStream, 14}, // adds released pending entries (8.8)
	TypeArray:   {"array", KindArray, 14},      // (8.8)

	// Hashes that share a template, which is a list of field names (8.10). The field values are stored as a listpack or
	// an array. The template is either stored inline or referenced by ID.
	TypeHashPackTemplate:    {"hash-template-listpack", KindHash, 15},
	TypeHashPackTemplateRef: {"hash-template-listpack-ref", KindHash, 15},
	TypeHashTemplate:        {"hash-template-array", KindHash, 15},
	TypeHashTemplateRef:     {"hash-template-array-ref", KindHash, 15},

	TypeBitmap: {"bitmap", KindString, 16}, // a Roaring bitmap (8.12)

	// Sets with member expiry (8.12). The table gives format version 14 for them, although Redis introduced them later.
	// A Writer supports no Redis version above 14, so it could not write them otherwise.
	TypeSetPackTTL: {"set-listpack-md", KindSet, 14},
	TypeSetTTL:     {"set-hashtable-md", KindSet, 14},

	TypeHashValkey2: {"hash-volatile-items", KindHash, 80},
}

// String returns the name of the encoding, such as "hash-listpack".
func (t Type) String() string {
	if name := typeInfos[t].name; name != "" {
		return name
	}
	return "type " + strconv.Itoa(int(t))
}

// Byte returns the byte that represents t in files and payloads.
func (t Type) Byte() byte { return byte(t % typeValkey) }

// Since returns the format version that introduced t.
func (t Type) Since() int { return typeInfos[t].since }

// In reports whether files of the given format version may contain t.
func (t Type) In(version int) bool {
	since := typeInfos[t].since
	if version >= VersionValkey && t < typeValkey {
		return since <= versionCommon
	}
	return since <= version
}

// Kind returns the data type of values encoded as t.
func (t Type) Kind() Kind { return typeInfos[t].kind }

// Kind is a data type as reported by the TYPE command.
type Kind uint8

// The kinds of values.
const (
	KindString Kind = iota
	KindList
	KindSet
	KindZSet
	KindHash
	KindStream
	KindArray
	KindModule
	Kinds = iota // the number of kinds
)

// String returns the name that TYPE reports, or "module" for any module type.
func (k Kind) String() string {
	return [...]string{"string", "list", "set", "zset", "hash", "stream", "array", "module"}[k]
}

// typeOf returns the Type that the byte c denotes in a file of the given version, and reports whether that Type is
// known. As in Redis, all Redis types are accepted in Redis files of any version.
func typeOf(c byte, version int) (t Type, ok bool) {
	t = Type(c)
	switch {
	case t >= typeValkey:
		return t, false
	case version >= VersionValkey && !t.In(versionCommon):
		t += typeValkey
	}
	return t, typeInfos[t].since != 0
}

// nameOfUnknown describes the unknown or unsupported type byte c, for error messages.
func nameOfUnknown(c byte, version int) string {
	t, _ := typeOf(c, version)
	if name := unsupportedTypes[t]; name != "" {
		return strconv.Itoa(int(c)) + ", " + name
	}
	return strconv.Itoa(int(c))
}

// unsupportedTypes names the RDB types for which this server has no data type. Files that contain them are rejected.
var unsupportedTypes = map[Type]string{
	typeValkey + 23: "a path hash of Valkey 9.2",
	36:              "a GCRA rate limiter of Redis 8.12",
}

// Opcodes, which appear in place of a type byte. The numbers in parentheses are the releases that introduced them.
// Redis and Valkey give different meanings to 242 and 243.
const (
	opEnterpriseHint1 = 107 // Redis Enterprise: a hint about the next key of a database on flash, followed by a length
	opEnterpriseHint2 = 121 // Redis Enterprise: another such hint
	opNoEvict         = 241 // the next key is exempt from eviction (8.12)
	opTemplate        = 242 // a template of hash field names (8.10)
	opCommand         = 242 // Valkey: a command that modified the data during the save (9.2)
	opKeyMeta         = 243 // module metadata for the next key (8.6)
	opSlotImport      = 243 // Valkey: a slot import in progress (9.0)
	opSlotInfo        = 244 // size hints for a cluster slot (7.4)
	opFunction        = 245 // a function library (7.0)
	opFunctionOld     = 246 // a function library in the 7.0 release candidates
	opModuleAux       = 247
	opIdle            = 248
	opFreq            = 249
	opAux             = 250
	opResizeDB        = 251
	opExpireTimeMs    = 252
	opExpireTime      = 253 // in seconds, before 2.6
	opSelectDB        = 254
	opEOF             = 255
)

// Prefixes of the length encoding.
const (
	len14Bit = 1 << 6
	len32Bit = 0x80
	len64Bit = 0x81
	lenMask  = 3 << 6 // the two bits that select the encoding
	lenEnc   = 3 << 6 // not a length, but one of the following string encodings

	encInt8  = 0
	encInt16 = 1
	encInt32 = 2
	encLZF   = 3
)

// Container types of TypeQuicklist2 nodes.
const (
	nodePlain  = 1
	nodePacked = 2
)

// Opcodes of the fields of a self-describing module value.
const (
	moduleEOF    = 0
	moduleSint   = 1
	moduleUint   = 2
	moduleFloat  = 3
	moduleDouble = 4
	moduleString = 5
)

// Special values of the length byte that precedes a score in TypeZSet.
const (
	scoreNaN    = 253
	scoreInf    = 254
	scoreNegInf = 255
)

const (
	hashExpireMax       = 1<<48 - 1 // the latest expiry time of a hash field, in Unix ms
	hashExpireClientMax = 1<<46 - 1 // the latest expiry time that Redis accepts from clients
)
