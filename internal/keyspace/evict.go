package keyspace

import (
	"math/rand/v2"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/config"
	"vermilion/internal/keyspace/expirystream"
	"vermilion/internal/memory"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
	"vermilion/internal/types"
)

const (
	poolSize = 16
	// maxBatch is the largest number of victims that share a sample. One large sample is cheaper than several small
	// ones, because its cache misses overlap.
	maxBatch = poolSize / 2
)

// evictionPool holds the best eviction candidates that a worker has seen, in ascending order of score. It implements
// Redis's approximated LRU and LFU: each round samples a few random keys, and good candidates are kept across rounds.
type evictionPool struct {
	n    int
	best [poolSize]candidate

	// The batches of one call of Evict double, so that a call for one victim samples no more than Redis does. No batch
	// outlasts its call, because the scores of its candidates grow stale.
	batch int // the victims for which the last sample was taken
	left  int // those of them that have not been selected

	dbs    []evictableDB // cached result of Space.nonEmptyDBs
	sums   []int         // the memory of their prefix sums
	rounds int           // rounds until dbs is refreshed

	configVersion int // the Space.configVersion under which the candidates and dbs were chosen

	sawBlessed bool // a blessed (non-evictable) key was sampled since the last victim was selected
	sparesCold bool // see Tier.SparesColdKeys
}

// coldSample is the number of keys that are examined in a partition while cold keys, which most are, are spared.
const coldSample = 256

// Blessed keys (see DB.Bless) are exempt from eviction. If sampling finds only blessed keys, it is retried up to
// maxBlessedRetries times. If the retries find no victim either, Evict still reports success while memory use exceeds
// maxmemory by no more than memory.BlessedExcess, so that writes do not fail immediately.
const maxBlessedRetries = 64

// maxBlessedPartitions is the number of partitions that may yield only blessed keys before a sample ends. They do not
// use up the sample, because one hash tag with many blessed keys would then hide all other keys.
const maxBlessedPartitions = 4

type candidate struct {
	db    int
	ref   arena.Ref // the entry's block when it was sampled; used only to detect duplicates in the pool
	name  []byte
	score uint64 // the highest score is evicted first
}

// Evict frees memory until excessBytes returns 0 or less, and reports whether it succeeded. It first frees the values
// that are queued for background freeing, and only then evicts keys according to the policy. w must be inside the
// gate and hold no stripe locks.
func (s *Space) Evict(w *Worker, excessBytes func() int64) bool {
	policy := s.cfg.EvictionPolicy()
	w.pool.batch, w.pool.left = 0, 0
	for {
		// Read this first, because the excess is out of date if the background goroutine then empties the queues.
		queued := s.LazyFreePending() > 0
		excess := excessBytes()
		if excess <= 0 {
			return true
		}
		if queued {
			s.helpFree(w)
			continue
		}
		if s.Hidden != nil && s.DropHidden != nil {
			// If no hidden key is left, another worker may just have dropped the last one.
			if s.DropHidden(w) || s.LazyFreePending() > 0 || excessBytes() <= 0 {
				continue
			}
		}
		if policy == config.NoEviction {
			return false
		}
		db, name := s.selectVictim(w, policy)
		if db == nil {
			// excessBytes is not asked again: it returns 0 if the search has used up the caller's time.
			return s.toleratesExcess(w, excess)
		}
		db.evict(w, s.Key(name), policy)
	}
}

// toleratesExcess reports whether memory may stay over the limit, after w has searched for a victim in vain.
func (s *Space) toleratesExcess(w *Worker, excess int64) bool {
	return w.pool.sawBlessed && s.anyBlessed.Load() && excess <= s.cfg.MemoryLimit().Of(memory.BlessedExcess)
}

// CanEvict reports whether Evict would find another key to evict, or tolerate the given excess. w must be inside the
// gate and hold no stripe locks.
func (s *Space) CanEvict(w *Worker, excess int64) bool {
	policy := s.cfg.EvictionPolicy()
	if policy == config.NoEviction {
		return false
	}
	w.pool.sawBlessed = false
	db, _ := s.randomVictim(w, policy)
	return db != nil || s.toleratesExcess(w, excess)
}

