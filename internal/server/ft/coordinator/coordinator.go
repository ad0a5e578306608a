package coordinator

import (
	"sync"

	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/registry"
	"vermilion/internal/server/scatter"
)

// Coordinator keeps the index definitions of this node consistent with those of the other masters.
type Coordinator struct {
	*engine.Engine
	indexes  *registry.Registry
	peers    *scatter.Peers
	readers  chan *keyspace.Worker // shared with background queries; a cutover borrows one to close the gate
	definers command.Handlers      // the handlers of the commands that change definitions
	check    catalogCheck

	// Each lock admits one goroutine at a time to an operation.
	ordering sync.Mutex // broadcast
	agreeing sync.Mutex // repair of catalogs
	checking sync.Mutex // periodic comparison of catalogs
	expiring sync.Mutex // expiry of temporary indexes
	turning  sync.Mutex // cutover
}

// New returns a Coordinator for the definitions in indexes. The handlers run the commands that change
// definitions on this node. They must not assign versions, because the Coordinator does.
func New(
	indexes *registry.Registry, peers *scatter.Peers, workers chan *keyspace.Worker, handlers command.Handlers,
) *Coordinator {
	return &Coordinator{Engine: indexes.Engine, indexes: indexes, peers: peers, readers: workers, definers: handlers}
}

const ErrDefinitionMismatch = "TRYAGAIN The nodes of the cluster know this index in different ways"
