package search

import (
	"slices"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/search"
	"vermilion/internal/server/ports"
)

// used notes that somebody needs the index. One with TEMPORARY goes when nobody has for so long. Inside the gate.
func (ix *index) used(now time.Time) {
	ix.uses.Add(1)
	if ix.newest().schema.Temporary != 0 {
		ix.lastUse.Store(now.UnixMilli())
	}
}

// left is how long a temporary index stays if nobody uses it.
func (ix *index) left(now time.Time) time.Duration {
	limit := time.Duration(ix.newest().schema.Temporary) * time.Second
	return limit - time.Duration(now.UnixMilli()-ix.lastUse.Load())*time.Millisecond
}

// idle says whether a temporary index has had its time.
func (ix *index) idle(now time.Time) bool {
	return ix.newest().schema.Temporary != 0 && ix.left(now) <= 0
}

// tick is the cron's part in searching: it measures memory, and removes temporary indexes.
func (s *Search) tick(w *keyspace.Worker, turn time.Time) {
	s.links.CloseUnused(turn.Add(-ports.IdleLink))
	s.meetMasters(w)
	s.cursors.endIdle(turn)
	w.Enter()
	s.noteMemoryLimit()
	for _, ix := range s.indexes {
		for _, e := range ix.editions {
			e.core.Tidy(turn)
		}
		ix.reportFailures()
	}
	s.measure()
	s.forgetUnheard()
	now := s.Space.Now()
	idle := !s.IsReplica() && slices.ContainsFunc(s.indexes, func(ix *index) bool { return ix.idle(now) })
	waiting := slices.ContainsFunc(s.indexes, func(ix *index) bool { return ix.waiting() != nil })
	spent := slices.ContainsFunc(s.indexes, func(ix *index) bool {
		return slices.ContainsFunc(ix.former, (*edition).isSpent)
	})
	w.Leave()
	if spent {
		w.Alone(s.releaseFormer)
	}
	if waiting {
		s.turnOverSoon()
	}
	if idle {
		w.Alone(func() { s.removeIdle(w, now) })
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
	limit := int64(s.Cfg.Maxmemory)
	s.account.SetLimit(limit, limit != 0 && s.OverMemory() > -limit/8)
}

// measure finds out how much memory the indexes take beside what they report themselves. Inside the gate.
func (s *Search) measure() {
	sum := s.dictionaries.bytes()
	for _, ix := range s.indexes {
		sum += ix.watchBytes() + ix.definitionBytes()
	}
	s.memory.Store(sum)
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
		f.Documents = ix.answering().core.Documents()
		if sc := ix.newest().scan; sc != nil {
			f.Filled = sc.progress()
		}
		all[i] = f
	}
	return all
}

// removeIdle removes the temporary indexes that have had their time; the gate must be closed.
func (s *Search) removeIdle(w *keyspace.Worker, now time.Time) {
	for _, ix := range slices.Clone(s.indexes) {
		if ix.idle(now) {
			w.Log(0, []byte("FT.DROPINDEX"), []byte(ix.name))
			s.remove(ix)
		}
	}
}
