package persistence

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
)

// The goroutine that calls WriteSnapshot is the main walker. It alone reads large values and writes the output. Helpers
// scan other partitions and compress chunks, one on each core that neither the main walker nor an event loop needs.
//
// A helper never waits. Its goroutine ends when the core is needed or the main walker has fallen behind, and the main
// walker starts it again between two time slices.

const (
	// maxWalkers includes the main walker, which could not checksum and write the output of more.
	maxWalkers = 8

	// Helpers stop while more than this is waiting for the main walker.
	maxHelperBacklog = 2 << 20 // in bytes
	maxHelperFrozen  = 16      // large values

	// loadInterval is the time between two measurements of the event loops. A snapshot that is shorter has no helpers.
	loadInterval = 20 * time.Millisecond
	// A loop needs a core if it has read from clients this often in loadInterval, which monitoring does not, or if it
	// has worked for half of that time.
	activeReads = 5
)

// helper is a walker other than the main one.
type helper struct {
	scan     *keyspace.SnapshotScanner
	compress func() bool // see snapshot.Saver.NewCompressor
	running  atomic.Bool
	finished bool // no partition is left; owned by the helper's goroutine while running is set
}

// helperGroup holds the helpers of a snapshot. Apart from allowed, only the main walker uses its fields.
type helperGroup struct {
	all     []helper
	allowed atomic.Int32 // the helpers below this index may run
	running sync.WaitGroup

	cores   int // the number of cores that the process may use
	load    loopLoad
	allBusy bool // the event loops and the main walker need all cores
}

// newWalkers returns the workers for the walkers of all snapshots, starting with the main one.
func (p *Persistence) newWalkers() []*keyspace.Worker {
	walkers := make([]*keyspace.Worker, min(p.cfg.AutoIoThreads, maxWalkers))
	for i := range walkers {
		walkers[i] = p.space.NewWorker()
	}
	return walkers
}

// isWalker reports whether w scans the keyspace for the snapshot, as opposed to running a command.
func (b *BackgroundSave) isWalker(w *keyspace.Worker) bool { return slices.Contains(b.walkers, w) }

// prepareHelpers creates the helpers without starting them. numCPU is the number of CPUs that the process may run on.
func (b *BackgroundSave) prepareHelpers(numCPU int, loops []*netpoll.Loop) {
	g := &b.helpers
	g.cores = numCPU
	if numCPU > 1 {
		g.cores = cores.WithinQuota(numCPU)
	}
	g.all = make([]helper, min(len(b.walkers), g.cores)-1)
	for i := range g.all {
		g.all[i].scan = b.data.NewHelper(b.walkers[1+i])
		g.all[i].compress = b.NewCompressor()
	}
	g.load = loopLoad{loops: loops, last: make([]netpoll.Stats, len(loops))}
	g.load.countActive()
}

// adaptToLoad starts or stops helpers, and chooses the length of the walkers' steps. Only the main walker may call it.
func (b *BackgroundSave) adaptToLoad() {
	g := &b.helpers
	if time.Since(g.load.measured) >= loadInterval {
		active := g.load.countActive()
		if b.pace.enabled { // rdb-key-save-delay is applied by the main walker, after each step
			active = g.cores
		}
		idle := max(g.cores-1-active, 0)
		g.allowed.Store(int32(min(idle, len(g.all))))
		g.allBusy = active != 0 && idle == 0
		b.data.SetLongSteps(active == 0)
	}
	for i := range int(g.allowed.Load()) {
		if h := &g.all[i]; !h.running.Load() && !h.finished && b.helperMayRun(i) {
			h.running.Store(true)
			g.running.Go(crash.Guarded(func() { b.runHelper(i) }))
		}
	}
}

func (b *BackgroundSave) helperMayRun(i int) bool {
	return i < int(b.helpers.allowed.Load()) && !b.IsCanceled() &&
		b.QueuedBytes() < maxHelperBacklog && b.data.FrozenValues() < maxHelperFrozen
}

// runHelper runs helper i until it has finished or must pause.
func (b *BackgroundSave) runHelper(i int) {
	h := &b.helpers.all[i]
	defer h.running.Store(false)
	sliceStart := time.Now()
	for !h.finished && b.helperMayRun(i) {
		if !h.compress() {
			h.finished = !h.scan.Step()
		}
		if time.Since(sliceStart) >= timeSlice {
			b.rest()
			sliceStart = time.Now()
		}
	}
}

// stop stops the helpers for good, and waits for them.
func (g *helperGroup) stop() {
	g.allowed.Store(0)
	g.running.Wait()
	g.all = nil
}

// loopLoad measures which event loops are serving clients.
type loopLoad struct {
	loops    []*netpoll.Loop
	last     []netpoll.Stats // by loop, as of measured
	measured time.Time
}

// countActive returns the number of loops that have needed a core since the previous call.
func (l *loopLoad) countActive() (active int) {
	elapsed := time.Since(l.measured)
	for i, loop := range l.loops {
		now := loop.Stats()
		now.CPUTime = loop.CPUTime()
		if needsCore(now.Reads-l.last[i].Reads, now.CPUTime-l.last[i].CPUTime, elapsed) {
			active++
		}
		l.last[i] = now
	}
	l.measured = time.Now()
	return active
}

// needsCore reports whether a loop that has made the given number of reads and used cpuTime within elapsed is active.
func needsCore(reads uint64, cpuTime, elapsed time.Duration) bool {
	return time.Duration(reads)*loadInterval/activeReads >= elapsed || cpuTime >= elapsed/2
}
