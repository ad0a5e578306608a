package snapshot

import (
	"fmt"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types"
)

// Object writes an object.
func (v valueWriter) Object(t entry.Type, save func(to object.Writer)) {
	v.w.Module(t.String(), types.ObjectVersion(t), save)
}

// ObjectPart writes the next parts of a large object.
func (v valueWriter) ObjectPart(save func(to object.Writer)) { v.w.ModulePart(save) }

// beginParts begins the payload of DUMP of a large object whose parts will follow.
func (s *Script) beginParts(t entry.Type) {
	s.payload = rdb.NewWriter(nil, rdb.WriteOptions{})
	s.payload.Type(rdb.TypeModule2)
	s.payload.BeginModule(t.String(), types.ObjectVersion(t))
}

// ObjectPart takes the next parts of a large object.
func (s *Script) ObjectPart(save func(to object.Writer)) { s.payload.ModulePart(save) }

// endParts has the script restore the object.
func (s *Script) endParts() {
	s.payload.EndModule()
	s.Restore(rdb.AppendFooter(s.payload.Take(), 0, rdb.VersionMin))
	s.payload = nil
}

// ObjectPart is never called for a small object.
func (v valueScript) ObjectPart(func(to object.Writer)) {
	panic("BUG: snapshot: a small object comes in parts")
}

// Object has the script restore an object: so no type needs commands for that.
func (v valueScript) Object(t entry.Type, save func(to object.Writer)) {
	w := rdb.NewWriter(nil, rdb.WriteOptions{})
	w.Type(rdb.TypeModule2)
	valueWriter{w: w}.Object(t, save)
	v.Restore(rdb.AppendFooter(w.Take(), 0, rdb.VersionMin))
}

// Module implements rdb.Visitor.
func (b *builder) Module(m *rdb.Module) error {
	name, version := m.Type()
	if name == entry.VectorSet.String() && version == types.VectorSetVersion {
		set, err := types.LoadVectorSet(b.a, m, b.room, b.budget)
		if err == nil {
			b.vectors = &set
		}
		return err
	}
	t, typ := types.ObjectNamed(name)
	if typ == nil || version > typ.Version {
		return fmt.Errorf("a value of the module type '%s' in version %d: %w", name, version, ErrUnsupported)
	}
	value, err := typ.Load(m, version)
	if err != nil {
		return err
	}
	if err := b.room(len(value)); err != nil {
		return err
	}
	b.object, b.enc, b.root = t, entry.Native, types.NewPacked(b.a, value)
	return nil
}
