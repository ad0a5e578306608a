package netpoll

import "time"

// balance decides whether the first event loop serves all connections or all loops share them. A single loop behaves
// like a single-threaded server: commands of different clients run in arrival order, and no command waits for another
// thread to wake up. The loops therefore share connections only while one loop would be too slow. Once they share, they
// do so for a minimum time, because migrating connections is costly.
//
//	        saturated for 50 ms, or nearly saturated for a second
//	single ────────────────────────────────────────────────────────> shared
//	       <────────────────────────────────────────────────────────
//	        low load, after at least minShareTime
type balance struct {
	shared       bool
	load         float64       // moving average, over about a second, of the cores used by all loops
	saturatedFor time.Duration // time for which the first loop has been continuously saturated by many connections
	modeAge      time.Duration // time since the mode last changed
}

const (
	// balanceEvery is the minimum sampling interval.
	balanceEvery = 10 * time.Millisecond
	// balanceIdle is the sampling interval while there are few socket reads. At such a low load, querying the CPU clock
	// more often would cost more than serving the clients.
	balanceIdle = 100 * time.Millisecond
	// fullLoad is the fraction of a core at which a loop counts as saturated.
	fullLoad = 0.9
	// fullTime is how long a loop may be saturated before the loops start sharing. It is longer than the bursts of
	// clients that wait for their replies.
	fullTime = 50 * time.Millisecond
	// manyReads is the minimum number of socket reads per sample for a load to count as coming from many connections.
	// Sharing would not help a single connection with slow commands.
	manyReads = 20
	// The loops start sharing at an average load of highLoad, even with few connections, and stop at lowLoad.
	highLoad = 0.8
	lowLoad  = 0.4
	// minShareTime is the minimum time for which the loops share.
	minShareTime = 3 * time.Second
)

// update records one sample: its duration, the CPU time of all loops, and the number of reads by the first loop. It
// reports whether b.shared changed. It uses CPU time rather than wall time, because more loops do not help when other
// processes take the CPU.
func (b *balance) update(elapsed, cpuTime time.Duration, reads uint64) (changed bool) {
	load := float64(cpuTime) / float64(elapsed)
	b.load += (load - b.load) * min(1, elapsed.Seconds())
	b.modeAge += elapsed
	if load >= fullLoad && reads >= manyReads {
		b.saturatedFor += elapsed
	} else {
		b.saturatedFor = 0
	}
	wasShared := b.shared
	if b.shared {
		b.shared = b.modeAge < minShareTime || b.load > lowLoad
	} else {
		b.shared = b.saturatedFor >= fullTime || b.load >= highLoad
	}
	if b.shared == wasShared {
		return false
	}
	b.modeAge = 0
	return true
}