// evictable reports whether an evicting policy applies to the key k, whose entry is e.
func (db *DB) evictable(w *Worker, k Key, e entry.Entry, policy config.EvictionPolicy) bool {
	return !db.s.cfg.Protects(db.Index) && covers(policy, e) && !db.isExempt(w, db.partition(k), e)
}

func covers(policy config.EvictionPolicy, e entry.Entry) bool {
	return policy&config.EvictAllKeys != 0 || e.HasExpiry()
}

// isExempt reports whether the key e of partition p must not be evicted. Evicting an expiry stream would end its
// reports unnoticed, and evicting an expired key would lose its entry.
func (db *DB) isExempt(w *Worker, p *partition, e entry.Entry) bool {
	return p.isBlessed(e.Key()) || expirystream.IsReserved(e.Key()) ||
		(db.Expired(w, e) && db.ReportsExpiry(w, db.s.Key(e.Key())))
}

// evict deletes the victim k if it still exists and is still eligible. The checks are needed because k's stripe was
// unlocked after k was selected.
func (db *DB) evict(w *Worker, k Key, policy config.EvictionPolicy) {
	w.Lock(db, []Key{k})
	defer w.Unlock()
	e, p := db.find(k)
	if e.IsNil() || !db.evictable(w, k, e, policy) || db.s.IsHidden(e) || (w.pool.sparesCold && e.Cold()) {
		return
	}
	lazy := db.s.cfg.LazyfreeLazyEviction
	w.Stats.Evicted++
	db.countEviction(w, k, e, p)
	db.preserve(w, k, e)
	if lazy || e.Cold() {
		db.freeValue(w, k, e, true)
	} else {
		types.Free(db.arena(k), e) // synchronously, even if the value is very large
	}
	db.unlink(w, k, e, p)
	db.logDeletion(w, lazy, k.Name)
	w.Notify(config.NotifyEvicted, "evicted", db, k.Name)
	db.modified(w, k, false)
}

// selectVictim returns the key to evict next, or nil if there is none.
func (s *Space) selectVictim(w *Worker, policy config.EvictionPolicy) (*DB, []byte) {
	w.pool.sawBlessed = false
	w.pool.sparesCold = s.tier != nil && s.tier.SparesColdKeys()
	if isRandom(policy) && !w.pool.sparesCold {
		return s.randomVictim(w, policy)
	}
	for range maxBlessedRetries {
		if w.pool.left == 0 || w.pool.n == 0 {
			s.sample(w, policy)
		}
		if w.pool.n > 0 {
			w.pool.left--
			w.pool.n--
			c := &w.pool.best[w.pool.n]
			return s.dbs[c.db], c.name
		}
		if !w.pool.sawBlessed && !w.pool.sparesCold {
			break
		}
	}
	return nil, nil
}

func isRandom(policy config.EvictionPolicy) bool {
	return policy == config.AllKeysRandom || policy == config.VolatileRandom
}

// sample adds random keys of the databases to the worker's eviction pool, for the next batch of victims.
func (s *Space) sample(w *Worker, policy config.EvictionPolicy) {
	w.pool.batch = min(max(2*w.pool.batch, 1), maxBatch)
	w.pool.left = w.pool.batch
	for _, refresh := range []bool{false, true} {
		found := false
		for _, db := range s.dbsToSample(w, policy, refresh) {
			found = db.sample(w, policy) || found
		}
		if found {
			return
		}
	}
}

// sample adds random keys of the database to the worker's eviction pool, up to maxmemory-samples for each victim of the
// batch, and reports whether it found any. It takes the keys from several partitions if necessary.
func (db evictableDB) sample(w *Worker, policy config.EvictionPolicy) (found bool) {
	kind, left := evictionTable(policy), db.s.cfg.MaxmemorySamples*w.pool.batch
	blessedPartitions := 0
	db.visitFromRandomKey(w, kind, func(p *partition, a *arena.Arena) bool {
		found = true
		n := left
		if w.pool.sparesCold {
			n = coldSample
		}
		w.refs = appendSample(w.refs[:0], a, p.table(kind), n, w.Rng)
		candidates := 0
		for _, r := range w.refs {
			if e := entry.At(a, r); db.isExempt(w, p, e) {
				w.pool.sawBlessed = true
			} else if !w.pool.sparesCold || !e.Cold() {
				w.addCandidate(db.DB, r, e, policy)
				candidates++
			}
		}
		if candidates == 0 {
			blessedPartitions++
		}
		left -= candidates
		return left > 0 && blessedPartitions < maxBlessedPartitions
	})
	return found
}

