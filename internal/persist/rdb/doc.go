// Package rdb reads and writes RDB files (Redis snapshots) and the payloads of DUMP and RESTORE, in the format defined
// by Redis's rdb.h and rdb.c. It implements only the format, and does not depend on the keyspace, the server or the
// file system.
//
//	"REDIS0014"                                   or "VALKEY080"
//	FA name value                                 auxiliary fields: server version, creation time, ...
//	F5 code                                       a function library
//	FE db  FB keys expires                        selects a database and gives its size
//	[FC ms] [F8 idle] [F9 freq] type key value    one record for each key
//	FF checksum                                   CRC-64 of all preceding bytes, or 0
//
// # Lengths and strings
//
//	00xxxxxx                     0 to 63
//	01xxxxxx x8                  up to 16383
//	10000000 x32  10000001 x64   big-endian
//	11xxxxxx                     not a length: a string follows as int8 (0), int16 (1), int32 (2) or LZF data (3)
//
// # Reading
//
// Splitting a file into records is cheap but sequential. Decoding values is expensive but can run in parallel. A Reader
// therefore only splits, and Decoders decode:
//
//	                 Record{Name, Type, Raw ...}
//	Reader.Next() ------------------------------> Batch for stripe 0 -> Decoder -> Visitor that fills stripe 0
//	   |      \---------------------------------> Batch for stripe 1 -> Decoder -> Visitor that fills stripe 1
//	   +-- too large to buffer: Reader.Value(Visitor) decodes the value as it is read, on the same goroutine
//
// Input is read into a sliding window that grows only with the data actually received, so a corrupt length field causes
// an error instead of a huge allocation. A string decompresses to at most 88 times its size, which is the maximum ratio
// of LZF. Strings that are longer than the window are read and decompressed in parts, and joined in an offheap.Buffer.
//
// Encodings that are identical in memory and in the file (listpacks of hashes, sets, sorted sets and lists, and
// intsets) are passed to a Visitor as whole blobs. All others, such as ziplists, zipmaps and linked lists, are passed
// element by element. Each blob is fully validated first, as with sanitize-dump-payload in Redis, so a Visitor can read
// it without further checks.
//
// The package reads the files of Redis 1.2 to 8.12 and of Valkey up to 9.2, except for Valkey's path hashes and
// Redis's rate limiters, for which this server has no data type. Streams are decoded completely. Since Redis 4.0, each
// field of a module value has a type tag, so the value can be skipped without the module. Older module values cause an
// error.
//
// # Writing
//
// A Writer appends to a buffer, which it flushes to an io.Writer. It writes any format version from 10 on, byte for
// byte like the corresponding server. The caller must choose for each value a type that exists in that version (see
// Type.In). A large value can be written incrementally: first its header with the element count, and then the elements
// over any number of calls.
//
// # Adding a type
//
// A type needs a constant and an entry in typeInfos, with the format version that introduced it. Add its decoding
// to decode.go, its skipping to skip.go, and an example to encodings_test.go. Package snapshot maps values in memory to
// types; see the section on versions there.
//
// # Errors
//
// Invalid input is reported as an *Error, which has the offset, the operation, the key and Redis's error message.
//
// # Disagreements between releases
//
// Releases disagree on the encoding of a listpack element of 16,378 or 2,097,146 bytes. The server reads both forms,
// and writes that of Redis 7. It also reads the files that Valkey has compressed as a whole with lz4 or zstd.
package rdb
