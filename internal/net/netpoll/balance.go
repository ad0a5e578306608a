package netpoll

import "time"

// balance decides whether the first loop serves all connections or all loops share them. One loop gives clients what a
// server with one thread gives them: commands of different clients run in the order in which they arrive, and none
// waits until another thread wakes up. So the loops share only while one would be too slow, and for a while afterwards,
// because moving connections has a price.
//
//	            full for 50 ms, or nearly so for a second
//	together ────────────────────────────────────────────> shared
//	         <────────────────────────────────────────────
//	            little to do, for shareLeast at least
type balance struct {
	shared bool
	load   float64       // cores that all loops use together: the mean of the last second or so
	full   time.Duration // how long many connections have kept the first loop busy without a pause
	since  time.Duration // how long shared has been as it is
}

const (
	// balanceEvery is the shortest time that is looked at.
	balanceEvery = 10 * time.Millisecond
	// balanceIdle takes its place while little is read: asking for the processor time takes longer than the reading.
	balanceIdle = 100 * time.Millisecond
	// fullLoad is the part of a core that a loop uses which many connections keep busy.
	fullLoad = 0.9
	// fullTime is how long the load may be full before the loops share: clients that wait for their replies cause
	// bursts that are over by then.
	fullTime = 50 * time.Millisecond
	// manyReads tells many connections from one whose commands take long: there is nothing to share then.
	manyReads = 20
	// At a mean load of highLoad the loops share, even if a few connections cause it; at lowLoad they stop.
	highLoad = 0.8
	lowLoad  = 0.4
	// shareLeast is how long the loops share at least.
	shareLeast = 3 * time.Second
)

// note is told of a time that has just passed: how much processor time the loops have used in it together, and how
// often the first one has read. It says whether shared has changed. A loop that other processes keep from running is no
// reason to share: further loops would wait, too.
func (b *balance) note(passed, worked time.Duration, reads uint64) (changed bool) {
	load := float64(worked) / float64(passed)
	b.load += (load - b.load) * min(1, passed.Seconds())
	b.since += passed
	if load >= fullLoad && reads >= manyReads {
		b.full += passed
	} else {
		b.full = 0
	}
	before := b.shared
	if b.shared {
		b.shared = b.since < shareLeast || b.load > lowLoad
	} else {
		b.shared = b.full >= fullTime || b.load >= highLoad
	}
	if b.shared == before {
		return false
	}
	b.since = 0
	return true
}
