package keyspace

import (
	"maps"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/storage/arena"
	"vermilion/internal/types"
)

// NewStaging returns an empty keyspace that can be filled while this one is in use, to take its place then; see
// ReplaceWith. The gate must be closed.
func (s *Space) NewStaging() (*Space, error) {
	t, err := open(s.options)
	if err != nil {
		return nil, err
	}
	t.seed, t.overrides = s.seed, maps.Clone(s.overrides)
	return t, nil
}

// ReplaceWith replaces all data by that of t, a twin, which is of no use afterwards; the gate must be closed. The old
// data goes back to the system in the background. If a snapshot of it runs, that keeps it until its end.
func (s *Space) ReplaceWith(w *Worker, t *Space) { s.replaceWith(w, t, s.dbs) }

// replaceWith is ReplaceWith when only the databases dbs have keys. Listeners are told of these only: an index of
// another database must not be dropped.
func (s *Space) replaceWith(w *Worker, t *Space, dbs []*DB) {
	for i, db := range s.dbs {
		db.touchAllWatched(w, t.dbs[i])
	}
	s.adoptOverrides(w, t)
	old := s.arenas()
	for i, sh := range s.shards {
		sh.a, sh.trash, sh.tags = t.shards[i].a, t.shards[i].trash, t.shards[i].tags
	}
	for i, db := range s.dbs {
		db.partitions, db.elements = t.dbs[i].partitions, t.dbs[i].elements
	}
	s.anyBlessed.Store(t.anyBlessed.Load())
	s.lazy.pending.Store(t.lazy.pending.Load())
	signal(s.lazy.wake)
	s.publishUsed()
	s.snapshotBit = t.snapshotBit
	if s.snapshot != nil {
		s.snapshot = nil // see Snapshot.End
	} else {
		go releaseArenas(old)
	}
	s.notifyFlushed(w, dbs)
	if s.countKeys(s.dbs) != 0 {
		s.Loaded(w)
	}
}

// Discard gives the memory of a twin back that is not needed after all.
func (s *Space) Discard() { go releaseArenas(s.arenas()) }

// arenas returns the arenas of all shards.
func (s *Space) arenas() (all []*arena.Arena) {
	for _, sh := range s.shards {
		all = append(all, sh.a)
	}
	return all
}

// releaseRetryInterval is the time between two looks at an arena that cannot be released yet.
const releaseRetryInterval = 100 * time.Millisecond

// releaseArenas gives arenas back to the system, in small steps.
func releaseArenas(old []*arena.Arena) {
	defer crash.Guard()
	pace := NewPacer()
	for _, a := range old {
		for !types.Release(a) || a.PinCount() != 0 { // a slow client is still being sent a value
			time.Sleep(releaseRetryInterval)
		}
		for a.DiscardStep(purgeStep) {
			pace.Step(lazyBurst)
		}
		_ = a.Release() // munmap of a range that we mapped: nothing to do about a failure
	}
}
