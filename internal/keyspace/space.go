package keyspace

import (
	"bytes"
	"fmt"
	"hash/maphash"
	"slices"
	"sync/atomic"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/simtime"
	"vermilion/internal/config"
	"vermilion/internal/keyspace/expirystream"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
	"vermilion/internal/storage/valuelog"
	"vermilion/internal/storage/wheel"
)

const (
	maxStripes = 256
	// ClusterSlots is the number of hash slots in cluster mode.
	ClusterSlots = crc.Slots

	// bits 0-31 of a key's hash select the bucket, bits 32-39 are its tag in the bucket, and the rest select the
	// partition
	partitionShift = 40
)

// Space holds all databases of one server.
type Space struct {
	Hooks     Hooks
	Listeners []Listener // see Listen

	cfg        *config.Config
	options    Options // Stripes and stripeSize hold the values actually in use
	stripes    []*Stripe
	dbs        []*DB
	used       []atomic.Bool // by database; set by its first key and, to keep writes rare, cleared only by a flush
	seed       maphash.Seed
	mask       uint64 // partitions - 1
	partitions int
	cluster    bool

	// overrides holds the partitions of key names that RENAME has moved (see partitionOverride), indexed by the plain
	// hash of the name. It is written with the gate held exclusively.
	overrides       map[uint64]partitionOverride
	overrideOrder   []uint64 // the keys of overrides, sorted by scanPosition
	overrideVersion int64

	cursorTag     cursorTag
	restartsScans bool // see RestartStaleScans

	heldWords        int                       // number of words that the bitset Worker.held needs for all stripes
	gateMu           simtime.Mutex             // held by the worker that holds the gate exclusively or runs a survey
	workers          []*Worker                 // protected by gateMu
	publishedWorkers atomic.Pointer[[]*Worker] // a copy of workers that can be read without gateMu
	changeOffsets    *changeOffsets            // nil unless dependencies are tracked
	gateHolder       *Worker                   // the worker that holds the gate exclusively, or nil

	clockOffset    atomic.Int64 // in ns; see Now
	expiry         ExpiryMode
	localExpiry    bool          // see SetLocalExpiry
	expireCycle    expireCycle   // used only by the goroutine that calls ExpireCycle
	noActiveExpire atomic.Bool   // DEBUG SET-ACTIVE-EXPIRE 0
	anyBlessed     atomic.Bool   // set by the first DB.Bless, which exempts a key from eviction; never cleared
	snapshot       *Snapshot     // the running snapshot of the current data, or nil
	slotSnapshot   *SlotSnapshot // may be nil; written with the gate held exclusively
	// set by the first key whose name is reserved for expiry streams; until then, an expiry need not look for any
	anyExpiryStream atomic.Bool
	expiryReserve   expirystream.Reserve
	// the value of every entry's snapshot bit, except in entries that a running snapshot has yet to capture
	snapshotBit bool
	copier      *Copier // may be nil; written with the gate held exclusively
	// the number of FrozenValues that have not been released
	frozenValues  atomic.Int32
	lazy          lazyFreer
	compaction    compaction // used only by the goroutine that calls Compact
	compression   Compression
	tier          *Tier         // may be nil
	log           *valuelog.Log // has the cold values; nil without a tier
	lfu           bool
	lrm           bool       // the policy is "least recently modified", so reads do not update access clocks
	configVersion int        // counts the calls of ConfigChanged
	hash          table.Hash // hashes an entry's key, for resizing tables

	// InCluster is set if the rules of a cluster apply to the data: no key is linked to one in another slot, databases
	// are not swapped, and index definitions have versions. In a Raft group, a record in the log sets it, so that all
	// nodes replay alike. It implies Options.Cluster, and is written with the gate held exclusively.
	InCluster bool

	// Hidden, if not nil, reports whether a slot's keys are invisible, because they are still being imported or are
	// left over from a migration. Commands that list or count keys skip such slots. It is written with the gate held
	// exclusively.
	Hidden func(slot int) bool

	// DropHidden, if not nil, deletes some keys of hidden slots, and reports whether it has. Evict calls it until it
	// returns false before evicting any other key.
	DropHidden func(w *Worker) bool

	// Migrating, if not nil, reports whether another node is, or is about to be, responsible for expiry in a slot.
	// Expired keys and elements in such a slot are treated as missing but not deleted. It is written with the gate held
	// exclusively.
	Migrating func(slot int) bool

	// DirtyLimit, if not nil, returns how many bytes of free memory may stay resident while the arenas take more from
	// the operating system; see offsetGrowth. Any worker may call it, and it must not block. It is set before the
	// first command.
	DirtyLimit func() int64

	// MemoryOverLimit returns the bytes by which the server's memory exceeds its limit, and at most 0 if it has none.
	// It is called with stripes locked, and may be replaced before the first command.
	MemoryOverLimit func() int64

	Flushes int64 // number of flushes of one or all databases; written with the gate held exclusively

	scheduler simtime.Scheduler // nil except in a simulated server

	_            [64]byte     // commands read the fields above, and any worker writes those below
	retired      atomic.Int64 // see RetiredMemory
	dirty        atomic.Int64 // bytes in all arenas that are free but still resident
	gateClosures atomic.Int64
	_            [64]byte
}

