package tier

import (
	"slices"
	"sync/atomic"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
)

const (
	// A step of the sweep ends after this many buckets, or once it has spilled this many bytes.
	stepBuckets = 32
	stepBytes   = 16 << 10

	// The sweep spills a value if no more than spillRank of the last rankWindow candidates were used less.
	rankWindow = 16
	spillRank  = rankWindow/2 - 1
)

// A sweep goes round and round a keyspace, like the hand of the CLOCK algorithm, and spills the least used half of the
// values that can be cold. Random samples, as for eviction, would cost more, because most keys are cold already.
type sweep struct {
	cfg   *config.Config
	space *keyspace.Space

	open   []keyspace.Cursor // of the stripes that have not finished the round
	turn   int               // the index in open of the last step
	recent [rankWindow]uint64
	next   int // the index in recent of the oldest score
	name   []byte

	// The bytes of the values that had to stay for now, in this round and in the last one. No write waits for them.
	staying int64
	stayed  atomic.Int64
}

// spillable returns the bytes that the sweep can expect to free. Any goroutine may call it.
func (s *sweep) spillable() int64 { return s.space.SpillableMemory() - s.stayed.Load() }

// step continues the sweep in one stripe. err comes from valuelog.Log.Append, and a later step then tries again. w must
// be inside the gate and hold no stripe locks.
func (s *sweep) step(w *keyspace.Worker) (endsRound bool, err error) {
	if len(s.open) == 0 {
		for i := range s.space.Stripes() {
			s.open = append(s.open, keyspace.Cursor{Stripe: i, OnlySpillable: true})
		}
	}
	s.turn = (s.turn + 1) % len(s.open) // alternate, so that each arena can reuse the memory that is freed in it
	at, freed := &s.open[s.turn], int64(0)
	w.LockStripe(at.Stripe)
	done := at.Scan(w, stepBuckets, func(db *keyspace.DB, a *arena.Arena, refs []arena.Ref) bool {
		if freed >= stepBytes {
			return false
		}
		before := a.Used()
		err = s.spillBucket(w, db, a, refs)
		freed += before - a.Used()
		return err == nil
	})
	w.Unlock()
	if done {
		s.open = slices.Delete(s.open, s.turn, s.turn+1)
	}
	if len(s.open) == 0 {
		s.stayed.Store(s.staying)
		s.staying = 0
	}
	return len(s.open) == 0, err
}

// spillBucket spills those of some entries that are used least.
func (s *sweep) spillBucket(w *keyspace.Worker, db *keyspace.DB, a *arena.Arena, refs []arena.Ref) error {
	for _, r := range refs {
		e := entry.At(a, r)
		bytes := s.space.SpillableBytes(a, e)
		if bytes == 0 {
			continue
		}
		s.name = append(s.name[:0], e.Key()...)
		if k := s.space.Key(s.name); db.MustStayForNow(k, e) {
			s.staying += int64(bytes)
		} else if s.isLeastUsed(w, e) {
			if err := db.Spill(w, k); err != nil {
				return err
			}
		}
	}
	return nil
}

// isLeastUsed ranks e among the recent candidates, and reports whether it is in the least used half.
func (s *sweep) isLeastUsed(w *keyspace.Worker, e entry.Entry) bool {
	disuse := uint64(w.IdleSeconds(e))
	if s.cfg.EvictionPolicy()&config.EvictLFU != 0 {
		disuse = uint64(255 - w.Frequency(e))
	}
	score := disuse<<32 | uint64(w.Rng.Uint32()) // access clocks are coarse, so there are many ties to break
	usedLess := 0
	for _, other := range s.recent {
		if other > score {
			usedLess++
		}
	}
	s.recent[s.next] = score
	s.next = (s.next + 1) % rankWindow
	return usedLess <= spillRank
}