// appendSample appends up to n entries of a table, from consecutive buckets starting at a random one. Because keys are
// placed by hash, neighboring entries are as random as independent samples, and reading them causes fewer cache misses.
func appendSample(refs []arena.Ref, a *arena.Arena, t *table.Table, n int, rng *rand.Rand) []arena.Ref {
	if t.Len() == 0 {
		return refs
	}
	had, first := len(refs), rng.IntN(t.Buckets())
	for i := 0; i < t.Buckets() && len(refs)-had < n; i++ {
		refs = t.Bucket(a, (first+i)%t.Buckets(), refs)
	}
	if found := refs[had:]; len(found) > n {
		for i := range n { // partial Fisher-Yates shuffle
			j := i + rng.IntN(len(found)-i)
			found[i], found[j] = found[j], found[i]
		}
		refs = refs[:had+n]
	}
	for _, r := range refs[had:] {
		prefetch.ForWrite(a.Ptr(r))
	}
	return refs
}

// addCandidate inserts the entry e, in block r, into the pool, unless the pool is full of better candidates.
func (w *Worker) addCandidate(db *DB, r arena.Ref, e entry.Entry, policy config.EvictionPolicy) {
	var score uint64
	switch {
	case isRandom(policy):
		score = w.Rng.Uint64()
	case policy&config.EvictLFU != 0:
		score = uint64(255 - w.s.decayedCounter(w.Now, e))
	case policy&config.EvictLRU != 0:
		score = uint64(w.IdleSeconds(e))
	default:
		ms, _ := e.Expiry()
		score = ^uint64(ms)
	}
	p := &w.pool
	if p.n == poolSize && score <= p.best[0].score {
		return
	}
	at := 0
	for i := range p.n {
		c := &p.best[i]
		if c.ref == r && c.db == db.Index && string(c.name) == string(e.Key()) {
			return
		}
		if c.score < score {
			at++
		}
	}
	if p.n == poolSize {
		at--
		worst := p.best[0]
		copy(p.best[:at], p.best[1:at+1])
		p.best[at] = worst // reuse the name buffer of the dropped candidate
	} else {
		spare := p.best[p.n]
		copy(p.best[at+1:p.n+1], p.best[at:p.n])
		p.best[at] = spare
		p.n++
	}
	c := &p.best[at]
	c.db = db.Index
	c.ref = r
	c.score = score
	c.name = append(c.name[:0], e.Key()...)
}

func (s *Space) randomVictim(w *Worker, policy config.EvictionPolicy) (*DB, []byte) {
	for range maxBlessedRetries {
		if db, name := s.randomKey(w, policy); db != nil || !w.pool.sawBlessed {
			return db, name
		}
	}
	return nil, nil
}

// randomKey returns a random key that the policy may evict, or nil if it found none.
func (s *Space) randomKey(w *Worker, policy config.EvictionPolicy) (*DB, []byte) {
	for _, refresh := range []bool{false, true} {
		dbs := s.dbsToSample(w, policy, refresh)
		for n, first := 0, w.Rng.Int(); n < len(dbs); n++ {
			db := dbs[(first+n)%len(dbs)]
			if name := db.randomKey(w, policy); name != nil {
				return db.DB, name
			}
		}
	}
	return nil, nil
}

// randomKey returns the name of a random evictable key of the database, or nil.
func (db evictableDB) randomKey(w *Worker, policy config.EvictionPolicy) (name []byte) {
	kind, blessedPartitions := evictionTable(policy), 0
	db.visitFromRandomKey(w, kind, func(p *partition, a *arena.Arena) bool {
		e := entry.At(a, p.table(kind).Random(a, w.Rng))
		if db.isExempt(w, p, e) {
			w.pool.sawBlessed = true
			blessedPartitions++
			return blessedPartitions < maxBlessedPartitions
		}
		w.name = append(w.name[:0], e.Key()...)
		name = w.name
		return false
	})
	return name
}
