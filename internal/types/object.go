package types

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types/json"
	"vermilion/internal/types/probabilistic"
	"vermilion/internal/types/suggest"
)

// objects are the types whose values are one block that only the type's own package understands.
var objects = [entry.Types]*object.Type{
	entry.CountMin:    &probabilistic.CountMinType,
	entry.JSON:        &json.Type,
	entry.Suggestions: &suggest.Type,
}

// ObjectType is what an object's type says of itself, nil for types that are none.
func ObjectType(t entry.Type) *object.Type { return objects[t] }

// ObjectVersion is that of the form in which files have the values of a type that was a module of Redis.
func ObjectVersion(t entry.Type) int {
	if t == entry.VectorSet {
		return VectorSetVersion
	}
	return objects[t].Version
}

// ObjectNamed is the type of objects with a name, as files and TYPE have it; typ is nil if there is none.
func ObjectNamed(name string) (t entry.Type, typ *object.Type) {
	for t, typ := range objects {
		if typ != nil && entry.Type(t).String() == name {
			return entry.Type(t), typ
		}
	}
	return 0, nil
}

// Flat says that a large value of a type is frozen as bytes, which come as parts of a text.
func Flat(t entry.Type) bool { return t == entry.String || objects[t] != nil }

// VisitFlat hands a value to v that was put together from such parts.
func VisitFlat(t entry.Type, value []byte, v Visitor) {
	if t == entry.String {
		v.Text(value)
	} else {
		v.Object(t, func(to object.Writer) { objects[t].Save(value, to) })
	}
}

// Object is the value of an object. Before its bytes are changed, Changing must be told.
func Object(a *arena.Arena, e entry.Entry) []byte { return a.View(e.Root(), a.Size(e.Root())) }

// Changing says that bytes from to to-1 of the object in e are about to be changed.
func Changing(a *arena.Arena, e entry.Entry, from, to int) {
	if e.Frozen() {
		KeepText(a, e, from, to)
	}
}

// NewObject makes an object of size zero bytes and returns its root.
func NewObject(a *arena.Arena, size int) arena.Ref {
	r := a.Alloc(size)
	clear(a.View(r, a.Size(r)))
	return r
}

// ResizeObject gives the object in e a block for size bytes, which begins with the same bytes, and returns that. A
// snapshot must not be reading the object if the block becomes smaller.
func ResizeObject(a *arena.Arena, e entry.Entry, size int) []byte {
	r := a.Realloc(e.Root(), a.Size(e.Root()), size)
	if r != e.Root() {
		MoveRoot(a, e, r)
	}
	return Object(a, e)
}

// ofObject is the row of all objects. A large one is frozen as a long string is.
var ofObject = kind{
	visit: func(a *arena.Arena, e entry.Entry, v Visitor) { VisitFlat(e.Type(), Object(a, e), v) },
	parts: func(*arena.Arena, entry.Entry) int { return 1 },
	freeze: func(a *arena.Arena, e entry.Entry) (n, blocks int, parts frozenParts) {
		return a.Size(e.Root()), 0, &frozenText{kept: map[int][]byte{}}
	},
}
