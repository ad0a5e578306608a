package netpoll

import "time"

// balance decides whether the first loop serves all connections or all loops share them. A single loop behaves like a
// single-threaded server: commands of different clients run in arrival order, and none waits for another thread to wake
// up. The loops therefore share connections only while one loop would be too slow, and for a minimum time, because
// migrating connections is costly.
//
//	        saturated for 50 ms, or nearly saturated for a second
//	single ────────────────────────────────────────────────────────> shared
//	       <────────────────────────────────────────────────────────
//	        low load, after at least minShareTime
type balance struct {
	shared bool
	load   float64       // moving average, over about a second, of the cores used by all loops
	full   time.Duration // how long many connections have continuously saturated the first loop
	since  time.Duration // time since shared last changed
}

const (
	// balanceEvery is the minimum sampling interval.
	balanceEvery = 10 * time.Millisecond
	// balanceIdle is the sampling interval while there are few reads, when reading the CPU clock would dominate the
	// cost.
	balanceIdle = 100 * time.Millisecond
	// fullLoad is the fraction of a core at which a loop counts as saturated.
	fullLoad = 0.9
	// fullTime is how long a loop may be saturated before the loops share. Bursts from clients that wait for their
	// replies are shorter.
	fullTime = 50 * time.Millisecond
	// manyReads is the number of reads per sample that distinguishes many connections from one connection with slow
	// commands, which sharing would not help.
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
func (b *balance) update(passed, cpuTime time.Duration, reads uint64) (changed bool) {
	load := float64(cpuTime) / float64(passed)
	b.load += (load - b.load) * min(1, passed.Seconds())
	b.since += passed
	if load >= fullLoad && reads >= manyReads {
		b.full += passed
	} else {
		b.full = 0
	}
	before := b.shared
	if b.shared {
		b.shared = b.since < minShareTime || b.load > lowLoad
	} else {
		b.shared = b.full >= fullTime || b.load >= highLoad
	}
	if b.shared == before {
		return false
	}
	b.since = 0
	return true
}
