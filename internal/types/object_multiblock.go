package types

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types/timeseries"
)

// multiBlockOps holds the operations for objects that consist of several blocks. An object is a value of a module type,
// such as a vector set. multiBlockOps[t] forwards to the object.MultiBlock implementation of type t. It is unused for
// types that have no such implementation.
var multiBlockOps = func() (rows [entry.NumTypes]typeOps) {
	for t, typ := range objects {
		if typ != nil {
			rows[t] = newMultiBlockOps(typ)
		}
	}
	return rows
}()

func newMultiBlockOps(typ *object.Type) typeOps {
	return typeOps{
		visit: func(a *arena.Arena, e entry.Entry, v Visitor) {
			v.Object(e.Type(), typ.Version, func(to object.Writer) {
				if typ.StartsWithKey {
					to.Text(e.Key())
				}
				typ.MultiBlock.Save(a, e.Root(), to)
			})
		},
		numItems: func(a *arena.Arena, e entry.Entry) int { return typ.MultiBlock.Len(a, e.Root()) },
		freeze: func(a *arena.Arena, e entry.Entry) (n, blocks int, reader frozenReader) {
			return typ.MultiBlock.Len(a, e.Root()), 0, frozenObject{typ.MultiBlock.Freeze(a, e.Root())}
		},
		free:       func(a *arena.Arena, root arena.Ref, n int) bool { return typ.MultiBlock.FreeStep(a, root, n) },
		freeEffort: func(a *arena.Arena, root arena.Ref) int { return typ.MultiBlock.FreeEffort(a, root) },
		usage: func(a *arena.Arena, root arena.Ref, numSamples int) int {
			return typ.MultiBlock.MemoryUsage(a, root, numSamples)
		},
		readCost: func(a *arena.Arena, root arena.Ref) int { return typ.MultiBlock.SaveCost(a, root) },
		copyRoot: func(dstArena, srcArena *arena.Arena, root arena.Ref) arena.Ref {
			return typ.MultiBlock.BeginCopy(dstArena, srcArena, root)
		},
		copy: func(c *IncrementalCopy) bool { return typ.MultiBlock.ContinueCopy(c.currentStep()) },
	}
}

// frozenObject reads a multi-block object that is frozen (held by a snapshot). It delegates to the type's
// object.Snapshot implementation.
type frozenObject struct{ snapshot object.Snapshot }

func (o frozenObject) read(f *Frozen, limit int, v Visitor) (done bool) {
	if f.numRead == 0 && objects[f.value.Type].StartsWithKey {
		v.ObjectPart(func(to object.Writer) { to.Text(f.key) })
	}
	n, done := o.snapshot.SaveStep(f.a, f.value.Root, limit, v.ObjectPart)
	f.numRead += n
	if done {
		o.snapshot.Close()
	}
	return done
}

func (o frozenObject) drop(*Frozen, int) (done bool) {
	o.snapshot.Close()
	return true
}

// ObjectSnapshot returns the snapshot that is reading the multi-block object in e, or nil if there is none. Code that
// modifies the object must first let the snapshot preserve the affected data.
func ObjectSnapshot(a *arena.Arena, e entry.Entry) object.Snapshot {
	if !e.Frozen() {
		return nil
	}
	f := frozenOf(a, e)
	if f == nil || f.reader == nil {
		return nil
	}
	return f.reader.(frozenObject).snapshot
}

// TimeSeries returns a view of the time series in e.
func TimeSeries(a *arena.Arena, e entry.Entry) timeseries.Series {
	return timeseries.Open(a, e.Root(), ObjectSnapshot(a, e))
}
