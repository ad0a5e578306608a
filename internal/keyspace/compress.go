package keyspace

import (
	"time"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/compress"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
	"vermilion/internal/types"
)

// This file converts single strings to and from their compressed form. Neither is a change: the entry moves as it does
// in compaction, and keeps its access clock, expiry and snapshot bit.

const (
	// A compressed string is hot once it has been read hotReads times in one period of 2^heatShift ms (16 s).
	hotReads  = 8
	heatShift = 14

	plainChunk   = 2 * compress.MaxLen // the size of the buffers for decompressed strings
	decoderSlack = 16                  // the decoder is faster if it may write beyond the value

	maxConversions         = 1 << 16 // per Unlock; the rest is left to later reads or to the background pass
	maxRetainedConversions = 256

	recentEvictionMs  = 1000
	maxEvictionCredit = 2 * compress.MaxLen
)

// workerCompression is a worker's state for compressed strings.
type workerCompression struct {
	pending     bool   // Unlock must call finishCompression
	plain       []byte // the latest chunk of the strings that have been decompressed since Unlock
	frame       []byte // scratch
	conversions []conversion
	names       []byte // backing store of the key names in conversions
	evictedAt   int64  // when the worker last evicted a key, in Unix ms
	credit      int    // bytes that those evictions allow it to spend on hot strings; see countEviction
	catchUp     catchUp
}

// A conversion waits for Unlock, because a command may hold on to entries until then.
type conversion struct {
	db   *DB
	key  Key
	kind conversionKind
}

type conversionKind uint8

const (
	compressString conversionKind = iota
	expandString
)

// decompress returns the value of e, a compressed string in a. It is valid until Unlock, however many calls follow: a
// full chunk is left to the garbage collector.
func (w *Worker) decompress(a *arena.Arena, e entry.Entry) []byte {
	began := time.Now()
	c := &w.compression
	if cap(c.plain)-len(c.plain) < e.StringLen()+decoderSlack {
		c.plain = make([]byte, 0, plainChunk)
	}
	value := types.Decompress(c.plain[len(c.plain):], a, e)
	c.plain = c.plain[:len(c.plain)+len(value)]
	c.pending = true
	w.Stats.Decompressions++
	w.Stats.DecompressionNs += int64(time.Since(began))
	return value[:len(value):len(value)]
}

// countRead records a read of the compressed string e, and has it expanded if it is hot. It cannot use the access
// clock, which does not count reads under the LRU policies and ignores them under the LRM policies.
func (db *DB) countRead(w *Worker, k Key, e entry.Entry) {
	if w.NoTouch || db.s.compression.eager {
		return
	}
	period := uint8(w.Now>>heatShift) * hotReads
	reads := e.Heat() - period
	switch {
	case reads >= hotReads: // they are from another period
		e.SetHeat(period + 1)
	case reads < hotReads-1:
		e.SetHeat(period + reads + 1)
	default:
		e.SetHeat(period)
		w.atUnlock(db, k, expandString)
	}
}

// atUnlock asks Unlock to convert the string at the locked key k.
func (w *Worker) atUnlock(db *DB, k Key, kind conversionKind) {
	c := &w.compression
	if len(c.conversions) == maxConversions || (kind == compressString && !db.s.compression.on) {
		return
	}
	from := len(c.names)
	c.names = append(c.names, k.Name...)
	c.conversions = append(c.conversions, conversion{db, Key{c.names[from:], k.Hash}, kind})
	c.pending = true
}

// finishCompression runs the conversions that have waited for Unlock, and frees the decompressed strings.
func (w *Worker) finishCompression() {
	c := &w.compression
	for _, job := range c.conversions {
		switch {
		case !w.holds(job.db.stripeOf(job.key)): // the worker has opened the gate since
		case job.kind == compressString:
			job.db.Compress(w, job.key)
		default:
			job.db.expandHot(w, job.key)
		}
	}
	c.conversions, c.names = c.conversions[:0], c.names[:0]
	if cap(c.conversions) > maxRetainedConversions || cap(c.names) > maxRetainedUnitBytes {
		c.conversions, c.names = nil, nil
	}
	if !w.closed { // otherwise the caller can still access all keys
		c.plain = c.plain[:0]
	}
	c.pending = false
}

// expandHot stores a hot string uncompressed if there is memory to spare. Reads never make a server start evicting, but
// a cache that is evicting anyway gives up cold keys for hot ones, provided that it could evict those too.
func (db *DB) expandHot(w *Worker, k Key) {
	e, p := db.find(k)
	if e.IsNil() || !e.Compressed() || !db.arena(k).CanAlloc(len(k.Name)+e.StringLen()) {
		return
	}
	c := &db.s.compression
	growth := e.StringLen() - len(e.Frame())
	evicting := c.on && w.Now-w.compression.evictedAt < recentEvictionMs
	if evicting && growth <= w.compression.credit && db.evictable(k, e, db.s.cfg.MaxmemoryPolicy) {
		w.compression.credit -= growth
	} else if !c.spend(growth) {
		return
	}
	db.expand(w, k, e, p)
}

