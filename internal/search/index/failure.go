package index

import (
	"errors"
	"iter"

	"vermilion/internal/base/crash"
)

// Fault isolation. An index can be rebuilt from the keys, so a panic during its maintenance should not end the process.
// The consequence depends on which state the panic may have left inconsistent:
//
//   - Analysis changes no shared state, so after a panic in analysis, Put only returns an error for that document.
//   - Any other panic (in an update under the lock, a merge or an HNSW insertion) fails the whole index. The index
//     drops its contents and ignores further documents, and searches return ErrFailed. The caller must build a new
//     index.

// ErrFailed is returned by searches and updates of an index that has failed. Its text is sent to clients.
var ErrFailed = errors.New("ERR The index has failed because of an internal error and must be rebuilt. " +
	"See FT.INFO")

// Failure returns the panic that made the index fail, or nil.
func (ix *Index) Failure() *crash.Panic { return ix.failure.Load() }

// locked calls f with the lock held, and releases the lock even if f panics.
func (ix *Index) locked(f func()) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	f()
}

// guard calls f and fails the index if f panics. The caller must not hold the lock.
func (ix *Index) guard(f func()) {
	if p := crash.Catch(f); p != nil {
		ix.fail(p)
	}
}

// guardChunks is like guard, but for an iterator. A panic in the iterator fails the index and ends the sequence. A
// panic in the body of the caller's loop is propagated instead.
func (ix *Index) guardChunks(chunks iter.Seq[[]byte]) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		inBody := false
		defer func() {
			if inBody {
				return
			}
			if reason := recover(); reason != nil {
				ix.fail(crash.Recovered(reason))
			}
		}()
		chunks(func(chunk []byte) bool {
			inBody = true
			more := yield(chunk)
			inBody = false
			return more
		})
	}
}

// failOnPanic recovers from a panic and fails the index. The statement "defer ix.failOnPanic()" must follow the one
// that defers the unlock. failOnPanic then runs with the lock still held, so no other goroutine sees the inconsistent
// state.
func (ix *Index) failOnPanic() {
	if reason := recover(); reason != nil {
		ix.failLocked(crash.Recovered(reason))
	}
}

// fail marks the index as failed. The caller must not hold the lock.
func (ix *Index) fail(p *crash.Panic) { ix.locked(func() { ix.failLocked(p) }) }

// failLocked marks the index as failed and replaces its contents with those of an empty index, so that all methods
// remain safe to call. The vectors stay allocated until Close, because other goroutines may be using them.
func (ix *Index) failLocked(p *crash.Panic) {
	ix.failure.CompareAndSwap(nil, p)
	ix.segments = []*managedSegment{newOpenSegment(len(ix.vectors))}
	ix.keys, ix.restore = keyTable{}, restoreState{}
	ix.keyExpiry, ix.fieldExpiry = expiryHeap{}, expiryHeap{}
	ix.snapshots.retired = nil
	for _, vf := range ix.vectors {
		if vf != nil {
			vf.retired = 0
		}
	}
	ix.accounting.segments = usage{}
	ix.updateNextExpiry()
}
