package rdb

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"math"
	"strconv"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/num"
)

const (
	flushSize   = 64 << 10 // what a Writer gathers before it writes
	compressMin = 20       // a string of more bytes is compressed
	compressWin = 4        // if that makes it so many bytes smaller, at least
	intTextMax  = 11       // a text that long may be a 32-bit integer
)

// WriteOptions say how a file is written.
type WriteOptions struct {
	Version    int  // of the format: VersionMin to Version, or VersionValkey; 0 stands for Version
	Compress   bool // strings, if it helps (rdbcompression)
	NoChecksum bool // end with 0 instead of a checksum (rdbchecksum no)
}

// Writer writes a file, or values alone. A file is, in this order,
//
//	Header Aux ... Function ... {SelectDB {Key value} ...} ... End
//
// and a value, by its type,
//
//	TypeString       String or Int
//	TypeQuicklist2   Len(nodes) then for each PackedNode or PlainNode
//	TypeSetIntset    Blob(intset)
//	TypeSetListpack, TypeHashListpack, TypeZSetListpack   Blob(listpack)
//	TypeSet          Len(members) then for each String
//	TypeHash         Len(fields) then for each String String
//	TypeZSet2        Len(members) then for each String Score, the highest first as Redis does
//	TypeStream2      Len(packs) then for each PackedEntries; Len of what a StreamInfo has; Len(groups) then for each
//	                 String Len(last ms) Len(last seq) Len(read)
//	                 Len(pending) then for each ID TimeMs Len(count)
//	                 Len(consumers) then for each String TimeMs Len(pending) then for each of these ID
//
// Each of these calls may come when it suits, with other work in between; none allocates once the buffer has grown. The
// first error of the output is kept, and the calls after it do nothing.
type Writer struct {
	out     io.Writer
	opt     WriteOptions
	buf     []byte
	sum     uint64
	flushed int64
	err     error
	lzf     compressor
	packed  []byte

	drafting bool
	long     []longString // in buf
}

// NewWriter returns a writer to out. With out nil everything stays in a buffer: see Take.
func NewWriter(out io.Writer, o WriteOptions) *Writer {
	if o.Version == 0 {
		o.Version = Version
	}
	return &Writer{out: out, opt: o}
}

// Append makes a writer without an output append to b from now on, whose bytes it keeps.
func (w *Writer) Append(b []byte) { w.buf = b }

// Take returns the buffer of a writer without an output, and forgets it.
func (w *Writer) Take() []byte {
	b := w.buf
	w.buf = nil
	return b
}

// Err is the first error of the output.
func (w *Writer) Err() error { return w.err }

// Size is how many bytes were written, flushed or not.
func (w *Writer) Size() int64 { return w.flushed + int64(len(w.buf)) }

// room flushes the buffer if it is full.
func (w *Writer) room() {
	if len(w.buf) >= flushSize && w.out != nil {
		w.Flush()
	}
}

// Flush writes what waits in the buffer.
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
		w.buf = nil // after a large string
	}
	return w.err
}

// Info is what a file says of itself in aux fields.
type Info struct {
	Server  string // that writes it: redis or valkey; "": redis
	Version string // of that server
	Ctime   int64  // unix time in seconds
	UsedMem int64
	// Of a server that has or may have replicas:
	Repl       bool
	ReplDB     int    // repl-stream-db
	ReplID     string // repl-id
	ReplOffset int64  // repl-offset
	AOFBase    bool   // aof-base

	Functions []string // the libraries, as Function writes them
	Indexes   []string // what AuxIndex has, for each search index

	Links iter.Seq[[]byte] // what AuxLinks has: for the end of the file; may be nil
}

// Header writes what a file begins with: up to the keys.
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
	for _, definition := range i.Indexes {
		w.Aux(AuxIndex, definition)
	}
	for _, code := range i.Functions {
		w.Function([]byte(code))
	}
}

// AuxIndex is the aux field with the commands that make a search index. Servers that do not know it read over it.
const AuxIndex = "search-index"

// AuxLinks is the aux field with a part of the links between the vectors of a search index, or of its lists of words.
// There may be many of them, behind the keys.
const AuxLinks = "search-links"

// Links writes an AuxLinks.
func (w *Writer) Links(part []byte) {
	w.buf = append(w.buf, opAux)
	w.String([]byte(AuxLinks))
	w.Blob(part)
}

// magic is what a file of a version begins with.
func magic(version int) string {
	if version >= VersionValkey {
		return fmt.Sprintf("%s%03d", valkeyMagic, version)
	}
	return fmt.Sprintf("%s%04d", redisMagic, version)
}

// WrittenFile is a complete file that can still be changed.
type WrittenFile interface {
	io.ReaderAt
	io.WriteSeeker
}

// SetVersion has a file say that it is of another version, and corrects its checksum.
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

// Aux writes an aux field.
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

// Function writes a library of functions.
func (w *Writer) Function(code []byte) {
	w.buf = append(w.buf, opFunction)
	w.String(code)
}

// SelectDB says in which database the following keys are, of which there are so many, so many of which expire.
func (w *Writer) SelectDB(db int, keys, expires uint64) {
	w.ReselectDB(db)
	w.buf = append(w.buf, opResizeDB)
	w.Len(keys)
	w.Len(expires)
}

