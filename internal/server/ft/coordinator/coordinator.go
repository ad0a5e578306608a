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
	workers  chan *keyspace.Worker // shared with background queries; a cutover borrows one to take the gate
	handlers command.Handlers      // the handlers of the commands that change definitions
	check    catalogCheck

	// Each lock admits one goroutine at a time to an operation.
	broadcastMu sync.Mutex // broadcast
	repairMu    sync.Mutex // repair of catalogs
	checkMu     sync.Mutex // periodic comparison of catalogs
	expiryMu    sync.Mutex // expiry of temporary indexes
	cutoverMu   sync.Mutex // cutover
}

// New returns a Coordinator for the definitions in indexes. The handlers run the commands that change
// definitions on this node. They must not assign versions, because the Coordinator does.
func New(
	indexes *registry.Registry, peers *scatter.Peers, workers chan *keyspace.Worker, handlers command.Handlers,
) *Coordinator {
	return &Coordinator{Engine: indexes.Engine, indexes: indexes, peers: peers, workers: workers, handlers: handlers}
}

// ErrDefinitionMismatch is the error reply of a node whose definition of an index differs from the sender's. Nodes
// recognize it by its text.
const ErrDefinitionMismatch = "TRYAGAIN The nodes of the cluster know this index in different ways"
