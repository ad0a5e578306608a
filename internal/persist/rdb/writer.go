package rdb

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"math"
	"slices"
	"strconv"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/num"
)

const (
	flushSize         = 64 << 10 // bytes that a Writer buffers before it flushes
	compressMin       = 20       // only strings longer than this are compressed
	compressMinSaving = 4        // minimum number of bytes that compression must save
	intTextMax        = 11       // maximum length of a 32-bit integer in decimal
)

// WriteOptions configures a Writer.
type WriteOptions struct {
	Version    int  // format version: VersionMin to Version, or VersionValkey; 0 means Version
	Compress   bool // compress strings with LZF where that saves space, as with the setting "rdbcompression yes"
	NoChecksum bool // write 0 instead of the checksum, as with the setting "rdbchecksum no"
	// SkipIncompressible tries Compress on only a sample of the strings while similar strings hardly shrink. The
	// encoding of a string then depends on the strings before it.
	SkipIncompressible bool
	// KeepEntriesRead writes the entries-read counter of a consumer group even if it exceeds the entries that were ever
	// added. Redis rejects such a file, but a node of a Raft group would otherwise differ from the others after a load.
	KeepEntriesRead bool
}

// Writer writes an RDB file or individual values. A file is written with these calls:
//
//	Header Aux ... Function ... {SelectDB {Key value} ...} ... End
//
// The calls for a value depend on its type:
//
//	TypeString       String or Int
//	TypeQuicklist2   Len(nodes), then PackedNode or PlainNode for each node
//	TypeSetIntset    Blob(intset)
//	TypeSetListpack, TypeHashListpack, TypeZSetListpack   Blob(listpack)
//	TypeSet          Len(members), then String for each member
//	TypeHash         Len(fields), then String String for each field
//	TypeZSet2        Len(members), then String Score for each member, highest score first as in Redis
//	TypeStream2      Len(listpacks), then PackedEntries for each; Len for each number in StreamInfo;
//	                 Len(groups), then for each group:
//	                   String Len(last ms) Len(last seq) Len(read)
//	                   Len(pending), then ID TimeMs Len(count) for each entry
//	                   Len(consumers), then for each: String TimeMs Len(pending), and ID for each entry
//
// The caller may do other work between calls. No call allocates once the buffer has grown. The first output error is
// sticky, and nothing is written to the output after it.
type Writer struct {
	out     io.Writer
	opt     WriteOptions
	buf     []byte
	sum     uint64
	flushed int64
	err     error
	lzf     compressor
	credit  *lzfCredit // nil without SkipIncompressible
	packed  []byte
	long    longBuffers

	deferCompression bool
	longStrings      []longString // strings in buf whose compression is deferred
}

// Options returns the options of w.
func (w *Writer) Options() WriteOptions { return w.opt }

// NewWriter returns a Writer that writes to out. If out is nil, all data stays in the Writer's buffer until Take is
// called.
func NewWriter(out io.Writer, o WriteOptions) *Writer {
	if o.Version == 0 {
		o.Version = Version
	}
	w := &Writer{out: out, opt: o}
	if o.SkipIncompressible {
		w.credit = new(lzfCredit)
	}
	return w
}

// Append sets the buffer to b, so that later data is appended to b. It is for a Writer whose io.Writer is nil.
func (w *Writer) Append(b []byte) { w.buf = b }

// Take returns the buffered data and leaves the Writer with an empty buffer. It is for a Writer whose io.Writer is nil.
func (w *Writer) Take() []byte {
	b := w.buf
	w.buf = nil
	return b
}

// Err returns the first output error.
func (w *Writer) Err() error { return w.err }

// Size returns the number of bytes written, including buffered ones.
func (w *Writer) Size() int64 { return w.flushed + int64(len(w.buf)) }

// flushIfFull flushes the buffer if it has reached flushSize.
func (w *Writer) flushIfFull() {
	if len(w.buf) >= flushSize && w.out != nil {
		_ = w.Flush() // the error is sticky
	}
}

