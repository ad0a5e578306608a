package search

import (
	"sync"
	"sync/atomic"
)

// A deleted document keeps its memory until its segment is merged, so eviction can't see the effect of a deletion at
// once. Indexes therefore report to an Account, after each change, what they use and how much of that is about to be
// released. Under a memory limit three rules keep the rest small, so that a full cache has a steady number of keys:
//
//   - A segment is merged when a quarter of it is deleted, instead of half.
//   - The write buffer, which takes about three times the memory of a packed segment, is flushed at a small share of
//     the limit, and earlier if the buffers of all indexes together are large: documents that are deleted from a
//     buffer release nothing. The size of merged segments is limited too, because a merge needs their memory twice.
//   - Writers wait while the merges are too far behind (backpressure).

// Divisors of the memory limit: 32 means 1/32 of it.
const (
	writeBufferDivisor = 32 // the write buffer of an index
	garbageDivisor     = 64 // deleted documents in it
	segmentDivisor     = 4  // the result of a merge
	backlogDivisor     = 8  // memory of all indexes that waits for merges
	allBuffersDivisor  = 8  // the write buffers of all indexes, for writers
	// idleBuffersDivisor is the same for Tidy. It flushes first, so that idle indexes leave room for the busy ones.
	idleBuffersDivisor = 16
)

// minBufferBytes is the size up to which a write buffer is not flushed to make room for those of other indexes.
const minBufferBytes = 4 << 10

// Bytes of deleted documents in a write buffer for which Tidy flushes it.
const (
	minGarbageWhenIdle  = 64 << 10
	minGarbageNearLimit = 4 << 10
)

// Account sums up the memory of the indexes that share a limit. The zero value has no limit. All methods may be called
// concurrently.
type Account struct {
	bytes, reclaimable, unflushed, buffered, merging atomic.Int64 // see usage

	limit     atomic.Int64
	nearLimit atomic.Bool

	mu      sync.Mutex // a leaf, which is taken under the lock of an index
	waiters []func()
}

// usage is what a segment or an index adds to an Account.
type usage struct {
	bytes       int64
	reclaimable int64 // of bytes: what is about to be released
	unflushed   int64 // of bytes: living documents in write buffers that wait to be packed
	buffered    int64 // of bytes: open write buffers that are larger than minBufferBytes
	merging     int64 // 1 for an index that is merging segments
}

func (u *usage) add(v usage, sign int64) {
	u.bytes += sign * v.bytes
	u.reclaimable += sign * v.reclaimable
	u.unflushed += sign * v.unflushed
	u.buffered += sign * v.buffered
	u.merging += sign * v.merging
}

// SetLimit sets the memory limit of the server, 0 for none, and whether the server is near it.
func (a *Account) SetLimit(bytes int64, near bool) {
	a.limit.Store(bytes)
	a.nearLimit.Store(near)
}

// Bytes returns the memory of the indexes.
func (a *Account) Bytes() int64 { return a.bytes.Load() }

// Reclaimable returns how much of Bytes belongs to deleted documents and will be released without further deletions:
// by a merge that is due, or when the searches have ended that may still read it.
func (a *Account) Reclaimable() int64 { return a.reclaimable.Load() }

// Unflushed returns how much of Bytes is in write buffers that are about to be packed, which makes them smaller.
func (a *Account) Unflushed() int64 { return a.unflushed.Load() }

// isBacklogged reports whether writers should wait for merges.
func (a *Account) isBacklogged() bool {
	limit := a.limit.Load()
	return limit != 0 && a.merging.Load() > 0 && a.Reclaimable()+a.Unflushed() > limit/backlogDivisor
}

// await calls resume, on any goroutine, when the merges have caught up.
func (a *Account) await(resume func()) {
	a.mu.Lock()
	a.waiters = append(a.waiters, resume)
	a.mu.Unlock()
	a.resumeWaiters()
}

func (a *Account) resumeWaiters() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.isBacklogged() {
		return
	}
	for _, resume := range a.waiters {
		resume()
	}
	a.waiters = nil
}

// update replaces what an index has reported.
func (a *Account) update(from, to usage) {
	if from == to {
		return
	}
	to.add(from, -1)
	a.bytes.Add(to.bytes)
	if to.buffered != 0 {
		a.buffered.Add(to.buffered)
	}
	if to == (usage{bytes: to.bytes, buffered: to.buffered}) {
		return
	}
	a.reclaimable.Add(to.reclaimable)
	a.unflushed.Add(to.unflushed)
	a.merging.Add(to.merging)
	if to.reclaimable+to.unflushed < 0 || to.merging < 0 {
		a.resumeWaiters()
	}
}

// accounting is the state of an index's reports. It needs the index's lock.
type accounting struct {
	account  atomic.Pointer[Account] // nil: none; may be read without the lock
	reported usage
	segments usage // the sum of segment.usage
}

// SetAccount makes the index report to an account, or to none if it is nil. The previous one no longer counts it.
func (ix *Index) SetAccount(a *Account) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	ix.setAccount(a)
}

