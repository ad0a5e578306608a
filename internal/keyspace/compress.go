package keyspace

import (
	"cmp"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/compress"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
	"vermilion/internal/types"
)

// This file converts single values to and from their compressed form. Neither is a change: the entry of a string moves
// as it does in compaction, and keeps its access clock, expiry and snapshot bit. Other entries stay where they are.

const (
	// A compressed value is hot once it has been read hotReads times in one period of 2^heatShift ms (16 s).
	hotReads  = 8
	heatShift = 14

	plainChunk = 2 * compress.MaxLen // the size of the buffers for decompressed strings

	// maxExpandedBytes is how much the writes of a transaction or script may leave expanded while memory is short.
	maxExpandedBytes = 1 << 20
	// maxNodesAtOnce limits the nodes that are compressed after one command. The rest is left to the background pass.
	maxNodesAtOnce = 1024

	maxConversions         = 1 << 16 // per command; the rest is left to later reads or to the background pass
	maxRetainedConversions = 256

	recentEvictionMs  = 1000
	maxEvictionCredit = 2 * compress.MaxLen
)

// workerCompression is a worker's state for compressed values.
type workerCompression struct {
	pending     bool   // Unlock must call finishCompression
	plain       []byte // the latest chunk of the strings that have been decompressed since Unlock
	flat, frame []byte // scratch
	expanded    int    // the bytes that writes have expanded since Unlock
	conversions []conversion
	waiting     int    // the number of conversions at the start that wait for Unlock
	names       []byte // backing store of the key names in conversions
	evictedAt   int64  // when the worker last evicted a key, in Unix ms
	credit      int    // bytes that those evictions allow it to spend on hot values; see countEviction
	sweeper     sweeper
}

// A conversion waits for the end of the command, because that may hold on to entries until then.
type conversion struct {
	db    *DB
	key   Key
	kind  conversionKind
	nodes int // of a list or stream: how many to compress
}

type conversionKind uint8

const (
	_             conversionKind = iota // compress as the settings say
	compressAgain                       // even if compression has been turned off
	expandValue
	// expandTable waits for Unlock. It changes the order of the fields, in which HKEYS and HVALS of one transaction
	// must agree.
	expandTable
)

// decompress returns the value of e, a compressed string in a. It is valid until Unlock, however many calls follow: a
// full chunk is left to the garbage collector.
func (w *Worker) decompress(a *arena.Arena, e entry.Entry) []byte {
	c := &w.compression
	if cap(c.plain)-len(c.plain) < e.StringLen()+compress.DecoderSlack {
		c.plain = make([]byte, 0, plainChunk)
	}
	value := types.Decompress(c.plain[len(c.plain):], a, e)
	c.plain = c.plain[:len(c.plain)+len(value)]
	c.pending = true
	return value[:len(value):len(value)]
}

// countRead records a read of the compressed value e. It has a hot value expanded, and reports whether a string is
// hot. The access clock would not do: it does not count reads under the LRU policies, and ignores them under LRM.
func (db *DB) countRead(w *Worker, k Key, e entry.Entry) (isHot bool) {
	if w.NoTouch || db.s.compression.eager {
		return false
	}
	payload := e.Payload(db.arena(k))
	period := uint8(w.Now>>heatShift) * hotReads
	switch reads := payload.Heat() - period; {
	case reads >= hotReads: // they are from another period
		payload.SetHeat(period + 1)
	case reads < hotReads-1:
		payload.SetHeat(period + reads + 1)
	case e.Encoding() != e.PlainEncoding():
		payload.SetHeat(period)
		w.afterCommand(conversion{db: db, key: k, kind: expandTable})
	default:
		w.afterCommand(conversion{db: db, key: k, kind: expandValue})
		return true
	}
	return false
}

// afterCommand queues the conversion of a locked key.
func (w *Worker) afterCommand(job conversion) {
	c := &w.compression
	if len(c.conversions) == maxConversions {
		return
	}
	from := len(c.names)
	c.names = append(c.names, job.key.Name...)
	job.key.Name = c.names[from:]
	c.conversions = append(c.conversions, job)
	c.pending = true
}

// noteWritten queues the compression that does not wait for the background pass.
func (db *DB) noteWritten(w *Worker, k Key) {
	const typicalNode = 8 << 10
	added := types.TakeAddedNodes(db.arena(k))
	if db.s.compression.eager {
		w.afterCommand(conversion{db: db, key: k, nodes: maxNodesAtOnce})
	} else if added != 0 && (db.s.cfg.ListCompressDepth > 0 || w.expandsTooMuch(added*typicalNode)) {
		w.afterCommand(conversion{db: db, key: k, nodes: min(added+1, maxNodesAtOnce)})
	}
}

// expandsTooMuch counts plain bytes that a write has caused, and reports whether they cannot wait for the sweep, which
// does not run within a transaction or script.
func (w *Worker) expandsTooMuch(bytes int) bool {
	c := &w.compression
	c.expanded += bytes
	c.pending = true
	return c.expanded > maxExpandedBytes && int64(c.expanded) > w.s.compression.spare.Load()
}

