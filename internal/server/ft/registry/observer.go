package registry

import "vermilion/internal/keyspace"

// An Observer is notified of the changes to the documents of one index. FT.WATCH is built on it.
type Observer interface {
	// DocumentChanged is called under the key's stripe lock, after the index has been updated.
	DocumentChanged(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key)

	// Tick is called on each cron tick, with the gate held.
	Tick()

	// End is called with the gate held exclusively when the index is dropped, replaced or rebuilt. reason is a message
	// to send to clients. End must remove the Observer from the index.
	End(reason string)

	// Bytes returns the memory that the Observer uses, for FT.INFO. The Observer itself must add it to used_memory.
	Bytes() int64
}

// Observer returns the observer of the index, or nil.
func (ix *Index) Observer() Observer {
	if o := ix.observer.Load(); o != nil {
		return *o
	}
	return nil
}

// SetObserver replaces the observer of the index; nil removes it. Callers must serialize their calls. If the index had
// no observer, the caller must also call MarkActive, so that Tick is called.
func (ix *Index) SetObserver(o Observer) {
	if o == nil {
		ix.observer.Store(nil)
		return
	}
	ix.observer.Store(&o)
}

// MarkActive makes the cron visit the index on every tick. The visits continue as long as the index has an observer,
// and for a short time afterwards. The caller must hold the gate.
func (r *Registry) MarkActive(ix *Index) { r.active.add(ix) }

// endObserver calls End on the observer of the index, if there is one. The caller must hold the gate exclusively.
func (ix *Index) endObserver(reason string) {
	if o := ix.Observer(); o != nil {
		o.End(reason)
	}
}

// observerBytes returns the memory that the observer of the index uses.
func (ix *Index) observerBytes() int64 {
	if o := ix.Observer(); o != nil {
		return o.Bytes()
	}
	return 0
}