// Flush writes the buffered data to the output.
func (w *Writer) Flush() error {
	if w.out == nil || len(w.buf) == 0 {
		return w.err
	}
	if w.err == nil {
		if !w.opt.NoChecksum {
			w.sum = crc.CRC64(w.sum, w.buf)
		}
		_, w.err = w.out.Write(w.buf)
	}
	w.flushed += int64(len(w.buf))
	w.buf = w.buf[:0]
	if cap(w.buf) > 4*flushSize {
		w.buf = nil // release the memory after a large string
	}
	return w.err
}

// Info is the metadata stored in a file, mostly as auxiliary fields.
type Info struct {
	Server  string // "redis" or "valkey"; "" means "redis"
	Version string // version of that server
	Ctime   int64  // Unix time in seconds
	UsedMem int64
	// If Repl is true, the following replication fields are written.
	Repl       bool
	ReplDB     int    // repl-stream-db
	ReplID     string // repl-id
	ReplOffset int64  // repl-offset
	AOFBase    bool   // aof-base

	Functions []string   // source code of the function libraries
	Aux       []AuxField // further auxiliary fields, such as AuxIndex

	IndexData iter.Seq[[]byte] // the AuxIndexData values, written at the end of the file; may be nil
}

// AuxField is an auxiliary field of a file. A server ignores those that it does not know.
type AuxField struct{ Name, Value string }

// Header writes the start of a file: the magic string, the auxiliary fields and the function libraries.
func (w *Writer) Header(i Info) {
	w.buf = append(w.buf, magic(w.opt.Version)...)
	w.Aux(cmp.Or(i.Server, "redis")+"-ver", i.Version)
	w.auxInt("redis-bits", strconv.IntSize)
	w.auxInt("ctime", i.Ctime)
	w.auxInt("used-mem", i.UsedMem)
	if i.Repl {
		w.auxInt("repl-stream-db", int64(i.ReplDB))
		w.Aux("repl-id", i.ReplID)
		w.auxInt("repl-offset", i.ReplOffset)
	}
	base := int64(0)
	if i.AOFBase {
		base = 1
	}
	w.auxInt("aof-base", base)
	for _, field := range i.Aux {
		w.Aux(field.Name, field.Value)
	}
	for _, code := range i.Functions {
		w.Function([]byte(code))
	}
}

// AuxCompression is the auxiliary field that is present if the server that wrote the file had value-compression.
const AuxCompression = "value-compression"

// AuxImportMode is the auxiliary field that is present if the server that wrote the file was in import-mode.
const AuxImportMode = "import-mode"

// AuxExpiryStreams is the auxiliary field that is present if the dataset has an expiry stream. It precedes the keys,
// and tells the loader to keep those that have expired, so that they can be reported.
const AuxExpiryStreams = "expiry-streams"

// AuxIndex is the auxiliary field that holds the commands that create a search index. Other servers ignore it.
const AuxIndex = "search-index"

// AuxIndexData is the auxiliary field that holds a chunk of a search index's HNSW graph or posting lists. Any number of
// these fields may follow the keys.
const AuxIndexData = "search-links"

// IndexData writes an AuxIndexData field.
func (w *Writer) IndexData(part []byte) {
	w.buf = append(w.buf, opAux)
	w.String([]byte(AuxIndexData))
	w.Blob(part)
}

// magic returns the header string for a format version.
func magic(version int) string {
	if version >= VersionValkey {
		return fmt.Sprintf("%s%03d", valkeyMagic, version)
	}
	return fmt.Sprintf("%s%04d", redisMagic, version)
}

// WrittenFile is a complete RDB file that can still be modified.
type WrittenFile interface {
	io.ReaderAt
	io.WriteSeeker
}

