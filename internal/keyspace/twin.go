package keyspace

import (
	"maps"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/storage/arena"
	"vermilion/internal/types"
)

// Twin returns an empty keyspace that can be filled while this one is in use, to take its place then; see TakeOver. The
// gate must be closed.
func (s *Space) Twin() (*Space, error) {
	t, err := open(s.options)
	if err != nil {
		return nil, err
	}
	t.seed, t.homes = s.seed, maps.Clone(s.homes)
	return t, nil
}

// TakeOver replaces all data by that of t, a twin, which is of no use afterwards; the gate must be closed. The old data
// goes back to the system in the background. If a snapshot of it runs, that keeps it until its end.
func (s *Space) TakeOver(w *Worker, t *Space) { s.takeOver(w, t, s.dbs) }

// takeOver is TakeOver when only the databases dbs have keys. Listeners are told of these only: an index of another
// database must not be dropped.
func (s *Space) takeOver(w *Worker, t *Space, dbs []*DB) {
	for i, db := range s.dbs {
		db.touchAllWatched(w, t.dbs[i])
	}
	s.adoptHomes(w, t)
	old := s.arenas()
	for i, sh := range s.shards {
		sh.a, sh.trash, sh.tags = t.shards[i].a, t.shards[i].trash, t.shards[i].tags
	}
	for i, db := range s.dbs {
		db.parts, db.elements = t.dbs[i].parts, t.dbs[i].elements
	}
	s.blesses.Store(t.blesses.Load())
	s.lazy.pending.Store(t.lazy.pending.Load())
	signal(s.lazy.wake)
	s.publishUsed()
	s.bit = t.bit
	if s.snapshot != nil {
		s.snapshot = nil // see Snapshot.End
	} else {
		go releaseArenas(old)
	}
	s.emptied(w, dbs)
	if s.keys(s.dbs) != 0 {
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

// releaseAgain is the time between two looks at an arena that cannot be released yet.
const releaseAgain = 100 * time.Millisecond

// releaseArenas gives arenas back to the system, in small steps.
func releaseArenas(old []*arena.Arena) {
	defer crash.Guard()
	pace := NewPace()
	for _, a := range old {
		for !types.Release(a) || a.PinCount() != 0 { // a slow client is still being sent a value
			time.Sleep(releaseAgain)
		}
		for a.DiscardStep(purgeStep) {
			pace.Step(lazyBurst)
		}
		_ = a.Release() // munmap of a range that we mapped: nothing to do about a failure
	}
}
