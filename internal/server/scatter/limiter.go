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
	// maxQueriesPerGroup leaves connections to other indexes while one is slow or being rebuilt.
	maxQueriesPerGroup = maxQueriesPerNode / 2
	// maxControlPerNode is for commands about definitions. They do not wait for queries, nor queries for them.
	maxControlPerNode = 4
)

// limitKey names one semaphore.
type limitKey struct {
	node  string // ID
	group string // "" for a limit of the whole node
	limit int
}

// limiter are the semaphores that are in use.
type limiter struct {
	mu         sync.Mutex // a leaf
	semaphores map[limitKey]*semaphore
}

type semaphore struct {
	tokens chan struct{}
	users  int // goroutines that hold it or wait for it
}

// acquire waits for a free place in a lane, or until ctx ends. waited reports that none was free at first.
func (lim *limiter) acquire(ctx context.Context, l limitKey) (release func(), waited bool, err error) {
	sem := lim.join(l)
	release = func() {
		<-sem.tokens
		lim.leave(l, sem)
	}
	select {
	case sem.tokens <- struct{}{}:
		return release, false, nil
	default:
	}
	select {
	case sem.tokens <- struct{}{}:
		return release, true, nil
	case <-ctx.Done():
		lim.leave(l, sem)
		return nil, true, ctx.Err()
	}
}

func (ls *limiter) join(l limitKey) *semaphore {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.semaphores == nil {
		ls.semaphores = map[limitKey]*semaphore{}
	}
	sem := ls.semaphores[l]
	if sem == nil {
		sem = &semaphore{tokens: make(chan struct{}, l.limit)}
		ls.semaphores[l] = sem
	}
	sem.users++
	return sem
}

func (ls *limiter) leave(l limitKey, sem *semaphore) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	sem.users--
	if sem.users == 0 {
		delete(ls.semaphores, l)
	}
}