// SetVersion overwrites the format version in the header of f and updates the checksum. It does not need to reread the
// file: a CRC is linear, so the new checksum follows from the old checksum, the changed header bytes and the file size.
func SetVersion(f WrittenFile, version int) error {
	end, err := f.Seek(-checksumSize, io.SeekEnd)
	if err != nil {
		return err
	}
	head, sum := make([]byte, headerSize), make([]byte, checksumSize)
	if _, err := f.ReadAt(head, 0); err != nil {
		return err
	}
	if _, err := f.ReadAt(sum, end); err != nil {
		return err
	}
	if old := binary.LittleEndian.Uint64(sum); old != 0 {
		change := crc.CRC64(0, head) ^ crc.CRC64(0, []byte(magic(version)))
		binary.LittleEndian.PutUint64(sum, old^crc.Zeros64(change, end-headerSize))
		if _, err := f.Write(sum); err != nil {
			return err
		}
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	_, err = io.WriteString(f, magic(version))
	return err
}

// Aux writes an auxiliary field.
func (w *Writer) Aux(name, value string) {
	w.buf = append(w.buf, opAux)
	w.String([]byte(name))
	w.String([]byte(value))
}

func (w *Writer) auxInt(name string, n int64) {
	w.buf = append(w.buf, opAux)
	w.String([]byte(name))
	w.Int(n)
}

// Function writes a function library.
func (w *Writer) Function(code []byte) {
	w.buf = append(w.buf, opFunction)
	w.String(code)
}

// SelectDB selects the database for the following keys. It also writes the database's size hints: the total number of
// keys, and the number of keys with an expiry.
func (w *Writer) SelectDB(db int, keys, expires uint64) {
	w.ReselectDB(db)
	w.buf = append(w.buf, opResizeDB)
	w.Len(keys)
	w.Len(expires)
}

// ReselectDB is like SelectDB but writes no size hints. Use it for a database whose size hints have already been
// written.
func (w *Writer) ReselectDB(db int) {
	w.buf = append(w.buf, opSelectDB)
	w.Len(uint64(db))
}

// Key holds the name, type and attributes that precede a value. An absent attribute is -1 rather than 0, so create a
// Key with NewKey.
type Key struct {
	Name   []byte
	Type   Type
	Expire int64 // Unix ms, or -1 for no expiry
	Idle   int64 // LRU idle time in seconds, or -1 to omit
	Freq   int   // LFU counter from 0 to 255, or -1 to omit

	NoEvict bool // exempt from eviction; servers before Redis 8.12 reject a file with this attribute
}

// NewKey returns a Key without expiry, idle time or frequency.
func NewKey(name []byte, t Type) Key { return Key{Name: name, Type: t, Expire: -1, Idle: -1, Freq: -1} }

// Key writes the attributes, type and name of a key. Its value must follow.
func (w *Writer) Key(k Key) {
	if k.Expire != -1 {
		w.buf = binary.LittleEndian.AppendUint64(append(w.buf, opExpireTimeMs), uint64(k.Expire))
	}
	if k.Idle != -1 {
		w.buf = append(w.buf, opIdle)
		w.Len(uint64(k.Idle))
	}
	if k.Freq != -1 {
		w.buf = append(w.buf, opFreq, byte(k.Freq))
	}
	if k.NoEvict {
		w.buf = append(w.buf, opNoEvict)
	}
	w.Type(k.Type)
	w.String(k.Name)
}

// Type writes only a type byte, as at the start of a DUMP payload.
func (w *Writer) Type(t Type) { w.buf = append(w.buf, t.Byte()) }

// Len writes n in the length encoding.
func (w *Writer) Len(n uint64) {
	w.buf = appendLen(w.buf, n)
	w.flushIfFull()
}

// appendLen appends n to b in the length encoding.
func appendLen(b []byte, n uint64) []byte {
	switch {
	case n < 1<<6:
		return append(b, byte(n))
	case n < 1<<14:
		return append(b, len14Bit|byte(n>>8), byte(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(b, len32Bit), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(b, len64Bit), n)
}

// String writes a string. It uses the integer encoding if b is a 32-bit integer in decimal, and compression if that
// saves space.
func (w *Writer) String(b []byte) {
	if len(b) <= intTextMax {
		if n, ok := num.ParseInt(b); ok && w.encodeInt(n) {
			w.flushIfFull()
			return
		}
	}
	w.Blob(b)
}

// Int writes the decimal form of n as a string.
func (w *Writer) Int(n int64) {
	if !w.encodeInt(n) {
		w.buf = appendLen(w.buf, uint64(num.Len(n)))
		w.buf = num.AppendInt(w.buf, n)
	}
	w.flushIfFull()
}

// encodeInt writes n in the integer encoding if it fits in 32 bits, and reports whether it did.
func (w *Writer) encodeInt(n int64) bool {
	switch {
	case n == int64(int8(n)):
		w.buf = append(w.buf, lenEnc|encInt8, byte(n))
	case n == int64(int16(n)):
		w.buf = binary.LittleEndian.AppendUint16(append(w.buf, lenEnc|encInt16), uint16(n))
	case n == int64(int32(n)):
		w.buf = binary.LittleEndian.AppendUint32(append(w.buf, lenEnc|encInt32), uint32(n))
	default:
		return false
	}
	return true
}

// Blob writes a string, such as a listpack, without trying the integer encoding. It uses compression if that saves
// space.
func (w *Writer) Blob(b []byte) {
	if len(b) > longBlockSize && w.out != nil {
		w.longBlob(b)
		return
	}
	compress := w.opt.Compress && len(b) > compressMin && len(b) <= math.MaxInt32
	if compress && !w.deferCompression && w.compressed(b) {
		w.flushIfFull()
		return
	}
	at := len(w.buf)
	w.buf = appendLen(w.buf, uint64(len(b)))
	if compress && w.deferCompression {
		w.longStrings = append(w.longStrings, longString{at, len(w.buf), len(w.buf) + len(b)})
	}
	w.buf = append(w.buf, b...)
	w.flushIfFull()
}

// compressed writes b as an LZF-compressed string if that saves space, and reports whether it did.
func (w *Writer) compressed(b []byte) bool {
	if !w.credit.take(int64(len(b))) {
		return false
	}
	packed, ok := w.lzf.compress(slices.Grow(w.packed[:0], packedBound(len(b))), b, len(b)-compressMinSaving)
	if cap(packed) <= scratchMax {
		w.packed = packed
	}
	if !ok {
		return false
	}
	w.credit.earn(int64(len(b)), 1-float32(len(packed))/float32(len(b)))
	w.buf = append(w.buf, lenEnc|encLZF)
	w.buf = appendLen(w.buf, uint64(len(packed)))
	w.buf = appendLen(w.buf, uint64(len(b)))
	w.buf = append(w.buf, packed...)
	return true
}

// Score writes a sorted set score as a binary double.
func (w *Writer) Score(f float64) {
	w.buf = binary.LittleEndian.AppendUint64(w.buf, math.Float64bits(f))
	w.flushIfFull()
}

// PackedNode writes a list node that is a listpack.
func (w *Writer) PackedNode(pack []byte) {
	w.Len(nodePacked)
	w.Blob(pack)
}

// PlainNode writes a list node that is a single large element.
func (w *Writer) PlainNode(b []byte) {
	w.Len(nodePlain)
	w.Blob(b)
}

// PackedEntries writes a stream listpack and its master ID.
func (w *Writer) PackedEntries(master StreamID, pack []byte) {
	w.buf = appendLen(w.buf, 16)
	w.ID(master)
	w.Blob(pack)
}

// ID writes a stream ID.
func (w *Writer) ID(id StreamID) {
	w.buf = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(w.buf, id.Ms), id.Seq)
	w.flushIfFull()
}

// TimeMs writes a Unix time in milliseconds.
func (w *Writer) TimeMs(ms int64) {
	w.buf = binary.LittleEndian.AppendUint64(w.buf, uint64(ms))
	w.flushIfFull()
}

// End writes the EOF opcode and the checksum, and flushes the buffer.
func (w *Writer) End() error {
	w.buf = append(w.buf, opEOF)
	return w.endWithChecksum()
}

// endWithChecksum writes the checksum of all preceding data, and flushes the buffer.
func (w *Writer) endWithChecksum() error {
	sum := w.sum
	if !w.opt.NoChecksum {
		sum = crc.CRC64(sum, w.buf)
	}
	w.buf = binary.LittleEndian.AppendUint64(w.buf, sum)
	return w.Flush()
}