// EndCommand may be called between the commands of a transaction or script. Entries may move, as after Unlock.
func (w *Worker) EndCommand() {
	c := &w.compression
	for _, job := range c.conversions[c.waiting:] {
		if job.kind != expandTable {
			w.convert(job)
		} else if c.waiting < maxRetainedConversions {
			job.key = job.key.Clone()
			c.conversions[c.waiting] = job
			c.waiting++
		}
	}
	c.conversions, c.names = c.conversions[:c.waiting], c.names[:0]
}

func (w *Worker) convert(job conversion) {
	c := &w.s.compression
	switch {
	case !w.holds(job.db.stripeOf(job.key)): // the worker has opened the gate since
	case job.kind == expandValue, job.kind == expandTable:
		job.db.expandHot(w, job.key)
	case job.db.compressKey(w, job) && c.on:
		c.requestTraining()
	}
}

// finishCompression runs the conversions that are still waiting, and frees the decompressed strings.
func (w *Worker) finishCompression() {
	c := &w.compression
	for _, job := range c.conversions {
		w.convert(job)
	}
	c.waiting = 0
	c.conversions, c.names = c.conversions[:0], c.names[:0]
	if cap(c.conversions) > maxRetainedConversions || cap(c.names) > maxRetainedUnitBytes {
		c.conversions, c.names = nil, nil
	}
	if !w.closed { // otherwise the caller can still access all keys
		c.plain = c.plain[:0]
	}
	c.pending, c.expanded = false, 0
}

// expandHot stores a hot value uncompressed if there is memory to spare. Reads never make a server start evicting, but
// a cache that is evicting anyway gives up cold keys for hot ones, provided that it could evict those too.
func (db *DB) expandHot(w *Worker, k Key) {
	e, p := db.find(k)
	a := db.arena(k)
	if e.IsNil() || !e.Compressed() || !a.CanAlloc(len(k.Name)+types.PlainLen(a, e)) {
		return
	}
	c := &db.s.compression
	growth := types.CompressedSaving(a, e)
	if e.Encoding() != e.PlainEncoding() {
		growth += elementOverhead * types.NumItems(a, e)
	}
	evicting := c.on && w.Now-w.compression.evictedAt < recentEvictionMs
	if evicting && growth <= w.compression.credit && db.evictable(k, e, db.s.cfg.MaxmemoryPolicy) {
		w.compression.credit -= growth
	} else if !c.spend(growth) {
		return
	}
	db.expand(w, k, e, p)
}

// countEviction lets w spend half of the memory of the victim e, at p, on hot values. Expanding them causes further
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
	c.sweeper.growth += int64(freed) // it was allocated for other values
}

// expandForWrite is like expand, for a value that is about to change. It also removes the mark of a plain collection.
func (db *DB) expandForWrite(w *Worker, k Key, e entry.Entry) entry.Entry {
	if c := &db.s.compression; e.Compressed() {
		bytes := types.PlainLen(db.arena(k), e)
		if w.expandsTooMuch(bytes) || (!c.on && !c.spend(bytes)) { // without compression, no sweep would follow
			w.afterCommand(conversion{db: db, key: k, kind: compressAgain})
		}
	}
	_, p := db.find(k)
	return db.expand(w, k, e, p)
}

// expandForExpiry must precede the removal of expired elements. No client asks for that, so the value does not stay
// expanded.
func (db *DB) expandForExpiry(w *Worker, k Key, e entry.Entry) {
	if e.CompressedRoot() {
		types.Expand(db.arena(k), e)
		w.afterCommand(conversion{db: db, key: k, kind: compressAgain})
	}
}

// expand replaces the compressed entry e at p with an uncompressed one, which it returns.
func (db *DB) expand(w *Worker, k Key, e entry.Entry, p table.Probe) entry.Entry {
	st := db.stripeOf(k)
	st.settled = entry.NoMark
	if e.Type() != entry.String {
		types.Expand(st.a, e)
		return e
	}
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
	return e
}

// Compress has the value at the locked key k compressed after the command, whatever its idle time, if compression is
// on.
func (db *DB) Compress(w *Worker, k Key) {
	if db.s.compression.on {
		w.afterCommand(conversion{db: db, key: k})
	}
}

// CompressLoaded compresses the value that a loader has just stored at k, whatever its idle time, if compression is on.
// The nodes of lists and streams are left to the loader; see NodePolicy. The entry may move, so the caller must not use
// it afterwards. k's stripe must be locked. A call now and then takes the time to train a dictionary.
func (db *DB) CompressLoaded(w *Worker, k Key) {
	if db.s.compression.on && db.compressKey(w, conversion{key: k}) {
		w.train(nil) // resample cannot run under a stripe lock, so the background trains again
		db.s.compression.trainingDue.Store(true)
	}
}

// NodePolicy returns which nodes of a value of the type t are compressed.
func NodePolicy(cfg *config.Config, t entry.Type) (policy types.NodePolicy) {
	if cfg.ValueCompression || cfg.ValueCompressionEager {
		policy = types.NodePolicy{Depth: 1, Force: cfg.ValueCompressionEager}
	}
	if t == entry.List {
		policy.Depth = max(policy.Depth, cfg.ListCompressDepth)
	}
	return policy
}

