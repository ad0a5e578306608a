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
	"vermilion/internal/storage/table"
	"vermilion/internal/types"
)

// Saver writes keys into an RDB stream. It implements all of keyspace.SnapshotSink but Pace.
//
//	loop about to change a key ── Key ──> piece of shard 0 ──┐
//	loop ...                   ── Key ──> piece of shard 1 ──┼──> Drain: compress, checksum ──> file, socket
//	walker  ───────────────────── Key ──> piece of shard 2 ──┤
//	        ─── Big, Element ... BigDone ────────────────────┘
//
// Under a shard's lock, where others wait, a key is only copied. The walker does the rest, outside all locks. In the
// stream a value is one piece, so all others wait while a large one is being written.
type Saver struct {
	valueWriter // of the elements of a large value; the walker's

	space   *keyspace.Space
	policy  config.EvictionPolicy // as of the start
	total   int64                 // keys at the start
	shards  []shardSaver
	blessed keyspace.BlessedKeys // at the start
	pieces
	bigs    atomic.Int64     // large values written
	links   iter.Seq[[]byte] // of search indexes; nil: there are none
	version int              // of the format; 0: the oldest that holds the data
	needs   atomic.Int64     // which that is as yet, if version is 0
	refused atomic.Pointer[VersionError]

	// The walker's.
	main *rdb.Writer
	db   int // that main has selected
	out  output
	big  bool   // a large value is being written
	text []byte // of it, if it is flat
	flat entry.Type
}

// shardSaver writes the keys of one shard.
type shardSaver struct {
	w *rdb.Writer // of drafts
	progress
}

// VersionError is why a stream ends with an error: its version of the format can't hold all of a value, and nothing is
// left out.
type VersionError struct {
	Key     string
	Type    entry.Type
	Version int // of the stream
	Needs   int // the oldest version that can hold the value
}

func (e *VersionError) Error() string {
	return fmt.Sprintf("the %s '%s' needs version %d of the RDB format, and this is version %d (rdb-version)",
		e.Type, e.Key, e.Needs, e.Version)
}

// wayOf is how a value is written into the stream. It says false if it can't be, which is an error of the stream.
func (s *Saver) wayOf(key []byte, t entry.Type, enc entry.Encoding, extras types.Features) (way, bool) {
	if s.version == 0 {
		y, needs := oldestWay(t, enc, extras, wholeFrom(t, extras))
		s.need(needs)
		return y, true
	}
	y, ok := wayOf(t, enc, extras, s.version)
	if !ok {
		_, needs := oldestWay(t, enc, extras, rdb.VersionMin)
		s.refused.CompareAndSwap(nil, &VersionError{string(key), t, s.version, needs})
	}
	return y, ok
}

// need notes that something in the stream is of a version of the format.
func (s *Saver) need(version int) {
	for {
		had := s.needs.Load()
		if had >= int64(version) || s.needs.CompareAndSwap(had, int64(version)) {
			return
		}
	}
}

// SetVersion has the file into which the whole stream was written tell the version of the format, if that was not known
// at the start.
func (s *Saver) SetVersion(f rdb.WrittenFile) error {
	if s.version != 0 {
		return nil
	}
	return rdb.SetVersion(f, int(s.needs.Load()))
}

// Options are those of a file in a version of the format, as the configuration wants it.
func Options(cfg *config.Config, version int) rdb.WriteOptions {
	return rdb.WriteOptions{Version: version, Compress: cfg.Rdbcompression, NoChecksum: !cfg.Rdbchecksum}
}

// NewSaver begins a stream with its header and the sizes of all databases; the gate must be closed by w.
func NewSaver(
	space *keyspace.Space, w *keyspace.Worker, cfg *config.Config, info rdb.Info, o rdb.WriteOptions,
) *Saver {
	s := &Saver{
		policy: cfg.MaxmemoryPolicy, space: space, shards: make([]shardSaver, space.Shards()),
		db: -1, version: o.Version, links: info.Links,
	}
	s.need(rdb.VersionMin)
	if o.Version == 0 || o.Version == rdb.Version { // servers that read an older one would refuse the file
		s.blessed = space.BlessedKeys()
	}
	for i := range s.shards {
		s.shards[i].w = rdb.NewDrafter(o)
		s.shards[i].first = -1
	}
	s.main = rdb.NewWriter(&s.out, o)
	s.valueWriter.w = s.main
	s.main.Header(info)
	for i := range space.Databases() {
		db := space.DB(i)
		if keys := db.Len(w); keys != 0 {
			s.main.SelectDB(i, uint64(keys), uint64(db.Volatile(w)))
			s.db = i
			s.total += int64(keys)
		}
	}
	return s
}