// Stripe is a lock together with the arena and the other state that it protects.
type Stripe struct {
	mu           simtime.Mutex
	micros       int64 // the latest time of a worker that has held the lock, in Unix microseconds; see time.go
	a            *arena.Arena
	index        int
	finishedWith entry.CodecVersion // of the background pass that left nothing to compress here; changes reset it
	pending      pendingWriters
	freeQueue    []freeJob // values queued for background freeing

	// waiting holds the queues of blocked commands, by key name.
	waiting      map[string]*waitList
	spareWaiting []*waitList // empty lists for reuse
	// watched holds the watches of each key; see Watcher.
	watched       map[watchKey][]*watch
	localExpiries map[namedKey]struct{} // see SetLocalExpiry
	live          atomic.Int64          // the stripe's part of Space.LiveMemory
	lastLive      int64                 // a copy of live that needs no atomic load
	lastRetired   int64                 // the stripe's part of Space.RetiredMemory
	lastDirty     int64                 // the stripe's part of Space.dirty
	indexBytes    int64                 // size of the stripe's typeIndexes in all databases
	borrowed      borrowedValues        // see cold_borrow.go

	spillable          int64        // see cold_count.go
	publishedSpillable atomic.Int64 // what that was when the stripe was last unlocked

	wheel  wheel.Wheel // has the stripe's expiry indexes; its size also prevents false sharing
	holder *Worker     // the holder of mu; only in the invariants build
}

// partition is one hash table of a database, with its expiry index.
type partition struct {
	keys    table.Table
	expires table.Table
	blessed map[string]struct{} // names of the keys that are exempt from eviction; see Bless

	spillable int64 // see cold_count.go
}

// DB is one logical database.
type DB struct {
	Index int

	s        *Space
	replaced int // see Replacements
	origin   int // the index of the database that held this data when the running snapshot began
	contents
}

// contents is the data of a database.
type contents struct {
	partitions []partition
	counts     []stripeCounts // the sizes of the partitions, added up by stripe
	elements   []table.Table  // the element expiry indexes, by stripe
	indexes    []typeIndexes  // by stripe
	tag        uint32         // identifies the keys in their records; see cold.go
}

// Options configure a new Space.
type Options struct {
	Databases int
	Stripes   int  // a power of two, at most 256
	Cluster   bool // use one partition per hash slot
	Config    *config.Config
	// SoftLimit lets data that cannot be refused exceed stripe-max-size, up to arena.MaxSize.
	SoftLimit bool

	// NearFull is called under a stripe's lock when the stripe becomes nearly full. Full is called when an allocation
	// fails; it must not return. Both may be nil.
	NearFull func()
	Full     func(reason string)

	stripeSize int64 // in bytes
	extraSize  int64 // the further bytes of each stripe that SoftLimit allows
	// quota is the limit of LimitStripes. All arenas share it, also those that replace the present ones.
	quota *atomic.Int64
}

// minPreferredStripeSize is the smallest desirable stripe size in bytes. A value must fit in one stripe, so small
// stripes would limit the size of values. If the address space is limited, New therefore reduces the number of stripes
// rather than make them smaller than this.
const minPreferredStripeSize = 4 << 30

