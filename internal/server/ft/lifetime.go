package ft

import (
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/search"
	"vermilion/internal/server/listen"
)

// tick is the cron's part in searching: it measures memory, and removes temporary indexes.
func (s *Search) tick(w *keyspace.Worker, turn time.Time) {
	s.links.CloseUnused(turn.Add(-listen.IdleLink))
	s.cursors.endIdle(turn)
	w.Enter()
	s.noteMemoryLimit()
	due := s.active.turn(s.indexes)
	for _, ix := range due {
		for _, e := range ix.editions {
			e.core.Maintain(turn)
		}
		ix.reportFailures()
	}
	s.measureSome(due)
	s.forgetUnheard(due)
	expired, unversioned := s.expired(), len(s.touched) != 0
	own, checks := s.summary(), s.Slots != nil && !s.IsReplica()
	detached := s.detached
	leads := checks && s.Slots.Owner[0] == s.Slots.Self
	waiting := slices.ContainsFunc(due, func(ix *index) bool { return ix.waiting() != nil })
	spent := slices.ContainsFunc(due, func(ix *index) bool {
		return slices.ContainsFunc(ix.former, (*edition).isSpent)
	})
	w.Leave()
	if spent {
		w.Alone(s.releaseFormer)
	}
	if waiting {
		s.turnOverSoon()
	}
	if detached {
		w.Alone(func() { s.logDetached(w) })
	}
	if unversioned {
		w.Alone(s.stampUnversioned)
	}
	if len(expired) != 0 {
		w.Alone(func() { s.removeExpired(w, expired) })
	}
	if checks && own.Clock != 0 {
		s.checkCatalogs(own, leads, turn)
	}
}

// followMemoryLimit keeps the indexes informed of maxmemory.
func (s *Search) followMemoryLimit() {
	s.account.SetLimit(int64(s.Cfg.Maxmemory), false)
	s.Cfg.OnChange(func() error {
		s.noteMemoryLimit()
		return nil
	}, "maxmemory")
}

// noteMemoryLimit tells the indexes of maxmemory, and whether less than an eighth of it is free. Inside the gate.
func (s *Search) noteMemoryLimit() {
	if s.Cfg.Maxmemory == 0 {
		s.account.SetLimit(0, false)
		return
	}
	// Write buffers and the merge backlog are shares of this limit. They displace keys, so what the server needs
	// without any data does not count.
	limit := max(1, int64(s.Cfg.Maxmemory)-s.Counters.StartMemory)
	s.account.SetLimit(limit, s.OverMemory() > -limit/8)
}

// measure finds out how much memory the indexes take beside what they report themselves. Inside the gate.
func (s *Search) measure() { s.measureSome(s.indexes) }

// measureSome is measure if only some indexes may have changed.
func (s *Search) measureSome(indexes []*index) {
	update := func(share *atomic.Int64, bytes int64) { s.memory.Add(bytes - share.Swap(bytes)) }
	update(&s.measured, s.dictionaryBytes+s.catalog.Bytes())
	for _, ix := range indexes {
		update(&ix.measured, ix.watchBytes()+ix.definitionBytes())
	}
}

// memory is that of all that the index knows. Editions that are being filled, or still in use, count as well.
func (ix *index) memory() (all search.Memory) {
	for _, e := range slices.Concat(ix.editions, ix.former) {
		all.Add(e.core.Stats().Memory)
	}
	all.Bytes += ix.watchBytes()
	return all
}

// watchBytes returns the memory of the index's watches.
func (ix *index) watchBytes() (bytes int64) {
	for _, w := range ix.watched() {
		bytes += w.size()
	}
	return bytes
}

// Figures are what metrics tell of an index.
type Figures struct {
	Index      string
	Documents  int
	Bytes      int64   // of memory
	Filled     float64 // the share of the keys that it has looked at, from 0 to 1
	Uses       int64   // by commands
	NotIndexed int     // documents that it could not take
	Failed     bool    // a panic has made it unusable
	Panics     int64   // recovered while it was maintained
}

// Figures returns those of all indexes; the gate must be closed.
func (s *Search) Figures() []Figures {
	all := make([]Figures, len(s.indexes))
	for i, ix := range s.indexes {
		f := Figures{Index: ix.name, Filled: 1, Uses: ix.uses.Load(), Bytes: ix.memory().Bytes}
		ix.reportFailures()
		f.Failed, f.Panics = ix.failed(), ix.panics.count.Load()
		f.NotIndexed = ix.newest().failures.get("").count
		f.Documents = ix.answering().core.NumDocs()
		if sc := ix.newest().scan; sc != nil {
			f.Filled = sc.progress()
		}
		all[i] = f
	}
	return all
}