// Total is the number of keys at the start.
func (s *Saver) Total() int64 { return s.total }

// Written is the number of keys in the stream so far. Any goroutine may call it.
func (s *Saver) Written() int64 {
	n := s.bigs.Load()
	for i := range s.shards {
		n += s.shards[i].keys.Load()
	}
	return n
}

// Key writes a key with its value, which must not change meanwhile.
func (s *Saver) Key(w *keyspace.Worker, db int, a *arena.Arena, e entry.Entry) {
	defer crash.GuardKey(e.Key())
	key := s.space.Key(e.Key())
	y, ok := s.wayOf(key.Name, e.Type(), e.Encoding(), types.FeaturesOf(a, e))
	if !ok {
		return
	}
	to := &s.shards[s.space.ShardOf(key)]
	if to.add(db) {
		to.w.ReselectDB(db)
	}
	k := rdb.NewKey(key.Name, y.as)
	if ms, ok := e.Expiry(); ok {
		k.Expire = ms
	}
	switch {
	case s.policy&config.EvictLFU != 0:
		k.Freq = w.Frequency(e)
	case s.policy&config.EvictLRU != 0:
		k.Idle = w.IdleSeconds(e)
	}
	k.Spared = s.isBlessed(db, key.Name)
	to.w.Key(k)
	y.writeValue(to.w, a, e)
	if to.w.Size() >= pieceSize {
		s.pieces.pass(to.finish(to.w.TakeDraft(s.pieces.used())))
	}
}

// isBlessed says whether a key must not be evicted.
func (s *Saver) isBlessed(db int, key []byte) bool {
	if !s.blessed.Has(db, key) {
		return false
	}
	s.need(rdb.Version)
	return true
}

func (s *Saver) selectDB(db int) {
	if s.db != db {
		s.db = db
		s.main.ReselectDB(db)
	}
}

// Big begins a large value.
func (s *Saver) Big(db int, f *types.Frozen) {
	s.big = true
	s.selectDB(db)
	y, _ := s.wayOf(f.Key(), f.Type(), f.Encoding(), f.Features())
	s.as = y.as
	k := rdb.NewKey(f.Key(), y.as)
	if ms, ok := f.Expiry(); ok {
		k.Expire = ms
	}
	switch { // outside the gate, where lfu-decay-time can't be read
	case s.policy&config.EvictLFU != 0:
		k.Freq = keyspace.Counter(f.Clock())
	case s.policy&config.EvictLRU != 0:
		k.Idle = keyspace.IdleSeconds(s.space.Now().UnixMilli(), f.Clock())
	}
	k.Spared = s.isBlessed(db, f.Key())
	s.main.Key(k)
	s.first, _ = f.NextExpiry()
	if y.tellsFirst() {
		s.main.TimeMs(s.first)
	}
	s.flat = f.Type()
	if types.IsFlat(s.flat) {
		s.text = make([]byte, 0, f.Len())
	} else if y.as == rdb.TypeModule2 {
		s.main.BeginModule(f.Type().String(), types.ObjectVersion(f.Type()))
	} else {
		s.main.Len(uint64(f.NumItems()))
	}
}

// Text takes a part of a large string or object.
func (s *Saver) Text(chunk []byte) { s.text = append(s.text, chunk...) }

// BigDone ends a large value.
func (s *Saver) BigDone() {
	if s.text != nil {
		types.VisitFlat(s.flat, s.text, s.valueWriter)
		s.text = nil
	} else if s.as == rdb.TypeModule2 {
		s.main.EndModule()
	}
	s.big = false
	s.bigs.Add(1)
}

