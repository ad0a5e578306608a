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

// Index is what FT.CREATE has made.
type Index struct {
	Name          string
	Aliases       []string
	treePrefixes  []string                 // the prefixes under which Search.prefixes has it
	definition    [][][]byte               // the commands that made it: FT.CREATE, then FT.ALTER
	previous      [][][]byte               // of the one that answers until FT.CREATE ... REPLACE is done; or nil
	generations   []*Generation            // what it knows, in some forms; see answering
	retired       []*Generation            // whose place others have taken, and which searches still use
	observer      atomic.Pointer[Observer] // nil if there is none
	ticksLeft     atomic.Int32             // until it leaves the activeSet
	measuredBytes atomic.Int64             // its share of Search.memory
	uses          atomic.Int64
	dialects      atomic.Uint32 // of queries about it
	lastUse       atomic.Int64  // Unix ms, of an index that goes when nobody uses it
	panics        panicLog
	account       *index.Account // that its editions report their memory to
	vectors       *background.Workers
	operations    *index.OperationCounts // that they count their work in

	// skipsInitialScan says that it was created with SKIPINITIALSCAN, and indexedSkippedKeys that a later scan may have
	// added the keys that it had left out. They are written with the gate closed.
	skipsInitialScan, indexedSkippedKeys bool

	commandBytes, aliasBytes int // see definitionBytes
}

// Current is the edition that answers queries.
func (ix *Index) Current() *Generation { return ix.generations[0] }

// Newest is the edition with the schema as it should be.
func (ix *Index) Newest() *Generation { return ix.generations[len(ix.generations)-1] }

// drop gives all memory back when the last search has ended; the gate must be closed.
func (ix *Index) drop() {
	for _, g := range slices.Concat(ix.retired, ix.generations) {
		g.dropped = true
		g.retire()
	}
	ix.retired, ix.generations = nil, nil
}

// update has an edition know a key that has changed. Failures count only for the newest edition: it shares them with
// those that it will replace.
func (ix *Index) update(g *Generation, w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) {
	if err := g.update(w, db, k); err != nil && g == ix.Newest() {
		g.failures.record(g, k.Name, err, false)
	}
}

// Checksum is that of what defines the index, and the one that answers in its place. Inside the gate.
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

// Dropped reports whether the index has been dropped. Inside the gate.
func (ix *Index) Dropped() bool { return len(ix.generations) == 0 }
