package keyspace

import (
	"bytes"
	"fmt"
	"hash/maphash"
	"sync"
	"sync/atomic"

	"vermilion/internal/base/crc"
	"vermilion/internal/config"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

const (
	maxShards = 256
	// ClusterSlots is the number of hash slots in cluster mode.
	ClusterSlots = crc.Slots

	partitionShift = 40 // hash bits from here on choose the part; below are the table's bucket (0..31) and tag (32..39)
)

// Space is all databases of one server.
type Space struct {
	Hooks     Hooks
	Listeners []Listener // see Listen

	cfg        *config.Config
	options    Options // as New has settled them
	shards     []*Shard
	dbs        []*DB
	seed       maphash.Seed
	mask       uint64 // parts - 1
	partitions int
	cluster    bool

	overrides     map[uint64]partitionOverride // by the hash of the name; written with the gate closed
	overrideEpoch int64

	heldWords  int // words of Worker.held in use
	gateMu     sync.Mutex
	workers    []*Worker // under world
	gateHolder *Worker   // the worker that has closed the gate

	clockOffset  atomic.Int64 // see Now, ns
	expiry       ExpiryMode
	localExpiry  bool          // see SetLocalExpiry
	expireNext   int           // index that ExpireCycle comes to next; its caller's
	noActive     atomic.Bool   // DEBUG SET-ACTIVE-EXPIRE 0
	anyBlessed   atomic.Bool   // there are, or were, blessed keys
	snapshot     *Snapshot     // of the data that is in force; nil: none runs
	slotSnapshot *SlotSnapshot // nil: none runs. Written with the gate closed
	snapshotBit  bool          // that all entries have, unless a snapshot runs that has not met them
	copier       *Copier       // nil: none is at work. Written with the gate closed
	lazy         lazyFreer
	compaction   compaction // of the caller of Compact
	lfu          bool
	lrm          bool       // reading leaves access clocks alone
	hash         table.Hash // of an entry, for tables that split

	// Hidden are the slots whose keys are not this server's to show: copies that are still arriving, and what is left
	// of slots that have gone. Commands that list or count keys pass over them. nil: none. Written with the gate
	// closed.
	Hidden func(slot int) bool

	// Migrating are the slots in which another node decides what has expired, or is about to. Expired keys and elements
	// are not deleted there, only treated as absent. nil: none. Written with the gate closed.
	Migrating func(slot int) bool

	Flushes int64 // how often one or all databases were emptied; written with the gate closed
}

// Shard is one lock with the arena of everything that lives under it.
type Shard struct {
	mu    sync.Mutex
	a     *arena.Arena
	index int
	trash []trash // values waiting for background freeing
	// waiting are the keys that blocked commands wait for.
	waiting      map[string]*waitList
	spareWaiting []*waitList // for further keys
	// watched are the keys that transactions depend on; see Watcher.
	watched       map[watchKey][]*watch
	localExpiries map[localKey]struct{} // see SetLocalExpiry
	used          atomic.Int64
	last          int64
	tags          tagCount // of the indexes of expiries. It makes a shard so large that no two share a cache line
	holder        *Worker  // of mu; only in the invariants build
}

// partition is one table of a database.
type partition struct {
	keys    table.Table
	expires expiryIndex
	blessed map[string]struct{} // see Bless
}

// DB is one database, selected by its index.
type DB struct {
	Index int

	s          *Space
	partitions []partition
	elements   []expiryIndex // of keys with elements that expire, by shard
	origin     int           // index when the running snapshot began
}

// Options are what a Space needs to know at start.
type Options struct {
	Databases int
	Shards    int  // power of two up to 256
	Cluster   bool // parts are hash slots
	Config    *config.Config

	// NearFull is called, under a shard's lock, when little room is left there, so that HasCapacity may say no. Full is
	// called when something must have room that is not there, and does not return. They may be nil.
	NearFull func()
	Full     func(reason string)

	shardSize int64 // in bytes
}

// minPreferredShardSize is the size in bytes below which fewer shards are better than smaller ones: a value lives in
// one of them.
const minPreferredShardSize = 4 << 30

// New makes an empty keyspace. It has fewer shards where the process may use little address space.
func New(o Options) (*Space, error) {
	if o.Shards < 1 || o.Shards > maxShards || o.Shards&(o.Shards-1) != 0 {
		return nil, fmt.Errorf("keyspace: %d shards: want a power of two up to %d", o.Shards, maxShards)
	}
	cfg := o.Config
	if err := arena.Widen(cfg.ShardMaxSize); err != nil {
		return nil, fmt.Errorf("shard-max-size: %w", err)
	}
	size := arena.Fit(o.Shards)
	for ; size < minPreferredShardSize && o.Shards > 1; size = arena.Fit(o.Shards) {
		o.Shards /= 2
	}
	o.shardSize = min(size, cfg.ShardMaxSize)
	return open(o)
}

// open is New with the number of shards and their size settled.
func open(o Options) (*Space, error) {
	s := &Space{cfg: o.Config, options: o, seed: maphash.MakeSeed(), partitions: o.Shards, cluster: o.Cluster}
	s.heldWords = (o.Shards + 63) / 64
	if o.Cluster {
		s.partitions = ClusterSlots
	}
	s.mask = uint64(s.partitions - 1)
	for i := range o.Shards {
		a, err := arena.New(o.shardSize)
		if err != nil {
			s.releaseShards()
			return nil, err
		}
		a.OnNearlyFull, a.OnFull = o.NearFull, o.Full
		s.shards = append(s.shards, &Shard{a: a, index: i})
	}
	for i := range o.Databases {
		s.dbs = append(s.dbs, &DB{Index: i, s: s, partitions: make([]partition, s.partitions), elements: make([]expiryIndex, o.Shards)})
	}
	s.lazy.wake = make(chan struct{}, 1)
	s.hash = func(a *arena.Arena, r arena.Ref) uint64 { return s.Key(entry.At(a, r).Key()).Hash }
	s.ConfigChanged()
	return s, nil
}

// Release gives the memory back to the system when a process that goes on has no more use for the data: each shard
// takes address space of which there is not enough for hundreds of spaces. The gate must be closed by w and has to stay
// so: a worker that still tries to enter it waits for ever.
func (s *Space) Release(w *Worker) {
	if !w.closed {
		panic("keyspace: Release with the gate open")
	}
	s.releaseShards()
}

func (s *Space) releaseShards() {
	for _, sh := range s.shards {
		_ = sh.a.Release() // munmap of a range that we mapped: nothing to do about a failure
	}
}

// ConfigChanged takes over what the hot paths need of the configuration; the gate must be closed.
func (s *Space) ConfigChanged() {
	s.lfu = s.cfg.MaxmemoryPolicy&config.EvictLFU != 0
	s.lrm = s.cfg.MaxmemoryPolicy&config.EvictLRM != 0
}

// Databases is the number of databases.
func (s *Space) Databases() int { return len(s.dbs) }

// DB is database i, 0 <= i < Databases. The result is stable, its content may be swapped.
func (s *Space) DB(i int) *DB { return s.dbs[i] }

// Shards is the number of shards.
func (s *Space) Shards() int { return len(s.shards) }

// Key is a key's name with its hash, computed once per command.
type Key struct {
	Name []byte
	Hash uint64
}

// Clone is k with a name of its own.
func (k Key) Clone() Key { return Key{bytes.Clone(k.Name), k.Hash} }

// ShardOf is the number of the shard in which k lives, in all databases.
func (s *Space) ShardOf(k Key) int { return s.partitionOf(k.Hash) & (len(s.shards) - 1) }

// Key hashes a name.
func (s *Space) Key(name []byte) Key {
	h := maphash.Bytes(s.seed, name)
	if s.cluster {
		h = h&(1<<partitionShift-1) | uint64(crc.Slot(name))<<partitionShift
	} else if len(s.overrides) != 0 {
		h = s.applyOverride(h)
	}
	return Key{name, h}
}

// Fingerprint is different for spaces in which places of Scan mean different keys.
func (s *Space) Fingerprint() uint32 { return uint32(maphash.String(s.seed, "place")) }

func (s *Space) partitionOf(h uint64) int { return int(h >> partitionShift & s.mask) }

func (db *DB) partition(k Key) *partition { return &db.partitions[db.s.partitionOf(k.Hash)] }
func (db *DB) shardOf(k Key) *Shard {
	return db.s.shards[db.s.partitionOf(k.Hash)&(len(db.s.shards)-1)]
}
func (s *Space) shard(p int) *Shard     { return s.shards[p&(len(s.shards)-1)] }
func (db *DB) arena(k Key) *arena.Arena { return db.shardOf(k).a }

// Arena is the arena in which k's value lives.
func (db *DB) Arena(k Key) *arena.Arena { return db.shardOf(k).a }

// publish makes the arena's use of memory visible to the other workers.
func (sh *Shard) publish() {
	if u := sh.a.Used(); u != sh.last {
		sh.last = u
		sh.used.Store(u)
	}
}

func (s *Space) publishUsed() {
	for _, sh := range s.shards {
		sh.publish()
	}
}

// UsedMemory is the number of bytes in all arenas: keys, values and their tables.
func (s *Space) UsedMemory() int64 {
	n := int64(0)
	for _, sh := range s.shards {
		n += sh.used.Load()
	}
	return n
}

// MappedMemory is the number of bytes that the arenas hold of the system; the gate must be closed.
func (s *Space) MappedMemory() int64 {
	n := int64(0)
	for _, sh := range s.shards {
		n += sh.a.Mapped()
	}
	return n
}

// EachArena calls f with the arena of each shard. The gate must be held exclusively.
func (s *Space) EachArena(f func(a *arena.Arena)) {
	for _, sh := range s.shards {
		f(sh.a)
	}
}

// Totals adds up the statistics of all workers; the gate must be closed.
func (s *Space) Totals() (t Stats) {
	for _, w := range s.workers {
		t.Add(&w.Stats)
	}
	return t
}

// ResetStats clears the statistics of all workers; the gate must be closed.
func (s *Space) ResetStats() {
	for _, w := range s.workers {
		w.Stats = Stats{}
	}
}
