package script

import (
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// A script that calculates makes garbage faster than anything else in the server, whose data lies outside Go's heap.
// With the small heap that the server has otherwise the collector would run all the time. So there may be more garbage
// as long as a script runs for long: not in proportion to the heap, which a script can make large, but so many bytes.
const (
	longRun      = 8        // calls of Interrupt, from which on a run is long
	roomEvery    = 64       // calls between two looks at the heap
	garbageBytes = 32 << 20 // that there may be in a long run
	mostPercent  = 800      // of the heap
)

// garbageRoom is what long runs have set, of all interpreters together.
type garbageRoom struct {
	sync.Mutex
	runs    int
	before  int // percent of garbage without them
	percent int
	live    [1]metrics.Sample
}

var garbage = garbageRoom{live: [1]metrics.Sample{{Name: "/gc/heap/live:bytes"}}}

// begin is called once in a long run.
func (g *garbageRoom) begin() {
	g.Lock()
	defer g.Unlock()
	g.runs++
	if g.runs == 1 {
		g.before = debug.SetGCPercent(100)
		g.percent = 100
		g.set()
	}
}

// again is called from time to time in a long run.
func (g *garbageRoom) again() {
	g.Lock()
	defer g.Unlock()
	g.set()
}

func (g *garbageRoom) set() {
	metrics.Read(g.live[:])
	percent := int(min(max(garbageBytes/max(g.live[0].Value.Uint64()/100, 1), 100), mostPercent))
	if g.before < 0 || g.before > percent { // GOGC asks for even fewer collections
		percent = g.before
	}
	if percent != g.percent {
		g.percent = percent
		debug.SetGCPercent(percent)
	}
}

// end is called after a long run.
func (g *garbageRoom) end() {
	g.Lock()
	defer g.Unlock()
	g.runs--
	if g.runs == 0 {
		debug.SetGCPercent(g.before)
	}
}
