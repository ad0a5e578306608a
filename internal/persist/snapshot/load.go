package snapshot

import (
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"

	"vermilion/internal/base/crash"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// LoadOptions say how a file is loaded.
type LoadOptions struct {
	Cfg *config.Config

	// Workers work on the keyspace: the first cuts the file, the others fill the shards. One alone does both; it may
	// have closed the gate. Several must be outside the gate, and no other worker may change data meanwhile.
	Workers []*keyspace.Worker
	// Guards are as many workers of the keyspace in use, if Workers are those of its twin, which has a gate of its own:
	// the configuration changes with the gate of the former closed.
	Guards []*keyspace.Worker

	// DropExpired leaves out keys whose time has come, as a master does; with Valkey's replies fields and members, too.
	DropExpired bool
	// Expired is told of each key that DropExpired leaves out, by several goroutines. It may be nil.
	Expired func(db int, name []byte)
	// Merge lets keys of the file replace those that are there. Otherwise one that is there is an error.
	Merge bool
	// SkipChecksum leaves the file's checksum unread, as rdbchecksum no does.
	SkipChecksum bool
	// Progress is told, now and then, how many bytes were read. It may be nil.
	Progress func(offset int64)
	// Aux receives each aux field. It may be nil.
	Aux func(name, value string)
	// ModuleAux reads the data of a module that is beside the keys. If it is nil, nobody does.
	ModuleAux func(m *rdb.Module)
	// Function receives the code of each library of functions; its error ends the load. If it is nil, a library does.
	Function func(code string) error
	// Command runs a command that stands among the keys, when those before it are there. If it is nil, a command ends
	// the load.
	Command func(db int, args [][]byte) error
	// Empty is told of each key without elements, which is left out, by several goroutines. It may be nil.
	Empty func(key string)
	// Invalid, if it is not nil, is told of each value that cannot be loaded or whose key is there already, by several
	// goroutines. It is left out and the load goes on. Each value is then held in memory whole, so that its end is
	// known.
	Invalid func(*KeyError)
}

// ErrDatabases is the reason for which a file is refused that has data of a database which the server has not.
var ErrDatabases = errors.New("FATAL: Data file was created with a Redis server configured to handle more than")

// ErrDuplicateKey is the reason for which a file is refused that has a key twice.
var ErrDuplicateKey = errors.New("RDB has duplicated key")

// Loaded is what came of loading a file.
type Loaded struct {
	Keys, Expired, Empty int64 // loaded, left out because expired, left out because without elements
	Size                 int64 // bytes of the file, as it lies there
}

// Load reads a file into the keyspace. After an error what was loaded so far is there. It may read beyond the file's
// end.
func Load(space *keyspace.Space, in io.Reader, o LoadOptions) (done Loaded, err error) {
	l := &loader{LoadOptions: o, space: space}
	options := rdb.ReadOptions{
		NoChecksum: !o.Cfg.Rdbchecksum || o.SkipChecksum, Deep: true,
		AnyVersion: o.Cfg.RdbVersionCheck == config.RdbVersionCheckRelaxed,
	}
	if o.Invalid != nil {
		options.HoldMax = math.MaxInt
	}
	l.in = rdb.NewReader(&source{l, in}, options)
	l.own = l.newFiller(0)
	l.delay.Read = l.readPace
	fillers := l.startFillers()
	err = l.cut(fillers)
	l.stopFillers(fillers)
	if failed := l.failed.Load(); failed != nil {
		err = *failed
	}
	done = Loaded{Keys: l.keys.Load(), Expired: l.expired.Load(), Empty: l.empty.Load(), Size: l.in.Consumed()}
	return done, err
}

type loader struct {
	LoadOptions
	space *keyspace.Space
	in    *rdb.Reader
	own   *filler

	reported int64 // offset of the last report of progress
	step     int64 // bytes between two
	delay    Delay

	spare  chan *batch
	wait   sync.WaitGroup
	filled sync.WaitGroup // the batches that were handed out
	failed atomic.Pointer[error]

	keys, expired, empty atomic.Int64
}

// source is the file. A large value is added to the keyspace while it is read; its shard is unlocked while Read waits
// for input, which takes as long as the master likes.
type source struct {
	l  *loader
	in io.Reader
}

func (s *source) Read(p []byte) (int, error) {
	if f := s.l.own; f.locked {
		f.unlock()
		defer f.lock(f.shard)
	}
	return s.in.Read(p)
}

// batch is keys of one shard on their way to the worker that fills it.
type batch struct {
	shard  int
	keys   rdb.Batch
	places []place // of each key
}

// place is where a key belongs.
type place struct {
	db   *keyspace.DB
	hash uint64
}

const (
	batchBytes   = 64 << 10
	batchKeys    = 256
	batchesAhead = 16 // for each worker

	// bucketsAhead is how many keys before its turn a key's place in the table is asked for: so the cache misses of
	// several keys overlap.
	bucketsAhead = 8
)

// filler fills shards.
type filler struct {
	l       *loader
	w       *keyspace.Worker
	guard   *keyspace.Worker // see Guards; or nil
	shard   int              // that is locked, or was last
	locked  bool
	decoder rdb.Decoder
	build   builder
	queue   chan *batch
}

// newFiller makes the filler of a worker.
func (l *loader) newFiller(worker int) *filler {
	f := &filler{l: l, w: l.Workers[worker], decoder: rdb.Decoder{Deep: true}, build: builder{cfg: l.Cfg}}
	if l.Guards != nil {
		f.guard = l.Guards[worker]
	}
	return f
}

func (l *loader) startFillers() (fillers []*filler) {
	for worker := 1; worker < len(l.Workers); worker++ {
		f := l.newFiller(worker)
		f.queue = make(chan *batch, batchesAhead)
		fillers = append(fillers, f)
		l.wait.Add(1)
		go crash.Guarded(f.run)()
	}
	l.spare = make(chan *batch, l.space.Shards()+len(fillers)*(batchesAhead+1))
	return fillers
}

func (l *loader) stopFillers(fillers []*filler) {
	for _, f := range fillers {
		close(f.queue)
	}
	l.wait.Wait()
}

func (f *filler) run() {
	defer f.l.wait.Done()
	for b := range f.queue {
		if f.l.failed.Load() == nil {
			f.fill(b)
		}
		b.keys.Reset()
		b.places = b.places[:0]
		f.l.spare <- b
		f.l.filled.Done()
	}
}

// fill adds the keys of a batch.
func (f *filler) fill(b *batch) {
	f.lock(b.shard)
	defer f.unlock()
	for i := range min(bucketsAhead, len(b.places)) {
		b.places[i].prefetch()
	}
	var r *rdb.Record
	decode := func(v rdb.Visitor) error { return f.decoder.Record(r, v) }
	for i, p := range b.places {
		if ahead := i + bucketsAhead; ahead < len(b.places) {
			b.places[ahead].prefetch()
		}
		r = b.keys.Record(i)
		k := keyspace.Key{Name: r.Name, Hash: p.hash}
		if err := f.add(r, p.db, k, decode); err != nil {
			f.l.failed.CompareAndSwap(nil, &err)
			return
		}
	}
}

func (p *place) prefetch() {
	if keyspace.CanPrefetch {
		p.db.PrefetchBucket(keyspace.Key{Hash: p.hash})
	}
}

func (f *filler) lock(shard int) {
	f.enter()
	f.w.Now = f.w.Space().Now().UnixMilli()
	f.w.LockShard(shard)
	f.shard, f.locked = shard, true
}

func (f *filler) unlock() {
	f.locked = false
	f.w.Unlock()
	f.leave()
}

func (f *filler) enter() {
	if f.guard != nil {
		f.guard.Enter()
	}
	if !f.w.GateClosed() {
		f.w.Enter()
	}
}

func (f *filler) leave() {
	if !f.w.GateClosed() {
		f.w.Leave()
	}
	if f.guard != nil {
		f.guard.Leave()
	}
}

// cut reads the file to its end and hands out its keys.
func (l *loader) cut(fillers []*filler) error {
	filling := make([]*batch, l.space.Shards())
	l.delay.Look()
	for l.failed.Load() == nil {
		r, err := l.in.Next()
		switch {
		case err == io.EOF:
			return l.handOutAll(fillers, filling)
		case err != nil:
			return err
		}
		if l.in.Offset()-l.reported >= l.step {
			l.report()
			l.delay.Look()
		}
		switch r.Kind {
		case rdb.RecordKey:
			err = l.key(r, fillers, filling)
		case rdb.RecordCommand:
			err = l.command(r, fillers, filling)
		default:
			err = l.aside(r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// report tells how far the file was read.
func (l *loader) report() {
	l.reported = l.in.Offset()
	if l.Progress != nil {
		l.Progress(l.in.Consumed())
	}
}

// readPace looks at what the configuration says of the pace, which may change meanwhile.
func (l *loader) readPace() (delay int) {
	l.own.enter()
	defer l.own.leave()
	l.step = l.Cfg.LoadingProcessEventsIntervalBytes
	return l.Cfg.KeyLoadDelay
}

// aside handles what is no key.
func (l *loader) aside(r *rdb.Record) error {
	switch r.Kind {
	case rdb.RecordAux:
		if l.Aux != nil {
			l.Aux(string(r.Name), string(r.Aux))
		}
	case rdb.RecordModuleAux:
		if l.ModuleAux != nil {
			return l.in.ModuleAux(l.ModuleAux)
		}
	case rdb.RecordSelectDB:
		if r.DB >= uint64(l.space.Databases()) {
			return fmt.Errorf("%w %d databases. Exiting", ErrDatabases, l.space.Databases())
		}
	case rdb.RecordFunction:
		if l.Function != nil {
			return l.Function(string(r.Aux))
		}
		return fmt.Errorf("at offset %d: a library of functions: %w", l.in.Offset(), ErrUnsupported)
	}
	return nil
}

// key hands out a key. One that is too large to be held is added while it is read, and so is any if keys are to be
// delayed.
func (l *loader) key(r *rdb.Record, fillers []*filler, filling []*batch) error {
	db, k := l.space.DB(int(r.DB)), l.space.Key(r.Name)
	shard := l.space.ShardOf(k)
	if l.delay.On() {
		l.delay.Sleep(l.report)
	}
	if len(fillers) == 0 || r.Streamed || l.delay.On() {
		l.own.lock(shard)
		defer l.own.unlock()
		return l.own.add(r, db, k, l.in.Value)
	}
	b := filling[shard]
	if b == nil {
		b = l.emptyBatch(shard)
		filling[shard] = b
	}
	b.keys.Add(r)
	b.places = append(b.places, place{db, k.Hash})
	if b.keys.Bytes() >= batchBytes || b.keys.Len() >= batchKeys {
		l.handOut(fillers, filling, shard)
	}
	return nil
}

// command runs a command when the keys before it are there.
func (l *loader) command(r *rdb.Record, fillers []*filler, filling []*batch) error {
	if l.Command == nil {
		return fmt.Errorf("at offset %d: a command among the keys: %w", l.in.Offset(), ErrUnsupported)
	}
	if err := l.handOutAll(fillers, filling); err != nil {
		return err
	}
	l.filled.Wait()
	return l.Command(int(r.DB), r.Args)
}

func (l *loader) emptyBatch(shard int) *batch {
	select {
	case b := <-l.spare:
		b.shard = shard
		return b
	default:
		return &batch{shard: shard}
	}
}

// handOut gives the batch of a shard to its filler.
func (l *loader) handOut(fillers []*filler, filling []*batch, shard int) {
	l.filled.Add(1)
	fillers[shard%len(fillers)].queue <- filling[shard]
	filling[shard] = nil
}

func (l *loader) handOutAll(fillers []*filler, filling []*batch) error {
	for shard, b := range filling {
		if b != nil {
			l.handOut(fillers, filling, shard)
		}
	}
	l.report()
	return nil
}

// refuse returns the error for a key whose value cannot be loaded, or nil if the key is to be left out.
func (l *loader) refuse(r *rdb.Record, err error) error {
	invalid := &KeyError{DB: r.DB, Key: string(r.Name), Err: err}
	if l.Invalid == nil || errors.Is(err, ErrFull) { // a value without room is valid, and fits a larger shard
		return invalid
	}
	l.Invalid(invalid)
	return nil
}

// refuseDuplicate is refuse for a key that the database has already.
func (l *loader) refuseDuplicate(r *rdb.Record) error {
	if l.Invalid == nil {
		return fmt.Errorf("%w '%s' in DB %d", ErrDuplicateKey, r.Name, r.DB)
	}
	return l.refuse(r, fmt.Errorf("%w; the value that was loaded first is kept", ErrDuplicateKey))
}

// add adds one key of a database, whose shard is locked; decode decodes its value.
func (f *filler) add(r *rdb.Record, db *keyspace.DB, k keyspace.Key, decode func(rdb.Visitor) error) error {
	defer crash.GuardKey(k.Name)
	l := f.l
	if l.DropExpired && r.Expire >= 0 && r.Expire < f.w.Now {
		l.expired.Add(1)
		if l.Expired != nil {
			l.Expired(int(r.DB), r.Name)
		}
		return nil
	}
	f.build.begin(db.Arena(k), r.Type.Kind())
	if err := decode(&f.build); err != nil {
		f.build.drop()
		if errors.Is(err, rdb.ReasonEmptyKey) {
			l.empty.Add(1)
			if l.Empty != nil {
				l.Empty(string(r.Name))
			}
			return nil
		}
		return l.refuse(r, err)
	}
	if !db.Peek(k).IsNil() {
		if !l.Merge {
			f.build.drop()
			return l.refuseDuplicate(r)
		}
		db.Delete(f.w, k, false)
	}
	e := f.build.add(f.w, db, k)
	if r.Expire >= 0 {
		e = db.SetExpiry(f.w, k, e, r.Expire)
	}
	if l.DropExpired && l.Cfg.Compatibility == config.ValkeyCompatible && e.Type() != entry.String && e.Volatile() {
		types.Expire(db.Arena(k), e, f.w.Now, math.MaxInt, func([]byte) {})
		if types.NumItems(db.Arena(k), e) == 0 {
			db.Delete(f.w, k, false)
			l.expired.Add(1)
			return nil
		}
		db.Schedule(f.w, k)
	}
	f.w.SetAge(e, r.Idle, int64(r.Freq))
	if r.Spared {
		db.Bless(f.w, k, true)
	}
	l.keys.Add(1)
	return nil
}