// New returns an empty keyspace. It uses fewer stripes than requested if the address space is limited.
func New(o Options) (*Space, error) {
	if o.Stripes < 1 || o.Stripes > maxStripes || o.Stripes&(o.Stripes-1) != 0 {
		return nil, fmt.Errorf("keyspace: %d stripes: want a power of two up to %d", o.Stripes, maxStripes)
	}
	cfg := o.Config
	if err := arena.Widen(cfg.StripeMaxSize); err != nil {
		return nil, fmt.Errorf("stripe-max-size: %w", err)
	}
	size := arena.Fit(o.Stripes)
	for ; size < minPreferredStripeSize && o.Stripes > 1; size = arena.Fit(o.Stripes) {
		o.Stripes /= 2
	}
	o.stripeSize = min(size, cfg.StripeMaxSize)
	o.quota = new(atomic.Int64)
	o.quota.Store(o.stripeSize)
	if o.SoftLimit {
		o.extraSize = max(min(size, arena.MaxSize)-o.stripeSize, 0)
	}
	return open(o)
}

// open is like New, but uses exactly the number and size of stripes given in o.
func open(o Options) (*Space, error) {
	s := &Space{cfg: o.Config, options: o, seed: maphash.MakeSeed(), partitions: o.Stripes, cluster: o.Cluster}
	s.heldWords, s.used = (o.Stripes+63)/64, make([]atomic.Bool, o.Databases)
	if o.Cluster {
		s.partitions = ClusterSlots
	}
	s.mask = uint64(s.partitions - 1)
	for i := range o.Stripes {
		a, err := arena.New(o.stripeSize + o.extraSize)
		if err != nil {
			s.releaseStripes()
			return nil, err
		}
		a.SetQuota(o.quota)
		a.OnNearlyFull, a.OnFull = o.NearFull, o.Full
		s.stripes = append(s.stripes, &Stripe{a: a, index: i})
	}
	for i := range o.Databases {
		s.dbs = append(s.dbs, &DB{
			Index: i, s: s, tag: uint32(i), partitions: make([]partition, s.partitions), counts: s.newCounts(),
			elements: make([]table.Table, o.Stripes), indexes: make([]typeIndexes, o.Stripes),
		})
	}
	s.MemoryOverLimit = func() int64 { return 0 }
	s.lazy.wake = make(chan struct{}, 1)
	s.hash = func(a *arena.Arena, r arena.Ref) uint64 { return s.Key(entry.At(a, r).Key()).Hash }
	s.compression.Dictionaries.Init()
	s.compression.Reconsider = func() {}
	s.ConfigChanged()
	return s, nil
}

// Release unmaps all arenas. A process that creates many keyspaces must call it, because there is not enough address
// space for hundreds of them. w must hold the gate exclusively and never release it, so that any worker that tries to
// enter blocks forever.
func (s *Space) Release(w *Worker) {
	if !w.closed {
		panic("keyspace: Release with the gate open")
	}
	s.releaseStripes()
}

func (s *Space) releaseStripes() {
	for _, st := range s.stripes {
		_ = st.a.Release() // nothing can be done if munmap fails
	}
}

// ConfigChanged caches the parameters that the hot paths need. The gate must be held exclusively.
func (s *Space) ConfigChanged() {
	s.lfu = s.cfg.EvictionPolicy()&config.EvictLFU != 0
	s.lrm = s.cfg.EvictionPolicy()&config.EvictLRM != 0
	s.configVersion++
	s.compression.configure(s.cfg)
	s.revisitAllStripes()
}

// Replacements returns how often the whole content of the database has been flushed, swapped or reloaded. The caller
// must be inside the gate.
func (db *DB) Replacements() int { return db.replaced }

// Databases returns the number of databases.
func (s *Space) Databases() int { return len(s.dbs) }

// dbWithTag returns the database that has the given DB.tag.
func (s *Space) dbWithTag(tag uint32) *DB {
	if db := s.dbs[tag]; db.tag == tag { // unless SWAPDB has moved the keys
		return db
	}
	return s.dbs[slices.IndexFunc(s.dbs, func(db *DB) bool { return db.tag == tag })]
}

// DB returns database i, for 0 <= i < Databases(). The pointer never changes; Swap exchanges only the contents.
func (s *Space) DB(i int) *DB { return s.dbs[i] }

// Stripes returns the number of stripes.
func (s *Space) Stripes() int { return len(s.stripes) }

