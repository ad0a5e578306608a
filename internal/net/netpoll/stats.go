package netpoll

import (
	"sync/atomic"
	"time"
)

// Stats holds cumulative counters.
type Stats struct {
	Opened   uint64        // connections opened
	CPUTime  time.Duration // CPU time of the loops
	Turns    uint64        // loop iterations, excluding idle ones
	Waits    uint64        // system calls that wait for events
	Reads    uint64        // read system calls; for a net.Conn, calls of its Read method
	Writes   uint64        // write system calls; for a net.Conn, batches of output passed to its writer goroutine
	BytesIn  uint64
	BytesOut uint64
}

// stats is an atomic copy of a loop's Stats for other goroutines. The loop updates it before sleeping and before each
// call of Handler.Tick.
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

// Stats returns the loop's counters as of its last sleep or call of Handler.Tick. It leaves CPUTime zero, because
// reading the CPU time needs a system call.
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
		sum.CPUTime += l.CPUTime()
		sum.Turns += s.Turns
		sum.Waits += s.Waits
		sum.Reads += s.Reads
		sum.Writes += s.Writes
		sum.BytesIn += s.BytesIn
		sum.BytesOut += s.BytesOut
	}
	return sum
}
