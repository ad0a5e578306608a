package keyspace

import (
	"time"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

const (
	compressStep    = 8 << 10 // approximate bytes compressed per lock acquisition; that takes 0.15 ms
	compressBuckets = 32      // buckets scanned per lock acquisition

	// compressBurst is the work between two pauses, which limits a pass to about a quarter of a core.
	compressBurst = pauseDuration / 3
	// After a pass, the goroutine rests restFactor times as long as the pass has spent on steps that compressed
	// nothing, and at least 1/restDivisor of value-compression-idle-seconds.
	restFactor  = 50
	restDivisor = 8

	tendPeriod = 250 * time.Millisecond
	trimPeriod = time.Second
)

// A compressor makes passes over the keyspace. Its worker is outside the gate between steps.
type compressor struct {
	s *Space
	w *Worker
	// between is called between two steps, and returns false to end the pass.
	between    func() bool
	ignoreIdle bool

	searched time.Duration // time of the steps that compressed nothing
	due      bool          // the trainer has enough samples

	// The position in the current stripe.
	db, partition int
	cursor        uint64
}

// beginDB moves to the start of a database in a stripe.
func (c *compressor) beginDB(stripe, db int) {
	c.db, c.partition = db, stripe
	c.cursor = 0
}

// pass visits the stripes one after the other, so that the slabs of each can be freed before the next one needs more.
func (c *compressor) pass() {
	for _, st := range c.s.stripes {
		c.beginDB(st.index, 0)
		for first := true; c.step(st, first); first = false {
			if !c.afterStep() {
				return
			}
		}
		if !c.afterStep() {
			return
		}
	}
	if c.s.compression.codec.Load().trainer.Ready() {
		c.train()
	}
}

func (c *compressor) afterStep() (goOn bool) {
	if c.due {
		c.train()
	}
	return c.between()
}

func (c *compressor) train() {
	began := time.Now()
	c.due = false
	c.w.Enter()
	resampled := c.w.resample()
	c.w.Leave()
	c.s.compression.train(resampled)
	spent := time.Since(began)
	c.w.Enter()
	c.w.Stats.CompressionNs += int64(spent)
	c.w.Leave()
}

// step compresses the next few strings of st, and reports whether there may be more.
func (c *compressor) step(st *Stripe, first bool) (more bool) {
	c.s.withArena(c.w, st.index, func(*arena.Arena) {
		c.w.ReadClock()
		codec := c.s.compression.codec.Load()
		switch {
		case !c.s.compression.on:
			st.settled = entry.NoMark
			return
		case first && st.settled == codec.mark:
			return
		case first:
			st.settled = codec.mark // unless something changes or is not idle yet
		}
		c.timedScan(st, codec)
		more = c.db < len(c.s.dbs)
	})
	return more
}

// timedScan is like scan, and accounts for its time.
func (c *compressor) timedScan(st *Stripe, codec *codec) (bytes int) {
	began := time.Now()
	bytes = c.scan(st, codec)
	spent := time.Since(began)
	c.w.Stats.CompressionNs += int64(spent)
	if bytes == 0 {
		c.searched += spent
	}
	return bytes
}

// scan advances the position in the locked stripe st, and returns the bytes that it has tried to compress.
func (c *compressor) scan(st *Stripe, codec *codec) (bytes int) {
	w := c.w
	for walked := 0; walked < compressBuckets && c.db < len(c.s.dbs); walked++ {
		db := c.s.dbs[c.db]
		if c.partition >= len(db.partitions) || db.counts[st.index].tables[keyTable].entries == 0 {
			c.beginDB(st.index, c.db+1)
			continue
		}
		keys := &db.partitions[c.partition].keys
		var next uint64
		w.refs, next = keys.Walk(st.a, c.cursor, w.refs[:0])
		for _, r := range w.refs {
			prefetch.ForWrite(st.a.Ptr(r)) // overlap the cache misses
		}
		for _, r := range w.refs {
			e := entry.At(st.a, r)
			switch {
			case !codec.wants(e):
			case !c.ignoreIdle && !e.Compressed() && !w.isIdle(e):
				st.settled = entry.NoMark
			case bytes >= compressStep:
				return bytes // the next step skips the marked strings of this bucket
			default:
				bytes += e.StringLen()
				k := c.s.Key(e.Key())
				p, _ := keys.FindRef(st.a, k.Hash, r)
				c.due = db.compress(w, k, e, p, codec) || c.due
			}
		}
		c.cursor = next
		if next == 0 {
			c.partition += len(c.s.stripes)
		}
	}
	return bytes
}

// isIdle reports whether e's access clock shows that it has been idle for value-compression-idle-seconds. The clock
// counts whole seconds or, under the LFU policies, minutes, so its last tick may have been only a moment ago.
func (w *Worker) isIdle(e entry.Entry) bool {
	idle := w.IdleSeconds(e) - 1
	if w.s.lfu {
		idle = 60 * (int64((lfuMinutes(w.Now)-e.Clock()>>8)&0xFFFF) - 1)
	}
	return max(idle, 0) >= int64(w.s.cfg.ValueCompressionIdleSeconds)
}

// unsettle makes the next pass visit all stripes. The gate must be held exclusively.
func (s *Space) unsettle() {
	for _, st := range s.stripes {
		st.settled = entry.NoMark
	}
}

// backgroundCompressor is the state of CompressInBackground.
type backgroundCompressor struct {
	compressor
	quit            <-chan struct{}
	spareMemory     func() int64
	pace            Pacer
	tended, trimmed time.Time
	minRest         time.Duration
}

// CompressInBackground compresses idle strings, trains dictionaries and drops unused ones until quit is closed. It
// sleeps while compression is off and no string is compressed. It calls spareMemory inside the gate to learn how many
// bytes may be spent on expanding hot strings.
func (s *Space) CompressInBackground(quit <-chan struct{}, spareMemory func() int64) {
	b := &backgroundCompressor{compressor: compressor{s: s, w: s.NewWorker()}, quit: quit, spareMemory: spareMemory}
	b.between = b.pause
	c := &s.compression
	var nextPass time.Time
	for {
		var tick <-chan time.Time
		if c.active.Load() {
			b.tend()
			if c.reconsider.Swap(false) || time.Now().After(nextPass) {
				mark := c.codec.Load().mark
				b.searched, b.pace = 0, NewPacer()
				b.pass()
				nextPass = time.Now()
				if c.codec.Load().mark == mark {
					nextPass = nextPass.Add(max(restFactor*b.searched, b.minRest))
				}
			}
			tick = time.After(tendPeriod)
		}
		select {
		case <-quit:
			return
		case <-c.wake:
		case <-tick:
		}
	}
}

// pause runs between two steps of a background pass.
func (b *backgroundCompressor) pause() (goOn bool) {
	b.pace.Step(compressBurst)
	if time.Since(b.tended) >= tendPeriod || b.s.compression.trainingDue.Load() {
		b.tend()
	}
	select {
	case <-b.quit:
		return false
	default:
		return true
	}
}

// tend does the periodic work: it drops what is no longer used, measures the rest, and trains on the samples that
// commands have taken.
func (b *backgroundCompressor) tend() {
	c := &b.s.compression
	b.tended = time.Now()
	b.w.Enter() // keeps out FLUSHALL and CONFIG SET
	var totals types.CompressedTotals
	codec := c.codec.Load()
	used := b.s.usedDictionaries(b.w, &totals)
	c.inUse.Store(int64(len(used)))
	c.prune(codec, used, c.on && countKeys(b.s.dbs) != 0)
	if time.Since(b.trimmed) >= trimPeriod {
		b.trimmed = b.tended
		for _, d := range c.held(used) {
			d.Trim()
		}
	}
	_, memory := c.measure(used)
	c.memory.Store(memory)
	c.spare.Store(b.spareMemory() / 2) // writes may need some of it before the next call
	// A command may have moved the last string to a stripe that was counted already, so count again before stopping.
	if !c.on && totals.Values == 0 && memory == 0 {
		b.stopIfUnused()
	}
	b.minRest = time.Duration(b.s.cfg.ValueCompressionIdleSeconds) * time.Second / restDivisor
	b.w.Leave()
	if c.trainingDue.Swap(false) {
		b.train()
		if c.codec.Load().mark != codec.mark {
			c.reconsider.Store(true)
		}
	}
}

// stopIfUnused lets the goroutine sleep if compression is off and has left nothing behind. The worker must be inside
// the gate.
func (b *backgroundCompressor) stopIfUnused() {
	b.w.CloseGate()
	defer b.w.OpenGate()
	var totals types.CompressedTotals
	b.s.usedDictionaries(b.w, &totals)
	b.s.compression.active.Store(b.s.compression.on || totals.Values != 0)
}
