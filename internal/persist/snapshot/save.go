package snapshot

import (
	"fmt"
	"iter"
	"sync/atomic"

	"vermilion/internal/base/crash"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// Saver encodes a snapshot as an RDB stream. It implements keyspace.SnapshotSink, except for the methods that do I/O.
//
// A goroutine called the walker traverses the keyspace and passes each key to the Saver. If an event loop is about to
// modify a key that has not been saved yet, it passes that key to the Saver first. Keys are collected in one buffer per
// stripe, called a chunk. Large values bypass the chunks and arrive in several parts:
//
//	event loop about to modify a key ── Key ──> chunk of stripe 0 ──┐
//	another event loop ──────────────── Key ──> chunk of stripe 1 ──┼──> Drain: compress, checksum ──> output
//	walker ──────────────────────────── Key ──> chunk of stripe 2 ──┤
//	walker ─────────── BeginLarge, Element ... EndLarge ────────────┘
//
// The only work done under a stripe's lock is copying a key and its value into a chunk. The walker compresses and
// writes the chunks without holding any lock. A value must be contiguous in the stream, so chunks stay queued while a
// large value is being written. The walker writes long strings without a lock or a copy; see WriteDirect.
//
// Further goroutines can help the walker: they call Key as an event loop does, and compress queued chunks; see
// NewCompressor.
type Saver struct {
	valueWriter // encodes the elements of the current large value; used only by the walker

	space *keyspace.Space
	// the eviction policy at the start of the snapshot; selects whether LRU or LFU data is saved
	policy  config.EvictionPolicy
	total   int64 // number of keys at the start
	stripes []stripeSaver
	blessed keyspace.BlessedKeys // keys exempt from eviction (BLESS), as of the start
	chunkQueue
	largeValues     atomic.Int64     // number of large values written
	searchIndexData iter.Seq[[]byte] // posting lists and HNSW graphs of the search indexes, or nil
	version         int              // format version; 0 selects the oldest one that can represent the data
	requiredVersion atomic.Int64     // the oldest version that can represent the data so far; used if version is 0
	versionErr      atomic.Pointer[VersionError]

	// Used only by the walker.
	main         *rdb.Writer
	db           int // the database selected in main
	out          output
	inLargeValue bool // a large value is being written
}

// stripeSaver encodes the keys of one stripe.
type stripeSaver struct {
	// leaves strings uncompressed, so that they can be compressed without the stripe's lock; see rdb.Fragment
	w *rdb.Writer
	chunkState
}

// VersionError reports that the requested format version cannot represent a value. Saving fails instead of dropping
// data.
type VersionError struct {
	Key        string
	Type       entry.Type
	Version    int // the requested version
	MinVersion int // the oldest version that can represent the value
}

func (e *VersionError) Error() string {
	return fmt.Sprintf("the %s '%s' needs version %d of the RDB format, but version %d is being written (rdb-version)",
		e.Type, e.Key, e.MinVersion, e.Version)
}

// chooseEncoding returns the RDB encoding for a value. If there is none, it returns false and records a VersionError
// for Drain to return.
func (s *Saver) chooseEncoding(
	key []byte, t entry.Type, enc entry.Encoding, features types.Features,
) (rdbEncoding, bool) {
	if s.version == 0 {
		re, needs := losslessEncoding(t, enc, features)
		s.requireVersion(needs)
		return re, true
	}
	re, ok := chooseEncoding(t, enc, features, s.version)
	if !ok {
		_, needs := oldestEncoding(t, enc, features, rdb.VersionMin)
		s.versionErr.CompareAndSwap(nil, &VersionError{string(key), t, s.version, needs})
	}
	return re, ok
}

// requireVersion records that the stream needs at least the given format version.
func (s *Saver) requireVersion(version int) {
	for {
		current := s.requiredVersion.Load()
		if current >= int64(version) || s.requiredVersion.CompareAndSwap(current, int64(version)) {
			return
		}
	}
}

// SetVersion stores the final format version in f, which holds the complete stream. It does nothing if the version was
// fixed at the start.
func (s *Saver) SetVersion(f rdb.WrittenFile) error {
	if s.version != 0 {
		return nil
	}
	return rdb.SetVersion(f, int(s.requiredVersion.Load()))
}

// Options returns the configured options for writing a file in the given format version.
func Options(cfg *config.Config, version int) rdb.WriteOptions {
	return rdb.WriteOptions{Version: version, Compress: cfg.Rdbcompression, NoChecksum: !cfg.Rdbchecksum}
}

// NewSaver returns a Saver that has already encoded the RDB header and the size of each database. w must hold the gate
// exclusively.
func NewSaver(
	space *keyspace.Space, w *keyspace.Worker, cfg *config.Config, info rdb.Info, o rdb.WriteOptions,
) *Saver {
	o.SkipIncompressible = true
	s := &Saver{
		policy: cfg.EvictionPolicy(), space: space, stripes: make([]stripeSaver, space.Stripes()),
		db: -1, version: o.Version, searchIndexData: info.IndexData,
	}
	s.requireVersion(rdb.VersionMin)
	// Older RDB versions lack the opcode that marks a key as exempt from eviction, so the exemptions are not saved when
	// such a version is requested.
	if o.Version == 0 || o.Version == rdb.Version {
		s.blessed = space.BlessedKeys()
	}
	for i := range s.stripes {
		s.stripes[i].w = rdb.NewFragmentWriter(o)
		s.stripes[i].firstDB = -1
	}
	s.main = rdb.NewWriter(&s.out, o)
	s.valueWriter.w = s.main
	s.main.Header(info)
	for i := range space.Databases() {
		db := space.DB(i)
		if keys := db.Len(); keys != 0 {
			s.main.SelectDB(i, uint64(keys), uint64(db.Volatile(w)))
			s.db = i
			s.total += int64(keys)
		}
	}
	return s
}

// Total returns the number of keys at the start of the snapshot.
func (s *Saver) Total() int64 { return s.total }

// Written returns the number of keys encoded so far. Any goroutine may call it.
func (s *Saver) Written() int64 {
	n := s.largeValues.Load()
	for i := range s.stripes {
		n += s.stripes[i].numKeys.Load()
	}
	return n
}

// Key encodes a key and its value, which must not change during the call.
func (s *Saver) Key(w *keyspace.Worker, db int, a *arena.Arena, e entry.Entry) {
	defer crash.GuardKey(e.Key())
	key := s.space.Key(e.Key())
	re, ok := s.chooseEncoding(key.Name, e.Type(), e.PlainEncoding(), types.FeaturesOf(a, e))
	if !ok {
		return
	}
	to := &s.stripes[s.space.StripeOf(key)]
	if to.add(db) {
		to.w.ReselectDB(db)
	}
	to.w.Key(s.keyHeader(w, db, e, re.rdbType))
	re.writeValue(to.w, a, e)
	if to.w.Size() >= chunkSize {
		s.chunkQueue.push(to.finish(to.w.TakeFragment(s.chunkQueue.spareFragment())))
	}
}

func (s *Saver) directKey(w *keyspace.Worker, db int, a *arena.Arena, e entry.Entry) {
	defer crash.GuardKey(e.Key())
	re, ok := s.chooseEncoding(e.Key(), e.Type(), e.PlainEncoding(), types.FeaturesOf(a, e))
	if !ok {
		return
	}
	s.selectDB(db)
	s.main.Key(s.keyHeader(w, db, e, re.rdbType))
	if content := objectContent(a, e); content != nil {
		s.flatObject(e.Type(), content)
	} else {
		re.writeValue(s.main, a, e)
	}
	s.largeValues.Add(1)
}

// keyHeader returns the name and attributes that precede the value of e.
func (s *Saver) keyHeader(w *keyspace.Worker, db int, e entry.Entry, t rdb.Type) rdb.Key {
	k := rdb.NewKey(e.Key(), t)
	if ms, ok := e.Expiry(); ok {
		k.Expire = ms
	}
	switch {
	case s.policy&config.EvictLFU != 0:
		k.Freq = w.Frequency(e)
	case s.policy&config.EvictLRU != 0:
		k.Idle = w.IdleSeconds(e)
	}
	k.NoEvict = s.isBlessed(db, k.Name)
	return k
}

// isBlessed reports whether a key is exempt from eviction (BLESS). Only the newest format version can store the
// exemption, so for an exempt key isBlessed also records that the stream needs that version.
func (s *Saver) isBlessed(db int, key []byte) bool {
	if !s.blessed.Has(db, key) {
		return false
	}
	s.requireVersion(rdb.Version)
	return true
}

func (s *Saver) selectDB(db int) {
	if s.db != db {
		s.db = db
		s.main.ReselectDB(db)
	}
}

// BeginLarge starts a large value, whose content arrives through the types.LongVisitor methods.
func (s *Saver) BeginLarge(db int, f *types.Frozen) {
	s.inLargeValue = true
	s.selectDB(db)
	re, _ := s.chooseEncoding(f.Key(), f.Type(), f.Encoding(), f.Features())
	s.rdbType = re.rdbType
	k := rdb.NewKey(f.Key(), re.rdbType)
	if ms, ok := f.Expiry(); ok {
		k.Expire = ms
	}
	// decaying the LFU counter needs lfu-decay-time, which may be read only under the gate; the gate is not held here,
	// so the counter is saved without decay
	switch {
	case s.policy&config.EvictLFU != 0:
		k.Freq = keyspace.LFUCounter(f.Clock())
	case s.policy&config.EvictLRU != 0:
		k.Idle = keyspace.IdleSeconds(s.space.Now().UnixMilli(), f.Clock())
	}
	k.NoEvict = s.isBlessed(db, f.Key())
	s.main.Key(k)
	s.minExpiry, _ = f.NextExpiry()
	if re.hasMinExpiry() {
		s.main.TimeMs(s.minExpiry)
	}
	switch {
	case types.IsFlat(f.Type()): // Flat writes the header, which depends on the content
	case re.rdbType == rdb.TypeModule2:
		s.main.BeginModule(f.Type().String(), types.ObjectVersion(f.Type()))
	default:
		s.main.Len(uint64(f.NumItems()))
	}
}

// EndLarge ends a large value.
func (s *Saver) EndLarge() {
	if s.rdbType == rdb.TypeModule2 {
		s.main.EndModule()
	}
	s.inLargeValue = false
	s.largeValues.Add(1)
}

// All writes all keys and ends the stream. It calls throttle after each hash bucket. w must hold the gate exclusively.
func (s *Saver) All(w *keyspace.Worker, write func([]byte) error, throttle func()) error {
	return writeAll(s, s.space, w, write, throttle)
}

// End writes all remaining data and the end of the stream. Key must not be called afterward.
func (s *Saver) End(write func([]byte) error) error {
	for i := range s.stripes {
		if to := &s.stripes[i]; to.w.Size() != 0 {
			s.chunkQueue.push(to.finish(to.w.TakeFragment(rdb.Fragment{})))
		}
	}
	if err := s.Drain(write); err != nil {
		return err
	}
	s.out.writeFn = write
	defer s.out.end()
	if s.searchIndexData != nil {
		for part := range s.searchIndexData {
			s.main.IndexData(part)
			if s.main.Err() != nil {
				break
			}
		}
	}
	return s.main.End()
}

// NewCompressor returns a function that compresses one queued chunk, so that Drain only has to write it, and reports
// whether there was such a chunk. Different compressors may run concurrently with each other and with the walker, but
// not with End. Only the walker may call NewCompressor.
func (s *Saver) NewCompressor() (compress func() bool) {
	w := rdb.NewWriter(nil, s.main.Options())
	return func() bool {
		c, ok := s.chunkQueue.popFrom(&s.chunkQueue.plain)
		if ok {
			c.Fragment = w.CompressFragment(c.Fragment)
			s.chunkQueue.push(c)
		}
		return ok
	}
}

func (s *Saver) writeChunk(p chunk) {
	s.selectDB(p.firstDB)
	s.main.WriteFragment(p.Fragment)
	s.db = p.lastDB
}

// Drain calls write with the data encoded since the previous Drain. Only the walker may call Drain, and it must hold no
// locks.
func (s *Saver) Drain(write func([]byte) error) error {
	if err := s.versionErr.Load(); err != nil {
		return err
	}
	if err := s.out.begin(write); err != nil {
		return err
	}
	defer s.out.end()
	for !s.inLargeValue {
		p, ok := s.chunkQueue.pop()
		if !ok {
			break
		}
		s.writeChunk(p)
		s.chunkQueue.recycle(p.Fragment)
	}
	return s.main.Err()
}

// output is the destination of the stream. Between calls to its begin and end methods, it passes data directly to
// writeFn. At other times it buffers the data in memory, because the caller may hold a stripe's lock and must not block
// on I/O.
type output struct {
	buf     []byte
	writeFn func([]byte) error // nil while buffering
}

// Write implements io.Writer.
func (o *output) Write(b []byte) (int, error) {
	if o.writeFn != nil {
		return len(b), o.writeFn(b)
	}
	o.buf = append(o.buf, b...)
	return len(b), nil
}

// begin calls writeFn with the buffered data, and then sends all later data directly to writeFn.
func (o *output) begin(writeFn func([]byte) error) error {
	if len(o.buf) != 0 {
		if err := writeFn(o.buf); err != nil {
			return err
		}
		o.buf = o.buf[:0]
		if cap(o.buf) > maxRetainedOutput {
			o.buf = nil // release the memory after a large string
		}
	}
	o.writeFn = writeFn
	return nil
}

func (o *output) end() { o.writeFn = nil }

const maxRetainedOutput = 256 << 10

// Bytes returns the approximate size of an entry's key and value, in bytes.
func Bytes(a *arena.Arena, e entry.Entry) int {
	switch {
	case e.Encoding() == entry.Int:
		return len(e.Key()) + 8
	case e.Type() == entry.String:
		return len(e.Key()) + e.StringLen()
	}
	weight, _ := types.ReadCost(a, e)
	return len(e.Key()) + weight
}
