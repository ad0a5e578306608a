package snapshot

import "time"

// Delay implements key-load-delay, which slows loading down so that tests can observe it.
type Delay struct {
	Read func() int // returns the current value of key-load-delay

	// us is the value of key-load-delay as of the last Refresh. A positive value n means a delay of n microseconds per
	// key. A negative value -n means a delay of one microsecond per n keys.
	us        int
	pendingNs int64 // accumulated delay that has not been slept yet
}

// Refresh rereads key-load-delay.
func (d *Delay) Refresh() { d.us = d.Read() }

// On reports whether a delay is configured.
func (d *Delay) On() bool { return d.us != 0 }

// Sleep applies the delay for one key. Delays are accumulated, and Sleep returns at once until they add up to a
// millisecond. When they do, it calls beforeSleep and then sleeps.
func (d *Delay) Sleep(beforeSleep func()) {
	const shortestNs, longestNs = 1e6, 5e7
	if d.us > 0 {
		d.pendingNs += int64(d.us) * 1e3
	} else {
		d.pendingNs += 1e3 / -int64(d.us)
	}
	if d.pendingNs < shortestNs {
		return
	}
	beforeSleep()
	for ; d.pendingNs > 0 && d.On(); d.pendingNs -= longestNs {
		time.Sleep(time.Duration(min(d.pendingNs, longestNs)))
		d.Refresh()
	}
	d.pendingNs = 0
}