func (ix *Index) setAccount(a *Account) {
	if old := ix.accounting.account.Swap(a); old != nil {
		old.update(ix.accounting.reported, usage{})
	}
	ix.accounting.reported = usage{}
	ix.report()
}

// Backpressure returns nil unless a writer should pause because merges are behind. The function that it returns then
// calls resume, on any goroutine, when the writer may go on. resume must not block or use an index.
func (ix *Index) Backpressure() (await func(resume func())) {
	if a := ix.accounting.account.Load(); a != nil && a.isBacklogged() {
		return a.await
	}
	return nil
}

// memoryLimit returns the limit of the index's account, or 0.
func (ix *Index) memoryLimit() int64 {
	if a := ix.accounting.account.Load(); a != nil {
		return a.limit.Load()
	}
	return 0
}

// report brings the account up to date. It needs the lock.
func (ix *Index) report() {
	a := ix.accounting.account.Load()
	if a == nil {
		return
	}
	now := ix.accounting.segments
	now.bytes += ix.keys.bytes() + ix.keyExpiry.bytes() + ix.fieldExpiry.bytes()
	for _, vf := range ix.vectors {
		if vf != nil {
			now.bytes += vf.bytes()
			now.reclaimable += int64(vf.Reclaimable()) + int64(vf.retired)*int64(vf.VectorBytes)
		}
	}
	if ix.merging {
		now.merging = 1
	}
	a.update(ix.accounting.reported, now)
	ix.accounting.reported = now
}

// updateUsage measures a segment that has changed, and asks for a merge if one is due. It needs the lock.
func (ix *Index) updateUsage(s *Segment) {
	now := usage{bytes: s.Memory().Bytes}
	garbage := int64(float64(now.bytes) * s.DeletedFraction())
	switch {
	case s == ix.openSegment():
		if now.bytes > minBufferBytes && s.Len() > 0 {
			now.buffered = now.bytes
		}
	case s.buffer != nil:
		now.reclaimable, now.unflushed = garbage, now.bytes-garbage
	case ix.isWorthMerging(s):
		now.reclaimable = garbage
		ix.mergeCheckDue = true
	}
	ix.accounting.segments.add(s.usage, -1)
	ix.accounting.segments.add(now, 1)
	s.usage = now
}

// updateAllUsage must be called when segments were replaced. It needs the lock.
func (ix *Index) updateAllUsage() {
	ix.accounting.segments = usage{}
	for _, s := range ix.segments {
		s.usage = usage{}
		ix.updateUsage(s)
	}
}

// DeletedFraction estimates the share of the segment's memory that deleted documents have, from their number and their
// sizes.
func (s *Segment) DeletedFraction() float64 {
	if s.LiveDocs == s.Len() {
		return 0
	}
	byCount := float64(s.Len()-s.LiveDocs) / float64(s.Len())
	return max(byCount, float64(s.deletedDocSize)/float64(max(s.totalDocSize, 1)))
}

// isWorthMerging reports whether so much of a segment is deleted that it is worth a merge.
func (ix *Index) isWorthMerging(s *Segment) bool {
	if ix.memoryLimit() != 0 {
		return s.DeletedFraction() > 0.25
	}
	return s.DeletedFraction() > 0.5
}

// hasGarbage reports whether a segment is worth a merge that would release more than the given bytes.
func (ix *Index) hasGarbage(s *Segment, bytes int64) bool {
	return ix.isWorthMerging(s) && float64(s.usage.bytes)*s.DeletedFraction() > float64(bytes)
}

// openSegment returns the segment that new documents go into.
func (ix *Index) openSegment() *Segment { return ix.segments[len(ix.segments)-1] }

// seal has the open segment packed in the background, and makes next the open one. It needs the lock.
func (ix *Index) seal(next *Segment) {
	full := ix.openSegment()
	ix.segments, ix.mergeCheckDue = append(ix.segments, next), true
	ix.updateUsage(full)
}

// segmentChanged must follow the insertion or deletion of a document in a segment. It needs the lock.
func (ix *Index) segmentChanged(s *Segment) {
	ix.updateUsage(s)
	limit := ix.memoryLimit()
	if limit == 0 || s != ix.openSegment() {
		return
	}
	full := s.usage.bytes > limit/writeBufferDivisor
	if full || ix.hasGarbage(s, limit/garbageDivisor) || ix.buffersExceed(allBuffersDivisor) {
		ix.seal(NewSegment(len(ix.schema.Fields)))
	}
}

// buffersExceed reports whether the write buffer should be flushed because those of all indexes together exceed one
// part in share of the memory limit. It needs the lock.
func (ix *Index) buffersExceed(divisor int64) bool {
	a := ix.accounting.account.Load()
	if a == nil || ix.openSegment().usage.buffered == 0 {
		return false
	}
	limit := a.limit.Load()
	return limit != 0 && a.buffered.Load() > limit/divisor
}

// isNearLimit reports whether the server is short of memory.
func (ix *Index) isNearLimit() bool {
	a := ix.accounting.account.Load()
	return a != nil && a.nearLimit.Load()
}
