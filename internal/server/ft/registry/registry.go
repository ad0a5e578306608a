package registry

import (
	"sync/atomic"

	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/search/catalog"
	"vermilion/internal/search/index"
	"vermilion/internal/server/engine"
)

// Registry holds the indexes, aliases and dictionaries of a server. Unless noted otherwise, its fields are read with
// the gate held and written with the gate held exclusively.
type Registry struct {
	engine *engine.Engine
	cfg    *config.Config
	log    *logfile.Logger
	space  *keyspace.Space

	Owner         Owner
	IndexingStats IndexingStats

	indexes  []*Index          // in order of creation
	byName   map[string]*Index // by name and by alias
	prefixes prefixTree        // by key prefix

	dictionaries    dictionaries
	dictionaryBytes int64

	loaded loadedContents
	// backfillWorker holds the one keyspace worker with which existing keys are scanned and indexed (a backfill). A
	// backfill takes the worker out of the channel, so only one runs at a time.
	backfillWorker chan *keyspace.Worker
	nextBackfill   *backfill    // the backfill that waits for that worker, or nil
	backfills      atomic.Int32 // the number of backfills that run or wait
	rebuilds       atomic.Int32 // how many of them are urgent
	expiry         expiry       // expiry times of temporary indexes
	active         activeSet

	// Bytes of definitions, dictionaries and FT.WATCH observers, as last measured by the cron.
	memory        atomic.Int64
	measuredBytes atomic.Int64  // the part of r.memory that is used by r.dictionaries and r.catalog
	account       index.Account // memory of the index contents, always up to date

	// Used only in cluster mode:
	catalog  catalog.Catalog          // the versions of the definitions; see versions.go
	touched  map[catalog.Key]struct{} // definitions that have changed and have no version yet
	detached bool                     // the node has left its cluster, and logDetached has yet to run
}

// Owner is the subsystem that contains a Registry. It is notified of events that affect cursors or other cluster nodes,
// which the Registry does not manage. Its methods must not block.
type Owner interface {
	// IndexesDropped is called with the gate held exclusively after indexes were dropped.
	IndexesDropped()

	// CutoverPending is called when this node may have finished building the new index of an FT.CREATE ... REPLACE. The
	// Owner must switch to the new index once the other nodes have finished too.
	CutoverPending()

	// ExpireInCluster is called for temporary indexes that have expired on this node, if other masters also serve
	// slots. In that case the Registry does not drop the indexes itself. The gate is held exclusively during the call.
	ExpireInCluster(expired []*Index)
}

// IndexingStats counts indexing work since the server started.
type IndexingStats struct {
	Operations        index.OperationCounts // fields indexed, by field type
	RestoredDocuments atomic.Int64          // documents reused from persisted segments
	RestoredVectors   atomic.Int64          // vectors reused from persisted HNSW graphs
}

// New returns an empty Registry. backfillWorker must hold exactly one worker, which the backfills use in turn.
func New(e *engine.Engine, owner Owner, backfillWorker chan *keyspace.Worker) *Registry {
	return &Registry{
		engine: e, cfg: e.Cfg, log: e.Log, space: e.Space,
		Owner: owner, backfillWorker: backfillWorker,
		byName: map[string]*Index{}, dictionaries: dictionaries{}, touched: map[catalog.Key]struct{}{},
	}
}

// TrackMemory adds the memory of the indexes to used_memory, and sizes their write buffers by maxmemory.
func (r *Registry) TrackMemory() {
	r.engine.Hooks.Sections = append(r.engine.Hooks.Sections, indexSection{r})
	r.engine.Hooks.LoadingEnded = append(r.engine.Hooks.LoadingEnded, r.rebuildAll)
	r.engine.Hooks.Memory = append(r.engine.Hooks.Memory, r.memory.Load, r.account.Bytes)
	r.engine.Hooks.Reclaimable = r.account.Reclaimable
	r.followMemoryLimit()
}

// All returns the indexes in order of creation. The caller must not modify the slice.
func (r *Registry) All() []*Index { return r.indexes }

// Lookup returns the index with the given name or alias, or nil.
func (r *Registry) Lookup(name []byte) *Index { return r.byName[string(name)] }