// ReselectDB is SelectDB for a database whose size was told before.
func (w *Writer) ReselectDB(db int) {
	w.buf = append(w.buf, opSelectDB)
	w.Len(uint64(db))
}

// Key says what is known of a key before its value. Zero values are not "none": use NewKey.
type Key struct {
	Name   []byte
	Type   Type
	Expire int64 // unix time in ms, -1 for never
	Idle   int64 // seconds, -1 to leave it out
	Freq   int   // 0 to 255, -1 to leave it out

	Spared bool // it must not be evicted; servers before Redis 8.12 refuse a file that says so
}

// NewKey is a key that does not expire, without idle time and frequency.
func NewKey(name []byte, t Type) Key { return Key{Name: name, Type: t, Expire: -1, Idle: -1, Freq: -1} }

// Key begins a key. Its value must follow.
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
	if k.Spared {
		w.buf = append(w.buf, opNoEvict)
	}
	w.Type(k.Type)
	w.String(k.Name)
}

// Type writes a type alone, as a payload of DUMP begins.
func (w *Writer) Type(t Type) { w.buf = append(w.buf, t.Byte()) }

// Len writes a number of things.
func (w *Writer) Len(n uint64) {
	w.buf = appendLen(w.buf, n)
	w.room()
}

// appendLen appends a length to b.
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

// String writes a string: as an integer if it is the text of one of 32 bits, compressed if that helps.
func (w *Writer) String(b []byte) {
	if len(b) <= intTextMax {
		if n, ok := num.ParseInt(b); ok && w.small(n) {
			w.room()
			return
		}
	}
	w.Blob(b)
}

// Int writes the text of an integer as a string.
func (w *Writer) Int(n int64) {
	if !w.small(n) {
		w.buf = appendLen(w.buf, uint64(num.Len(n)))
		w.buf = num.AppendInt(w.buf, n)
	}
	w.room()
}

// small writes an integer of up to 32 bits.
func (w *Writer) small(n int64) bool {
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

// Blob writes a string that is no integer, such as a listpack: compressed if that helps.
func (w *Writer) Blob(b []byte) {
	compress := w.opt.Compress && len(b) > compressMin && len(b) <= math.MaxInt32
	if compress && !w.drafting && w.compressed(b) {
		w.room()
		return
	}
	at := len(w.buf)
	w.buf = appendLen(w.buf, uint64(len(b)))
	if compress && w.drafting {
		w.long = append(w.long, longString{at, len(w.buf), len(w.buf) + len(b)})
	}
	if len(b) > flushSize && w.out != nil {
		w.direct(b)
		return
	}
	w.buf = append(w.buf, b...)
	w.room()
}

func (w *Writer) compressed(b []byte) bool {
	packed, ok := w.lzf.compress(w.packed[:0], b, len(b)-compressWin)
	w.packed = packed
	if !ok {
		return false
	}
	w.buf = append(w.buf, lenEnc|encLZF)
	w.buf = appendLen(w.buf, uint64(len(packed)))
	w.buf = appendLen(w.buf, uint64(len(b)))
	w.buf = append(w.buf, packed...)
	if cap(w.packed) > scratchMax {
		w.packed = nil
	}
	return true
}

// direct writes a long string past the buffer.
func (w *Writer) direct(b []byte) {
	if w.Flush() != nil {
		return
	}
	if !w.opt.NoChecksum {
		w.sum = crc.CRC64(w.sum, b)
	}
	_, w.err = w.out.Write(b)
	w.flushed += int64(len(b))
}

// Score writes the score of a member of a sorted set.
func (w *Writer) Score(f float64) {
	w.buf = binary.LittleEndian.AppendUint64(w.buf, math.Float64bits(f))
	w.room()
}

// PackedNode writes a listpack of a list.
func (w *Writer) PackedNode(pack []byte) {
	w.Len(nodePacked)
	w.Blob(pack)
}

// PlainNode writes an element of a list that is too large for a listpack.
func (w *Writer) PlainNode(b []byte) {
	w.Len(nodePlain)
	w.Blob(b)
}

// PackedEntries writes a listpack of a stream.
func (w *Writer) PackedEntries(master StreamID, pack []byte) {
	w.buf = appendLen(w.buf, 16)
	w.ID(master)
	w.Blob(pack)
}

// ID writes the ID of an entry of a stream.
func (w *Writer) ID(id StreamID) {
	w.buf = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(w.buf, id.Ms), id.Seq)
}

// TimeMs writes a Unix time in milliseconds.
func (w *Writer) TimeMs(ms int64) {
	w.buf = binary.LittleEndian.AppendUint64(w.buf, uint64(ms))
	w.room()
}

// End writes what a file ends with and flushes it.
func (w *Writer) End() error {
	w.buf = append(w.buf, opEOF)
	sum := w.sum
	if !w.opt.NoChecksum {
		sum = crc.CRC64(sum, w.buf)
	}
	w.buf = binary.LittleEndian.AppendUint64(w.buf, sum)
	return w.Flush()
}