func hasNodes(e entry.Entry) bool { return e.Encoding() == entry.QuickList || e.Type() == entry.Stream }

// compressKey compresses the value at a locked key, or some of its nodes, as far as the settings say so. It reports
// whether training is due.
func (db *DB) compressKey(w *Worker, job conversion) (due bool) {
	c, k := &db.s.compression, job.key
	e, p := db.find(k)
	if e.IsNil() || e.Compressed() {
		return false
	}
	began := time.Now()
	if hasNodes(e) {
		types.CompressNodes(db.arena(k), e, NodePolicy(db.s.cfg, e.Type()), job.nodes)
	} else if codec := c.codec.Load(); (c.on || job.kind == compressAgain) && codec.wants(e) {
		_, due = db.compress(w, k, e, p, codec)
	}
	if c.eager {
		db.invert(w, k)
	}
	w.Stats.CompressionNs += int64(time.Since(began))
	return due
}

// compress stores the value e at p with the codec's dictionary if that takes less memory, and marks it either way. It
// returns the bytes that it has read, and whether training is due.
func (db *DB) compress(w *Worker, k Key, e entry.Entry, p table.Probe, c *codec) (tried int, trainingDue bool) {
	a := db.arena(k)
	if db.isReadInSteps(k, e) {
		db.stripeOf(k).settled = entry.NoMark
		return 0, false
	}
	value := types.Flatten(&w.compression.flat, a, e)
	frame, shrinks := c.dictionary.Compress(w.compression.frame[:0], value)
	w.compression.frame = frame
	if e.Mark() == entry.NoMark { // samples of old values would lead back to old dictionaries
		trainingDue = c.trainer.Observe(value, cmp.Or(len(frame), len(value)))
	}
	e.SetMark(c.mark)
	// An older dictionary may suit the value better, but will not be there after a restart. The sample has shown that
	// the dataset as a whole shrinks.
	mustMove := c.representative && e.Compressed() && !db.s.compression.eager
	switch {
	case shrinks && (mustMove || !growsWithFrame(a, e, p, len(frame))):
		db.storeFrame(k, e, p, c.dictionary, frame)
	case !shrinks && mustMove && a.CanAlloc(len(k.Name)+len(value)):
		db.expand(w, k, e, p).SetMark(c.mark)
	}
	return min(cmp.Or(len(value), compressStep), compress.MaxLen), trainingDue
}

// isReadInSteps reports whether a snapshot or a Copier is reading the value e at k. They are told of changes, but
// compression is none, so it must leave the value's blocks alone.
func (db *DB) isReadInSteps(k Key, e entry.Entry) bool {
	return types.IsFrozen(db.arena(k), e) || db.s.copier.reads(db, k)
}

// growsWithFrame reports whether the entry e at p would take more memory with a frame of the given length.
func growsWithFrame(a *arena.Arena, e entry.Entry, p table.Probe, frameLen int) bool {
	if e.Type() != entry.String {
		return e.Compressed() && arena.RoundUp(entry.PayloadSize(frameLen)) > a.Size(e.Root())
	}
	s := entry.ShapeOf(e)
	s.FrameLen = frameLen
	return arena.RoundUp(s.Size()) > a.Size(p.Ref())+types.MemoryUsage(a, e, 1)
}

// invert gives the value at k the compressed form even if it cannot be compressed; see value-compression-eager.
func (db *DB) invert(w *Worker, k Key) {
	e, p := db.find(k)
	a, c := db.arena(k), &w.compression
	isText := e.Type() == entry.String && e.Encoding() != entry.Int
	if !(isText || e.IsMarkedCollection()) || e.Compressed() || db.isReadInSteps(k, e) {
		return
	}
	if value := types.Flatten(&c.flat, a, e); len(value) > 0 && len(value) <= entry.MaxFrameLen {
		c.frame = types.AppendInverted(c.frame[:0], value)
		db.storeFrame(k, e, p, nil, c.frame)
	}
}

// storeFrame replaces the value e at p with its frame, unless the stripe is full. It must not be frozen.
func (db *DB) storeFrame(k Key, e entry.Entry, p table.Probe, d *compress.Dictionary, frame []byte) {
	a := db.arena(k)
	if !a.CanAllocFromReserve(len(k.Name) + len(frame)) {
		return
	}
	s := entry.ShapeOf(e)
	s.FrameLen = len(frame)
	types.Free(a, e)
	if e.Type() == entry.String {
		e = db.move(k, e, p, &s)
	} else {
		e.AllocCompressedRoot(a, len(frame))
	}
	types.SetFrame(a, e, d, frame)
}

// CompressedSaving returns by how many bytes the strings, hashes and JSON documents at the locked keys would grow if
// they were not compressed.
func (db *DB) CompressedSaving(keys []Key) (bytes int) {
	if !db.s.compression.active.Load() {
		return 0
	}
	for _, k := range keys {
		if e := db.Peek(k); !e.IsNil() && e.Compressed() {
			bytes += types.CompressedSaving(db.arena(k), e)
		}
	}
	return bytes
}
