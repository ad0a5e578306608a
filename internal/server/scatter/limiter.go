package scatter

import (
	"context"
	"sync"
)

// A connection to another node carries one command at a time. Their number is bounded by semaphores, at which further
// commands wait in the order of their arrival.
//
// This cannot deadlock. A node answers another one without asking a third, a goroutine holds a connection only until
// the reply is there, and cursors hold none.
const (
	maxQueriesPerNode = 32
	// maxQueriesPerIndex leaves connections to other indexes while one is slow or being rebuilt.
	maxQueriesPerIndex = maxQueriesPerNode / 2
	// maxDefinitionsPerNode is for commands about definitions. They do not wait for queries, nor queries for them.
	maxDefinitionsPerNode = 4
)

// lane names one semaphore.
type lane struct {
	node  string // ID
	index string // "" for a limit of the whole node
	limit int
}

// lanes are the semaphores that are in use.
type lanes struct {
	mu   sync.Mutex // a leaf
	used map[lane]*semaphore
}

type semaphore struct {
	taken chan struct{}
	users int // goroutines that hold it or wait for it
}

// acquire waits for a free place in a lane, or until ctx ends. waited reports that none was free at first.
func (ls *lanes) acquire(ctx context.Context, l lane) (release func(), waited bool, err error) {
	sem := ls.join(l)
	release = func() {
		<-sem.taken
		ls.leave(l, sem)
	}
	select {
	case sem.taken <- struct{}{}:
		return release, false, nil
	default:
	}
	select {
	case sem.taken <- struct{}{}:
		return release, true, nil
	case <-ctx.Done():
		ls.leave(l, sem)
		return nil, true, ctx.Err()
	}
}

func (ls *lanes) join(l lane) *semaphore {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.used == nil {
		ls.used = map[lane]*semaphore{}
	}
	sem := ls.used[l]
	if sem == nil {
		sem = &semaphore{taken: make(chan struct{}, l.limit)}
		ls.used[l] = sem
	}
	sem.users++
	return sem
}

func (ls *lanes) leave(l lane, sem *semaphore) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	sem.users--
	if sem.users == 0 {
		delete(ls.used, l)
	}
}
