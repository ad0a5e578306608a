package snapshot

import (
	"fmt"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types"
)

// Object writes an object (a value of a type that Redis implements as a module, such as JSON) as an RDB module value.
func (v valueWriter) Object(t entry.Type, version int, save func(to object.Writer)) {
	v.w.Module(t.String(), version, save)
}

// ObjectPart writes the next fields of a large object, which is saved in several parts.
func (v valueWriter) ObjectPart(save func(to object.Writer)) { v.w.ModulePart(save) }

// beginPayload starts the DUMP payload of a large object that arrives in parts.
func (s *CommandSaver) beginPayload(t entry.Type) {
	s.payload = rdb.NewWriter(nil, rdb.WriteOptions{})
	s.payload.Type(rdb.TypeModule2)
	s.payload.BeginModule(t.String(), types.ObjectVersion(t))
}

// ObjectPart adds the next fields of a large object to its payload.
func (s *CommandSaver) ObjectPart(save func(to object.Writer)) { s.payload.ModulePart(save) }

// endPayload completes the payload and adds the RESTORE command for it.
func (s *CommandSaver) endPayload() {
	s.payload.EndModule()
	s.Restore(rdb.AppendFooter(s.payload.Take(), 0, rdb.VersionMin))
	s.payload = nil
}

// ObjectPart panics. valueCommands receives only objects that are saved in one piece; the parts of a large object go to
// CommandSaver.ObjectPart.
func (v valueCommands) ObjectPart(func(to object.Writer)) {
	panic("BUG: snapshot: ObjectPart called for a small object")
}

// Object adds a RESTORE command for an object. RESTORE works for every object type, so the types need no code of their
// own to generate commands.
func (v valueCommands) Object(t entry.Type, version int, save func(to object.Writer)) {
	v.Restore(dumpObject(t, version, save, rdb.WriteOptions{}))
}

// DumpObject returns the DUMP payload of a multi-block object of type t whose fields save writes.
func DumpObject(t entry.Type, save func(to object.Writer), o rdb.WriteOptions) []byte {
	return dumpObject(t, types.ObjectVersion(t), save, o)
}

func dumpObject(t entry.Type, version int, save func(to object.Writer), o rdb.WriteOptions) []byte {
	w := rdb.NewWriter(nil, o)
	if o.Compress {
		w = compressors.Get().(*rdb.Writer)
		defer compressors.Put(w)
	}
	w.Type(rdb.TypeModule2)
	valueWriter{w: w}.Object(t, version, save)
	return rdb.AppendFooter(w.Take(), 0, rdb.VersionMin)
}

// valkeyBloomType is the module type of the Bloom filters of valkey-bloom.
const valkeyBloomType = "bloomfltr"

// ErrValkeyBloom is the ErrUnsupported for a filter of valkey-bloom. That module has the same BF.* commands as this
// server, so the name of its type alone would not explain the refusal.
var ErrValkeyBloom = fmt.Errorf("filter of valkey-bloom (module type '%s'): %w, "+
	"which hashes items differently; create the filter again from its items", valkeyBloomType, ErrUnsupported)

// Module implements rdb.Visitor.
func (b *builder) Module(m *rdb.Module) error {
	name, version := m.Type()
	if name == valkeyBloomType {
		return ErrValkeyBloom
	}
	t, typ := types.ObjectNamed(name)
	if typ == nil || version > typ.Version {
		return fmt.Errorf("value of module type '%s', version %d: %w", name, version, ErrUnsupported)
	}
	limits := object.LoadLimits{Reserve: b.checkCapacity, Budget: b.budget, Buffer: &b.buffer}
	root, err := types.LoadObject(b.a, t, m, version, limits)
	if err != nil {
		return err
	}
	b.objectType = t
	b.enc = entry.Native
	b.root = root
	return nil
}
