package keyspace

import (
	"vermilion/internal/storage/entry"
)

// The access clock of an entry has 24 bits. Under the LRU policies it is the time of the last access in seconds; under
// the LFU policies it is the time of the last decrement in minutes (16 bits) and a logarithmic counter (8 bits),
// as in Redis (https://redis.io/docs/latest/develop/reference/eviction/).

const (
	clockMask  = 1<<24 - 1
	lfuInitial = 5 // a new key's counter: it must survive until it is used again
)

func lruClock(nowMs int64) uint32 { return uint32(nowMs/1000) & clockMask }

func lfuMinutes(nowMs int64) uint32 { return uint32(nowMs/60_000) & 0xFFFF }

// initMetadata sets the access clock and the snapshot bit of a new entry.
func (w *Worker) initMetadata(e entry.Entry) {
	if w.s.lfu {
		e.SetClock(lfuMinutes(w.Now)<<8 | lfuInitial)
	} else {
		e.SetClock(lruClock(w.Now))
	}
	e.SetSnapshotBit(w.s.snapshotBit)
}

// touch notes an access.
func (w *Worker) touch(e entry.Entry) {
	if w.NoTouch {
		return
	}
	if !w.s.lfu {
		if c := lruClock(w.Now); e.Clock() != c { // an entry that is only read stays in every core's cache
			e.SetClock(c)
		}
		return
	}
	c := w.s.decayedCounter(w.Now, e)
	e.SetClock(lfuMinutes(w.Now)<<8 | w.incrementCounter(c))
}

// decayedCounter is the LFU counter of an entry now: one less for each lfu-decay-time minutes without access.
func (s *Space) decayedCounter(nowMs int64, e entry.Entry) uint32 {
	clock := e.Clock()
	c, then := clock&0xFF, clock>>8
	if s.cfg.LfuDecayTime == 0 {
		return c
	}
	idle := (lfuMinutes(nowMs) - then) & 0xFFFF
	return c - min(c, idle/uint32(s.cfg.LfuDecayTime))
}

// incrementCounter adds one to an LFU counter with a chance that falls as it grows.
func (w *Worker) incrementCounter(c uint32) uint32 {
	if c == 255 {
		return c
	}
	base := float64(0)
	if c > lfuInitial {
		base = float64(c - lfuInitial)
	}
	if w.Rng.Float64() < 1/(base*float64(w.s.cfg.LfuLogFactor)+1) {
		c++
	}
	return c
}

// Frequency is the LFU counter of an entry (OBJECT FREQ).
func (w *Worker) Frequency(e entry.Entry) int { return int(w.s.decayedCounter(w.Now, e)) }

// IdleSeconds is the time since an entry was last used, in seconds, under an LRU policy (OBJECT IDLETIME).
func (w *Worker) IdleSeconds(e entry.Entry) int64 {
	return IdleSeconds(w.Now, e.Clock())
}

// IdleSeconds is Worker.IdleSeconds for an access clock, at a time.
func IdleSeconds(nowMs int64, clock uint32) int64 {
	return int64((lruClock(nowMs) - clock) & clockMask)
}

// LFUCounter is the LFU counter in an access clock as it was at the last access.
func LFUCounter(clock uint32) int { return int(clock & 0xFF) }

// LRUClock is the access clock's value now (INFO lru_clock).
func LRUClock(nowMs int64) uint32 { return lruClock(nowMs) }

// SetIdle and SetFrequency set an entry's access clock, for RESTORE and loading.
func (w *Worker) SetIdle(e entry.Entry, seconds int64) {
	e.SetClock(uint32(int64(lruClock(w.Now))-seconds) & clockMask)
}

// RestoreAccessClock gives an entry the access clock that a file or RESTORE tells, as far as the policy counts it:
// seconds since it was used, or how often it is used from 0 to 255. Below 0 stands for not told.
func (w *Worker) RestoreAccessClock(e entry.Entry, idle, freq int64) {
	switch {
	case w.s.lfu && freq >= 0:
		w.SetFrequency(e, uint8(freq))
	case !w.s.lfu && idle >= 0:
		w.SetIdle(e, idle)
	}
}

// SetFrequency sets the LFU counter of an entry.
func (w *Worker) SetFrequency(e entry.Entry, freq uint8) {
	e.SetClock(lfuMinutes(w.Now)<<8 | uint32(freq))
}
