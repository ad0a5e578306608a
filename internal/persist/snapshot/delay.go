package snapshot

import "time"

// Delay implements key-load-delay, which slows loading down so that tests can observe it.
type Delay struct {
	Read func() int // returns the current value of the parameter

	// the parameter as of the last Refresh: n means n microseconds per key, -n means one microsecond per n keys
	us     int
	owedNs int64 // accumulated delay that has not been slept yet
}

// Refresh rereads the parameter.
func (d *Delay) Refresh() { d.us = d.Read() }

// On reports whether a delay is configured.
func (d *Delay) On() bool { return d.us != 0 }

// Sleep applies the delay for one key. Delays are accumulated until they reach a millisecond. Sleep calls before each
// time it is about to sleep.
func (d *Delay) Sleep(before func()) {
	const shortestNs, longestNs = 1e6, 5e7
	if d.us > 0 {
		d.owedNs += int64(d.us) * 1e3
	} else {
		d.owedNs += 1e3 / -int64(d.us)
	}
	if d.owedNs < shortestNs {
		return
	}
	before()
	for ; d.owedNs > 0 && d.On(); d.owedNs -= longestNs {
		time.Sleep(time.Duration(min(d.owedNs, longestNs)))
		d.Refresh()
	}
	d.owedNs = 0
}