// Key is a key name with its hash, which is computed once per command.
type Key struct {
	Name []byte
	Hash uint64
}

// Clone returns k with a copy of its name.
func (k Key) Clone() Key { return Key{bytes.Clone(k.Name), k.Hash} }

// StripeOf returns the index of k's stripe, which is the same in all databases.
func (s *Space) StripeOf(k Key) int { return s.partitionOf(k.Hash) & (len(s.stripes) - 1) }

// Key hashes a key name.
func (s *Space) Key(name []byte) Key {
	h := maphash.Bytes(s.seed, name)
	if s.cluster {
		h = h&(1<<partitionShift-1) | uint64(crc.Slot(name))<<partitionShift
	} else if expirystream.IsReserved(name) {
		h |= s.mask << partitionShift // the last stripe; see expiry_stream.go
	} else if len(s.overrides) != 0 {
		h = s.applyOverride(h)
	}
	return Key{name, h}
}

// Fingerprint identifies the hash seed. Scan cursors are valid only in keyspaces with the same fingerprint.
func (s *Space) Fingerprint() uint32 { return uint32(maphash.String(s.seed, "place")) }

func (s *Space) partitionOf(h uint64) int { return int(h >> partitionShift & s.mask) }

func (db *DB) partition(k Key) *partition { return &db.partitions[db.s.partitionOf(k.Hash)] }
func (db *DB) stripeOf(k Key) *Stripe {
	return db.s.stripes[db.s.partitionOf(k.Hash)&(len(db.s.stripes)-1)]
}
func (s *Space) stripe(p int) *Stripe   { return s.stripes[p&(len(s.stripes)-1)] }
func (db *DB) arena(k Key) *arena.Arena { return db.stripeOf(k).a }

// Arena returns the arena that holds k's value.
func (db *DB) Arena(k Key) *arena.Arena { return db.stripeOf(k).a }

// publish makes the stripe's memory use visible to other workers, and returns the growth of its live memory in bytes
// since the last call.
func (s *Space) publish(st *Stripe) (growth int64) {
	live := st.a.Live() + st.indexBytes
	growth = live - st.lastLive
	if growth != 0 {
		st.lastLive = live
		st.live.Store(live)
	}
	if st.spillable != st.publishedSpillable.Load() {
		st.publishedSpillable.Store(st.spillable)
	}
	if retired := st.a.Retired(); retired != st.lastRetired {
		s.retired.Add(retired - st.lastRetired)
		st.lastRetired = retired
	}
	if dirty := st.a.DirtyBytes(); dirty != st.lastDirty {
		s.dirty.Add(dirty - st.lastDirty)
		st.lastDirty = dirty
	}
	return growth
}

// publishUsed calls publish for all stripes and returns their total growth.
func (s *Space) publishUsed() (growth int64) {
	for _, st := range s.stripes {
		growth += s.publish(st)
	}
	return growth
}

// UsedMemory returns the number of bytes allocated in all arenas, for keys, values and tables. It is the sum of
// LiveMemory and RetiredMemory.
func (s *Space) UsedMemory() int64 { return s.LiveMemory() + s.RetiredMemory() }

// RetiredMemory returns the bytes of deleted values that a snapshot or a zero-copy reply is still reading.
func (s *Space) RetiredMemory() int64 { return s.retired.Load() }

// LiveMemory returns the part of UsedMemory that is not retired.
func (s *Space) LiveMemory() int64 {
	n := int64(0)
	for _, st := range s.stripes {
		n += st.live.Load()
	}
	return n
}

// MappedMemory returns the number of bytes that the arenas have obtained from the operating system. It locks the
// stripes one at a time.
func (s *Space) MappedMemory(w *Worker) (n int64) {
	s.EachArena(w, func(a *arena.Arena) { n += a.Mapped() })
	return n
}

// EachArena calls f with the arena of each stripe, under the stripe's lock. f must not change any block.
func (s *Space) EachArena(w *Worker, f func(a *arena.Arena)) {
	s.readStripes(w, func(i int) { f(s.stripes[i].a) })
}

// ResetStats clears the statistics of all workers. The gate must be held exclusively.
func (s *Space) ResetStats() {
	for _, w := range s.workers {
		w.Stats = Stats{}
	}
}
