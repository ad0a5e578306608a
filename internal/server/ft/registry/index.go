package registry

import (
	"hash/fnv"
	"slices"
	"strconv"
	"sync/atomic"

	"vermilion/internal/keyspace"
	"vermilion/internal/search/index"
	"vermilion/internal/vector/background"
)

// An Index is a search index created by FT.CREATE. It consists of a definition and one or more generations, which are
// versions of its contents under different schemas.
//
// Non-atomic fields are read with the gate held and written with the gate held exclusively.
type Index struct {
	Name         string
	Aliases      []string
	treePrefixes []string   // the prefixes under which the index is in Registry.prefixes
	definition   [][][]byte // the canonical FT.CREATE, followed by any FT.ALTER commands
	// The old definition while an FT.CREATE ... REPLACE is in progress; otherwise nil.
	previous      [][][]byte
	generations   []*Generation            // oldest first; see Current and Newest
	retired       []*Generation            // superseded generations that queries still use
	observer      atomic.Pointer[Observer] // nil if there is none
	ticksLeft     atomic.Int32             // cron ticks until the index leaves the activeSet
	measuredBytes atomic.Int64             // the index's share of Registry.memory
	uses          atomic.Int64
	dialects      atomic.Uint32 // bit set of the query dialects used
	lastUse       atomic.Int64  // in Unix milliseconds; only for a temporary index
	panics        panicLog
	account       *index.Account // tracks the memory of the generations; shared by all indexes
	vectors       *background.Workers
	operations    *index.OperationCounts // counts the indexed fields; shared by all indexes

	// skipsInitialScan is set if the index was created with SKIPINITIALSCAN. indexedSkippedKeys is set if such an index
	// has since scanned the keyspace anyway, as after FT.ALTER, and so may contain the keys that it had skipped.
	skipsInitialScan, indexedSkippedKeys bool
	// loadedMembers holds the keys that such an index is to contain after the load in progress. It is nil if the index
	// is to contain all keys. See skipped_keys.go.
	loadedMembers keySet

	commandBytes, aliasBytes int // see definitionBytes
}

// Current returns the generation that serves queries.
func (ix *Index) Current() *Generation { return ix.generations[0] }

// Newest returns the generation with the latest schema. It may not contain all existing keys yet.
func (ix *Index) Newest() *Generation { return ix.generations[len(ix.generations)-1] }

// drop discards all generations. Each is freed when its last query ends. The caller must hold the gate exclusively.
func (ix *Index) drop() {
	for _, g := range slices.Concat(ix.retired, ix.generations) {
		g.dropped = true
		g.retire()
	}
	ix.retired, ix.generations = nil, nil
}

// update reindexes a changed key in one generation. Generations can share their failure counters, so a failure is
// recorded only for the newest generation, to avoid counting it more than once.
func (ix *Index) update(g *Generation, w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) {
	if err := g.update(w, db, k); err != nil && g == ix.Newest() {
		g.failures.record(g, k.Name, err, false)
	}
}

// Checksum returns a hash of the definition, including the previous definition during a REPLACE. Cluster nodes compare
// checksums to make sure that they query the same index. The caller must hold the gate.
func (ix *Index) Checksum() []byte {
	sum := fnv.New64a()
	for _, argv := range slices.Concat(ix.previous, ix.definition) {
		for _, arg := range withoutAdopted(argv) {
			sum.Write(strconv.AppendInt(nil, int64(len(arg)), 10))
			sum.Write(arg)
		}
	}
	return strconv.AppendUint(nil, sum.Sum64(), 16)
}

// Dropped reports whether the index has been dropped. The caller must hold the gate.
func (ix *Index) Dropped() bool { return len(ix.generations) == 0 }
