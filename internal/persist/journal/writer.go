package journal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/formats"
)

// Options configure a Writer.
type Options struct {
	// Start is the first position. A position counts the bytes of all parts.
	Start int64
	// MaxBacklog is the number of bytes that may wait in memory, until SetMaxBacklog is called.
	MaxBacklog int64
	// Notify is called when Safe may have grown, other than through Store. It must not block.
	Notify func()
}

// A Writer appends to a journal. Its first error is permanent. The caller must not let Append, Cut, Part and PartStart
// overlap. The other methods are safe for concurrent use.
type Writer struct {
	files  Files
	opt    Options
	store  func() // see Store
	closed sync.WaitGroup

	// Used only by Append and Cut.
	part         Position // the last part
	partStart    int64
	length       int64  // of its frames
	sum          uint32 // of its frames
	isUnfinished bool   // its last frame
	annotation   []byte

	end      atomic.Int64 // of the last whole frame
	kept     atomic.Int64 // the position up to which the part and the ring have all bytes
	isWaived atomic.Bool  // see Safe
	backlog  atomic.Int64 // queue.size()
	limit    atomic.Int64 // see SetMaxBacklog

	ring ring

	mu      sync.Mutex // guards the fields below; never held during I/O
	work    sync.Cond  // signaled when the writing goroutine may have work
	changed sync.Cond  // broadcast when queue.start, err or stall has changed
	queue   queue      // begins at the end of what has been written
	cuts    []int64    // the positions at which further parts begin
	due     int64      // the writing goroutine does not rest before this position
	paused  []func()   // see WhenCaughtUp
	stall   stall
	disk    disk
	closing bool
	err     error
}

// NewWriter starts to write at a part that does not exist yet. previous is the length of the part that it continues, or
// 0. NewWriter does not wait for the disk.
func NewWriter(files Files, at Position, previous int64, opt Options) *Writer {
	w := &Writer{files: files, opt: opt, part: at, queue: queue{start: opt.Start, end: opt.Start}}
	w.work.L, w.changed.L, w.store = &w.mu, &w.mu, w.storeInRing
	w.disk = disk{next: at.Part, syncDue: make(chan struct{}, 1), syncedAt: time.Now(), synced: opt.Start}
	w.end.Store(opt.Start)
	w.kept.Store(opt.Start)
	w.SetMaxBacklog(opt.MaxBacklog)
	w.beginPart(previous)
	w.closed.Go(crash.Guarded(w.runWriting))
	w.closed.Go(crash.Guarded(w.runSyncing))
	return w
}

// Part returns the start of the last part.
func (w *Writer) Part() Position { return w.part }

// PartStart returns the same as a position.
func (w *Writer) PartStart() int64 { return w.partStart }

// Cut begins a new part, without waiting for the disk. The frames so far must end with a whole transaction.
func (w *Writer) Cut() {
	if w.isUnfinished {
		w.Append(false)
	}
	w.part.Part++
	w.beginPart(w.length)
}

func (w *Writer) beginPart(previous int64) {
	w.partStart, w.length, w.sum = w.End(), 0, 0
	w.mu.Lock()
	w.cuts = append(w.cuts, w.partStart)
	w.mu.Unlock()
	w.Append(false, fmt.Appendf(nil, partFormat, formats.Journal.Version, w.part.ID, previous))
	w.Hurry()
}

// Append copies whole commands or annotations, which may be split into any pieces, and returns the position of their
// end. If isUnfinished is set, a replay includes them only together with the next call for which it is not.
//
// Append waits while the backlog is at its limit. If that is because the disk hangs, the Writer fails instead.
func (w *Writer) Append(isUnfinished bool, pieces ...[]byte) (end int64) {
	var length int64
	for _, p := range pieces {
		length, w.sum = length+int64(len(p)), crc32.Update(w.sum, castagnoli, p)
	}
	a := strconv.AppendInt(append(w.annotation[:0], framePrefix...), length, 16)
	a = strconv.AppendUint(append(a, ' '), uint64(w.sum), 16)
	if isUnfinished {
		a = append(a, unfinishedMark...)
	}
	w.annotation, w.length, w.isUnfinished = append(a, "\r\n"...), w.length+length, isUnfinished

	w.mu.Lock()
	defer w.mu.Unlock()
	w.enqueue(w.annotation)
	for _, p := range pieces {
		w.enqueue(p)
	}
	w.backlog.Store(w.queue.size())
	w.end.Store(w.queue.end)
	return w.queue.end
}