// All writes every key and ends the stream. It calls pace between some keys. The gate must be closed by w.
func (s *Saver) All(w *keyspace.Worker, write func([]byte) error, pace func()) error {
	return all(s, s.space, w, write, pace)
}

// stream is a Saver or a Script.
type stream interface {
	Key(w *keyspace.Worker, db int, a *arena.Arena, e entry.Entry)
	Drain(write func([]byte) error) error
	End(write func([]byte) error) error
}

// drainEvery is how many buckets of keys are read before what has come of them is written: some pieces, so that the
// goroutines seldom wait for each other.
const drainEvery = 512

// all is All for any stream: one goroutine reads the keys, another one compresses and writes.
func all(to stream, space *keyspace.Space, w *keyspace.Worker, write func([]byte) error, pace func()) error {
	more, done := make(chan struct{}, 1), make(chan error, 1)
	go func() {
		defer crash.Guard()
		for range more {
			if err := to.Drain(write); err != nil {
				done <- err
				return
			}
		}
		done <- nil
	}()
	buckets := 0
	err := eachKey(space, w, to, func() error {
		pace()
		buckets++
		if buckets%drainEvery != 0 {
			return nil
		}
		select {
		case more <- struct{}{}:
			return nil
		case err := <-done:
			return err
		}
	})
	if err != nil {
		return err
	}
	close(more)
	if err := <-done; err != nil {
		return err
	}
	return to.End(write)
}

// eachKey passes all keys to a stream while the gate is closed by w, and calls between now and then.
func eachKey(space *keyspace.Space, w *keyspace.Worker, to stream, between func() error) (err error) {
	var refs []arena.Ref
	for i := range space.Databases() {
		space.DB(i).Tables(func(keys, _ *table.Table, a *arena.Arena) {
			for b := 0; b < keys.Buckets() && err == nil; b++ {
				refs = keys.Bucket(a, b, refs[:0])
				for _, r := range refs {
					to.Key(w, i, a, entry.At(a, r))
				}
				err = between()
			}
		})
	}
	return err
}

// End is Drain for the end of the stream, when Key is not called any more.
func (s *Saver) End(write func([]byte) error) error {
	for i := range s.shards {
		if to := &s.shards[i]; to.w.Size() != 0 {
			s.pieces.pass(to.finish(to.w.TakeDraft(rdb.Draft{})))
		}
	}
	if err := s.Drain(write); err != nil {
		return err
	}
	s.out.write = write
	defer s.out.end()
	if s.links != nil {
		for part := range s.links {
			s.main.Links(part)
			if s.main.Err() != nil {
				break
			}
		}
	}
	return s.main.End()
}

func (s *Saver) complete(p piece) {
	s.selectDB(p.first)
	s.main.Complete(p.Draft)
	s.db = p.last
}

// Drain passes what was written since the last time to write. Only the walker may call it, outside all locks.
func (s *Saver) Drain(write func([]byte) error) error {
	if err := s.refused.Load(); err != nil {
		return err
	}
	if err := s.out.begin(write); err != nil {
		return err
	}
	defer s.out.end()
	for !s.big {
		p, ok := s.pieces.next()
		if !ok {
			break
		}
		s.complete(p)
		s.pieces.recycle(p.Draft)
	}
	return s.main.Err()
}

// output is where the stream goes: to the disk between begin and end, otherwise, as a shard may be locked, into memory.
type output struct {
	kept  []byte
	write func([]byte) error // nil: not now
}

// Write implements io.Writer.
func (o *output) Write(b []byte) (int, error) {
	if o.write != nil {
		return len(b), o.write(b)
	}
	o.kept = append(o.kept, b...)
	return len(b), nil
}

// begin passes what was kept to write, and from now on everything.
func (o *output) begin(write func([]byte) error) error {
	if len(o.kept) != 0 {
		if err := write(o.kept); err != nil {
			return err
		}
		o.kept = o.kept[:0]
		if cap(o.kept) > outputKeep {
			o.kept = nil // after a large string
		}
	}
	o.write = write
	return nil
}

func (o *output) end() { o.write = nil }

const outputKeep = 256 << 10

// Bytes is about how many bytes an entry in an arena takes.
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
