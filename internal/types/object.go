package types

import (
	"io"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types/json"
	"vermilion/internal/types/probabilistic"
	"vermilion/internal/types/suggest"
	"vermilion/internal/types/timeseries"
)

// objects is the registry of object types. An object is a value of a data type that Redis provides as a module, such as
// JSON. A single-block object is stored as one byte string. A multi-block object consists of several arena blocks,
// which its type manages through object.MultiBlock.
var objects = [entry.NumTypes]*object.Type{
	entry.Bloom:       &probabilistic.BloomType,
	entry.Cuckoo:      &probabilistic.CuckooType,
	entry.CountMin:    &probabilistic.CountMinType,
	entry.JSON:        &json.Type,
	entry.VectorSet:   &vectorSetType,
	entry.Suggestions: &suggest.Type,
	entry.TopK:        &probabilistic.TopKType,
	entry.TDigest:     &probabilistic.TDigestType,
	entry.TimeSeries:  &timeseries.Type,
}

// ObjectType returns the description of an object type, or nil if t is a built-in type.
func ObjectType(t entry.Type) *object.Type { return objects[t] }

// ObjectVersion returns the newest encoding version of an object type. Multi-block objects are saved with it.
func ObjectVersion(t entry.Type) int { return objects[t].Version }

// FlatVersion returns the encoding version with which a single-block object is saved; see object.Type.VersionOf.
func FlatVersion(t entry.Type, start []byte) int {
	if versionOf := objects[t].VersionOf; versionOf != nil {
		return versionOf(start)
	}
	return ObjectVersion(t)
}

// ObjectNamed looks up an object type by its module type name, as used by TYPE and in RDB files. typ is nil if the name
// is unknown.
func ObjectNamed(name string) (t entry.Type, typ *object.Type) {
	for t, typ := range objects {
		if typ != nil && entry.Type(t).String() == name {
			return entry.Type(t), typ
		}
	}
	return 0, nil
}

// LoadObject deserializes a value of the object type t into arena a and returns a ref to the value's root (top-level)
// block. The caller must store that ref in a key's entry or free the value with FreeDetached. version must be at most
// ObjectVersion(t).
func LoadObject(
	a *arena.Arena, t entry.Type, from object.BulkReader, version int, limits object.LoadLimits,
) (arena.Ref, error) {
	typ := objects[t]
	if typ.MultiBlock != nil {
		return typ.MultiBlock.Load(a, from, version, limits)
	}
	defer limits.Buffer.Free()
	value, err := typ.Load(from, version, limits.Buffer)
	if err != nil {
		return 0, err
	}
	if err := limits.Reserve(len(value)); err != nil {
		return 0, err
	}
	return NewPacked(a, value), nil
}

func isSingleBlockObject(t entry.Type) bool { return objects[t] != nil && objects[t].MultiBlock == nil }

// VisitCanonical is like Visit, but passes an object in its canonical form; see object.Type.SaveCanonical.
func VisitCanonical(a *arena.Arena, e entry.Entry, v Visitor) {
	if typ := objects[e.Type()]; typ != nil && typ.SaveCanonical != nil {
		visitSingleBlock(e.Type(), Object(a, e), typ.SaveCanonical, v)
		return
	}
	Visit(a, e, v)
}

func visitSingleBlock(t entry.Type, value []byte, save func([]byte, object.Writer), v Visitor) {
	v.Object(t, FlatVersion(t, value), func(to object.Writer) { save(value, to) })
}

// IsFlat reports whether values of type t are stored as one contiguous byte string. A snapshot passes a large value of
// such a type to LongVisitor.Flat.
func IsFlat(t entry.Type) bool { return t == entry.String || isSingleBlockObject(t) }

// SaveLargeObject serializes a single-block object of type t. If the type cannot be saved in parts, SaveLargeObject
// reads the whole value into memory first. It returns the first error from value or to.
func SaveLargeObject(t entry.Type, value *io.SectionReader, to object.LongWriter) error {
	typ := objects[t]
	if typ.SaveLarge != nil {
		return typ.SaveLarge(value, to)
	}
	whole := make([]byte, value.Size())
	if _, err := value.ReadAt(whole, 0); err != nil {
		return err
	}
	typ.Save(whole, to)
	return nil
}

// Object returns the bytes of a single-block object. Call BeforeObjectWrite before modifying them.
func Object(a *arena.Arena, e entry.Entry) []byte {
	if e.CompressedRoot() {
		return View(a, e)
	}
	return a.View(e.Root(), a.Size(e.Root()))
}

// BeforeObjectWrite must be called before bytes [from, to) of the single-block object in e are modified. It preserves
// them for a running snapshot.
func BeforeObjectWrite(a *arena.Arena, e entry.Entry, from, to int) {
	mustBePlain(e)
	if e.Frozen() {
		PreserveBytes(a, e, from, to)
	}
}

// NewObject allocates a zeroed single-block object of at least size bytes and returns a ref to its block.
func NewObject(a *arena.Arena, size int) arena.Ref {
	r := a.Alloc(size)
	arena.Zero(a.View(r, a.Size(r)))
	return r
}

// ResizeObject reallocates the single-block object in e to hold size bytes, keeping its contents, and returns the new
// block. An object must not be shrunk while a snapshot is reading it.
func ResizeObject(a *arena.Arena, e entry.Entry, size int) []byte {
	mustBePlain(e)
	r := a.Realloc(e.Root(), a.Size(e.Root()), size)
	if r != e.Root() {
		MoveRoot(a, e, r)
	}
	return Object(a, e)
}

// ExtendObject appends zero bytes to the single-block object in e, which uses the first oldSize bytes of its block, so
// that it has newSize bytes. The block may move.
func ExtendObject(a *arena.Arena, e entry.Entry, oldSize, newSize int) {
	if newSize > a.Size(e.Root()) {
		ResizeObject(a, e, newSize)
	}
	BeforeObjectWrite(a, e, oldSize, newSize)
	arena.Zero(Object(a, e)[oldSize:newSize])
}

// TrimObject releases memory of the single-block object in e, which uses only the first size bytes of its block. It
// does nothing while a snapshot is reading the object. The block may move.
func TrimObject(a *arena.Arena, e entry.Entry, size int) {
	if !e.Frozen() || frozenOf(a, e) == nil {
		ResizeObject(a, e, size)
	}
}

// singleBlockOps holds the operations for all objects that are stored in one block. A snapshot reads large ones in the
// same way as long strings.
var singleBlockOps = typeOps{
	visit: func(a *arena.Arena, e entry.Entry, v Visitor) {
		visitSingleBlock(e.Type(), Object(a, e), objects[e.Type()].Save, v)
	},
	numItems: func(*arena.Arena, entry.Entry) int { return 1 },
	freeze: func(a *arena.Arena, e entry.Entry) (n, blocks int, reader frozenReader) {
		return a.Size(e.Root()), 0, &frozenBytes{preserved: map[int][]byte{}}
	},
}