// writeAt is the backlog at which writing does not wait for the next Tick.
const writeAt = ringSize / 4

var errTooSlow = errors.New("the disk is too slow")

// enqueue copies p into the queue. The caller must hold mu.
func (w *Writer) enqueue(p []byte) {
	for len(p) != 0 && w.err == nil {
		isFull := w.queue.size() >= w.limit.Load()
		if !isFull {
			p = w.queue.add(p)
		}
		if isFull || w.queue.end-max(w.due, w.queue.start) >= writeAt {
			w.hurry()
		}
		switch {
		case isFull && w.stall.overdue >= maxOverdue:
			w.fail(errTooSlow)
		case isFull:
			w.changed.Wait()
		case len(p) != 0: // let the other goroutines proceed during a long copy
			w.mu.Unlock()
			w.mu.Lock()
		}
	}
}

// End returns the position after the last Append.
func (w *Writer) End() int64 { return w.end.Load() }

// Safe returns the position up to which replies may be sent, because a kill would lose nothing before it. It is
// math.MaxInt64 while the Writer has failed, is closed or is Stalled, because the journal must not stop the server.
func (w *Writer) Safe() int64 {
	if w.isWaived.Load() {
		return math.MaxInt64
	}
	return w.kept.Load()
}

// Hurry makes the writing goroutine write all that has been appended. It does not wait.
func (w *Writer) Hurry() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hurry()
}

func (w *Writer) hurry() {
	if w.due < w.queue.end {
		w.due = w.queue.end
		w.work.Signal()
	}
}

// AwaitWritten returns when all that has been appended is in its part, or Safe no longer depends on that.
func (w *Writer) AwaitWritten() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hurry()
	for goal := w.queue.end; w.queue.start < goal && !w.isWaived.Load(); {
		w.changed.Wait()
	}
}

// SetMaxBacklog sets the number of bytes that may wait in memory. It is at least the size of the ring.
func (w *Writer) SetMaxBacklog(bytes int64) { w.limit.Store(max(bytes, ringSize)) }

// Memory returns the bytes of the backlog beyond the few that any Writer needs.
func (w *Writer) Memory() int64 { return max(0, w.backlog.Load()-ringSize) }

// IsBehind reports whether writers should call WhenCaughtUp, so that Append will not have to wait.
func (w *Writer) IsBehind() bool { return w.backlog.Load() > w.limit.Load()/2 && !w.isWaived.Load() }

// WhenCaughtUp calls resume, on any goroutine, once IsBehind is false. resume must not block.
func (w *Writer) WhenCaughtUp(resume func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.paused = append(w.paused, resume)
	w.hurry()
	w.publish()
}

// publish tells all that wait about a change of the state. The caller must hold mu.
func (w *Writer) publish() {
	w.isWaived.Store(w.err != nil || w.stall.overdue != 0 || w.disk.isClosed)
	w.backlog.Store(w.queue.size())
	w.changed.Broadcast()
	if !w.IsBehind() {
		for _, resume := range w.paused {
			resume()
		}
		w.paused = nil
	}
	w.opt.Notify()
}

// fail records an error, unless it is nil. The caller must hold mu.
func (w *Writer) fail(err error) {
	if w.err == nil && err != nil {
		w.err, w.queue.blocks = err, nil // a disk that hangs must not keep the memory
		w.work.Signal()
		w.publish()
	}
}

// Err returns why the Writer has failed, or nil.
func (w *Writer) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// HasWritten reports whether the Writer has put anything on the disk.
func (w *Writer) HasWritten() bool { return w.kept.Load() != w.opt.Start }

// Close writes and syncs what has been appended, and closes the files. Nothing may be appended afterward.
func (w *Writer) Close() error {
	w.mu.Lock()
	w.closing, w.due = true, w.queue.end
	w.work.Signal()
	w.mu.Unlock()
	w.closed.Wait()
	return w.Err()
}
