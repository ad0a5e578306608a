package netpoll

import (
	"sync/atomic"
	"time"
)

// Stats are counts since the start.
type Stats struct {
	Opened   uint64        // connections
	Worked   time.Duration // processor time of the loops
	Turns    uint64        // of the loops, without those in which there was nothing to do
	Waits    uint64        // system calls that wait for events
	Reads    uint64        // system calls that read (calls of Read for a net.Conn)
	Writes   uint64        // system calls that write (hand-overs for a net.Conn)
	BytesIn  uint64
	BytesOut uint64
}

// stats is a loop's Stats for other goroutines: stored by the loop before it sleeps and at each tick.
type stats struct {
	opened, turns, waits, reads, writes, bytesIn, bytesOut atomic.Uint64
}

func (l *Loop) publish() {
	p, c := &l.published, &l.count
	p.opened.Store(c.Opened)
	p.turns.Store(c.Turns)
	p.waits.Store(c.Waits)
	p.reads.Store(c.Reads)
	p.writes.Store(c.Writes)
	p.bytesIn.Store(c.BytesIn)
	p.bytesOut.Store(c.BytesOut)
}

// Stats returns the loop's counts, at most a tick old. It leaves out Worked, which takes a system call.
func (l *Loop) Stats() Stats {
	p := &l.published
	return Stats{
		Opened: p.opened.Load(), Turns: p.turns.Load(), Waits: p.waits.Load(), Reads: p.reads.Load(),
		Writes: p.writes.Load(), BytesIn: p.bytesIn.Load(), BytesOut: p.bytesOut.Load(),
	}
}

// Stats returns the sum over all loops.
func (p *Poll) Stats() Stats {
	var sum Stats
	for _, l := range p.loops {
		s := l.Stats()
		sum.Opened += s.Opened
		sum.Worked += l.Worked()
		sum.Turns += s.Turns
		sum.Waits += s.Waits
		sum.Reads += s.Reads
		sum.Writes += s.Writes
		sum.BytesIn += s.BytesIn
		sum.BytesOut += s.BytesOut
	}
	return sum
}
