package netpoll

import "time"

// balance decides between two modes: in single mode the first event loop serves all connections, and in shared mode the
// connections are spread over all loops. A single loop behaves like a single-threaded server: commands of different
// clients run in arrival order, and no command waits for another thread to wake up. Shared mode is therefore used only
// while one loop would be too slow. It lasts for a minimum time, because each change of mode migrates connections,
// which is costly.
//
//	        saturated for 50 ms, or nearly saturated for a second
//	single ────────────────────────────────────────────────────────> shared
//	       <────────────────────────────────────────────────────────
//	        low load, after at least minShareTime
type balance struct {
	shared       bool
	load         float64       // CPU usage of all loops together, in cores, averaged over about a second
	saturatedFor time.Duration // time for which the first loop has been continuously saturated by many connections
	modeAge      time.Duration // time since the mode last changed
}

const (
	// minSampleInterval is the minimum time between two samples of the load.
	minSampleInterval = 10 * time.Millisecond
	// idleSampleInterval is the sampling interval while there are few socket reads. At such a low load, querying the
	// CPU clock more often would cost more than serving the clients.
	idleSampleInterval = 100 * time.Millisecond
	// saturatedLoad is the fraction of a core at which a loop counts as saturated.
	saturatedLoad = 0.9
	// maxSaturatedTime is how long the first loop may be saturated before shared mode starts. Clients that wait for
	// each reply saturate the loop only for shorter periods, so they do not trigger shared mode.
	maxSaturatedTime = 50 * time.Millisecond
	// manyReads is the minimum number of socket reads per sample for a load to count as coming from many connections.
	// Saturation with fewer reads is ignored, because more loops would not help a single connection with slow commands.
	manyReads = 20
	// Shared mode starts when the average load reaches highLoad, even with few connections. It ends when the average
	// falls to lowLoad. Both are fractions of a core.
	highLoad = 0.8
	lowLoad  = 0.4
	// minShareTime is the minimum duration of shared mode.
	minShareTime = 3 * time.Second
)

// update records one sample of the load, and reports whether b.shared changed. elapsed is the duration of the sample.
// During that time, all loops together used cpuTime, and the first loop made numReads socket reads.
//
// The load is measured in CPU time rather than in the wall-clock time for which a loop is busy. A loop also looks busy
// when other processes take its CPU, and more loops would not help in that case.
func (b *balance) update(elapsed, cpuTime time.Duration, numReads uint64) (changed bool) {
	load := float64(cpuTime) / float64(elapsed)
	b.load += (load - b.load) * min(1, elapsed.Seconds())
	b.modeAge += elapsed
	if load >= saturatedLoad && numReads >= manyReads {
		b.saturatedFor += elapsed
	} else {
		b.saturatedFor = 0
	}
	wasShared := b.shared
	if b.shared {
		b.shared = b.modeAge < minShareTime || b.load > lowLoad
	} else {
		b.shared = b.saturatedFor >= maxSaturatedTime || b.load >= highLoad
	}
	if b.shared == wasShared {
		return false
	}
	b.modeAge = 0
	return true
}