// countEviction lets w spend half of the memory of the victim e, at p, on hot strings. Expanding them causes further
// evictions; if those earned as much as they cost, they would never end.
func (db *DB) countEviction(w *Worker, k Key, e entry.Entry, p table.Probe) {
	if !db.s.compression.on {
		return
	}
	if spare := &db.s.compression.spare; spare.Load() > 0 { // memory has filled up since it was measured
		spare.Store(0)
	}
	a, c := db.arena(k), &w.compression
	freed := a.Size(p.Ref()) + types.MemoryUsage(a, e, 1)
	c.credit = min(c.credit+freed/2, maxEvictionCredit)
	c.evictedAt = w.Now
}

// expand replaces the compressed entry e at p with an uncompressed one, which it returns.
func (db *DB) expand(w *Worker, k Key, e entry.Entry, p table.Probe) entry.Entry {
	st := db.stripeOf(k)
	value := w.decompress(st.a, e)
	s := entry.ShapeOf(e)
	s.FrameLen, s.Mark = 0, entry.NoMark
	types.Free(st.a, e)
	e = db.move(k, e, p, &s)
	if e.OutOfLine() {
		e.SetRoot(st.a.Store(value))
	} else {
		copy(e.Inline(), value)
	}
	st.settled = entry.NoMark
	return e
}

// Compress compresses the string at the locked key k, whatever its idle time, if compression is on. The entry may move,
// so the caller must not use it afterwards. Training is left to the background.
func (db *DB) Compress(w *Worker, k Key) {
	if c := &db.s.compression; db.compressKey(w, k) && !c.trainingDue.Swap(true) {
		signal(c.wake)
	}
}

// compressKey compresses the string at the locked key k, if there is one and compression is on. It reports whether
// training is due.
func (db *DB) compressKey(w *Worker, k Key) (due bool) {
	c := &db.s.compression
	if !c.on {
		return false
	}
	e, p := db.find(k)
	if e.IsNil() || e.Type() != entry.String || e.Compressed() {
		return false
	}
	began := time.Now()
	if codec := c.codec.Load(); codec.wants(e) {
		due = db.compress(w, k, e, p, codec)
	}
	if c.eager {
		db.invert(w, k)
	}
	w.Stats.CompressionNs += int64(time.Since(began))
	return due
}

// compress stores the string e at p with the codec's dictionary if that takes less memory, and marks it either way. It
// reports whether training is due.
func (db *DB) compress(w *Worker, k Key, e entry.Entry, p table.Probe, c *codec) (trainingDue bool) {
	a := db.arena(k)
	value := db.plainValue(w, k, e)
	start := len(w.compression.frame)
	buf, shrinks := c.dictionary.Compress(w.compression.frame, value)
	w.compression.frame = buf
	frame := buf[start:]
	if e.Mark() == entry.NoMark { // samples of old values would lead back to old dictionaries
		stored := len(value)
		if shrinks {
			stored = len(frame)
		}
		trainingDue = c.trainer.Observe(value, stored)
	}
	e.SetMark(c.mark)
	s := entry.ShapeOf(e)
	s.FrameLen = len(frame)
	growth := arena.RoundUp(s.Size()) - a.Size(p.Ref()) - types.MemoryUsage(a, e, 1)
	// An older dictionary may suit the string better, but will not be there after a restart.
	mustMove := c.representative && e.Compressed() && !db.s.compression.eager
	switch {
	case shrinks && (growth <= 0 || (mustMove && db.s.compression.spend(growth))):
		db.storeFrame(w, k, e, p, c.dictionary, frame)
	case !shrinks && mustMove && a.CanAlloc(len(k.Name)+len(value)) && db.s.compression.spend(len(value)):
		db.expand(w, k, e, p).SetMark(c.mark)
	}
	return trainingDue
}

// plainValue returns the string e without counting a read. The result may be in w's frame buffer, whose rest is free.
func (db *DB) plainValue(w *Worker, k Key, e entry.Entry) []byte {
	c := &w.compression
	c.frame = c.frame[:0]
	if !e.Compressed() {
		return db.String(w, k, e, nil)
	}
	c.frame = types.Decompress(c.frame, db.arena(k), e)
	return c.frame
}

// invert gives the string at k the compressed form even if it cannot be compressed; see value-compression-eager.
func (db *DB) invert(w *Worker, k Key) {
	e, p := db.find(k)
	if e.Encoding() == entry.Int || e.Compressed() {
		return
	}
	if n := e.StringLen(); n > 0 && n <= entry.MaxFrameLen {
		w.compression.frame = types.AppendInverted(w.compression.frame[:0], db.String(w, k, e, nil))
		db.storeFrame(w, k, e, p, nil, w.compression.frame)
	}
}

// storeFrame replaces the string e at p with its frame, unless the stripe is full or a snapshot is reading the string.
func (db *DB) storeFrame(w *Worker, k Key, e entry.Entry, p table.Probe, d *compress.Dictionary, frame []byte) {
	a := db.arena(k)
	s := entry.ShapeOf(e)
	s.FrameLen = len(frame)
	if !a.CanAllocFromReserve(s.Size()) || (e.OutOfLine() && types.IsFrozen(a, e)) {
		return
	}
	e.SetFrozen(false)
	types.Free(a, e)
	types.SetFrame(a, db.move(k, e, p, &s), d, frame)
	w.Stats.Compressions++
}
