// Package object defines the interface between the server and the data types that are modules in Redis, such as JSON,
// count-min sketches and vector sets. It corresponds to RedisModuleTypeMethods in Redis's module API.
//
// A new type needs a package that provides a [Type], a constant and a name in package entry, a row in the objects table
// of package types, and its command handlers. The server then handles the rest generically: RDB files, AOF rewrites,
// replication, DUMP and RESTORE, COPY and MOVE, snapshots, digests, memory usage, defragmentation and lazy freeing.
//
// A type stores each value either in one arena block, which the server treats as plain bytes, or in several blocks, in
// which case the type implements [MultiBlock].
//
// Values are serialized in Redis's module format, a sequence of tagged integers, floats and strings. The RDB reader and
// writer therefore need no knowledge of individual types, and a Redis server with the module can load the values.
package object

import (
	"io"

	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/arena"
)

// Type describes an object type. Its name, as used by TYPE and in RDB files, is defined by its entry.Type.
type Type struct {
	// Version is the encoding version that the type writes, from 0 to 1023.
	Version int
	// VersionOf is optional. It is for a single-block type that writes an older version for the values that fit in it,
	// so that older servers can load them. start holds the first VersionPrefix bytes of the value, or all of them.
	VersionOf func(start []byte) int

	// Save serializes a single-block value. value may be longer than the slice that Load returned, because block sizes
	// are rounded up.
	Save func(value []byte, w Writer)
	// SaveLarge is optional. It has the same output as Save, but reads the value in parts and uses a bounded amount of
	// memory. It returns the first error from value or w.
	SaveLarge func(value *io.SectionReader, w LongWriter) error
	// SaveCanonical is optional. It is for a type whose Save includes work that the value has postponed, because a
	// replica must continue from the same state. SaveCanonical writes the value as if that work were done. DUMP and
	// digests use it.
	SaveCanonical func(value []byte, w Writer)
	// Load deserializes a single-block value that was saved with an encoding version of at most Version. It must
	// validate its input. It should build a value that can be large in buf, which the caller frees.
	Load func(src Reader, version int, buf *offheap.Buffer) (value []byte, err error)

	// MultiBlock is set instead of Save and Load by types whose values own further blocks.
	MultiBlock MultiBlock
	// StartsWithKey is set by a MultiBlock type whose serialized values start with the name of their key. The server
	// writes that field, and Load must skip it. Each step of the type's Snapshot must save at least one element.
	StartsWithKey bool

	// NewIndex is optional. It returns an empty Index, for a type whose values can be found by their contents.
	NewIndex func() Index
	// Prefetch is optional. It loads what the commands with the flag cmdtable.PrefetchValue access in the given values
	// into the CPU cache. It is called without locks, so it may read only through Arena.Peek. It may overwrite values,
	// which has at most table.MaxPrefetch elements.
	Prefetch func(values []Location)
}

// Location is the place of a value that is not locked. It may be wrong, because it was read without the lock.
type Location struct {
	Arena *arena.Arena
	Root  arena.Ref
}

// VersionPrefix is the number of bytes at the start of a value on which Type.VersionOf may depend.
const VersionPrefix = 32

// Writer receives the fields of a serialized value.
type Writer interface {
	Uint(n uint64)
	Float(f float64)
	Text(b []byte)
}

// LongWriter is a Writer that also accepts strings that are too long to build in memory.
type LongWriter interface {
	Writer
	// LongText is like Text. It returns the first error from text or from the output.
	LongText(text LongText) error
}

// LongText is a string that is produced in parts.
type LongText struct {
	Size int64 // in bytes, or UnknownSize
	// Produce writes the string to w and returns the first error. It may be called more than once, and must make the
	// same writes each time.
	Produce func(w io.Writer) error
}

// UnknownSize is the Size of a LongText that can be measured only by producing it.
const UnknownSize = -1

// Section returns the size bytes at the given offset of r as a LongText.
func Section(r io.ReaderAt, offset, size int64) LongText {
	return LongText{size, func(w io.Writer) error {
		n, err := io.Copy(w, io.NewSectionReader(r, offset, size))
		if err == nil && n < size {
			return io.ErrUnexpectedEOF
		}
		return err
	}}
}

// Reader returns the fields of a serialized value in the order in which they were written. Reading a field of the wrong
// kind is an error. Int reads the signed integers that some Redis modules write.
type Reader interface {
	Uint() (uint64, error)
	Int() (int64, error)
	Float() (float64, error)
	Text() ([]byte, error) // the result is valid until the next call, and may be passed to offheap.Move
}

// PartReader is a Reader that can return a long string in parts.
type PartReader interface {
	Reader
	// TextPart returns the first or next part of a string, which is valid until the next call. If more is true, the
	// next call must also be to TextPart.
	TextPart() (part []byte, more bool, err error)
}

// BulkReader is a Reader that can read a run of integers efficiently.
type BulkReader interface {
	Reader
	// Uints fills dst with the next unsigned integers.
	Uints(dst []uint64) error
}
