package script

import (
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// The server keeps its data outside the Go heap, so the heap is small, and a compute-heavy script would trigger garbage
// collection constantly. GOGC is therefore raised while a long script runs.
//
// A script can make the heap large, and a fixed high GOGC would then waste a lot of memory. GOGC is therefore adjusted
// as the heap changes, so that a roughly constant amount of garbage accumulates between collections.
//
// The VM calls its Interrupt hook periodically, so the number of those calls serves as the measure of a script's run
// time.
const (
	longRun          = 8        // number of Interrupt calls after which a run counts as long
	gcUpdateInterval = 64       // number of Interrupt calls between two GOGC adjustments
	garbageBytes     = 32 << 20 // target amount of garbage between collections
	maxGCPercent     = 800      // upper limit for GOGC
)

// gcTuner raises GOGC while any VM is running a long script.
type gcTuner struct {
	sync.Mutex
	runs         int
	savedPercent int // GOGC before the first long run began
	percent      int
	live         [1]metrics.Sample
}

var tuner = gcTuner{live: [1]metrics.Sample{{Name: "/gc/heap/live:bytes"}}}

// gcTuningEnabled is set by EnableGCTuning.
var gcTuningEnabled bool

// EnableGCTuning lets long scripts raise GOGC. That affects the whole process, so a server that runs inside another
// program must not call it. It must be called before any script runs.
func EnableGCTuning() { gcTuningEnabled = true }

// begin registers a long run.
func (g *gcTuner) begin() {
	g.Lock()
	defer g.Unlock()
	g.runs++
	if g.runs == 1 {
		g.savedPercent = debug.SetGCPercent(100)
		g.percent = 100
		g.updateLocked()
	}
}

// update adjusts GOGC to the current live heap size. Long runs call it periodically.
func (g *gcTuner) update() {
	g.Lock()
	defer g.Unlock()
	g.updateLocked()
}

func (g *gcTuner) updateLocked() {
	metrics.Read(g.live[:])
	percent := int(min(max(garbageBytes/max(g.live[0].Value.Uint64()/100, 1), 100), maxGCPercent))
	// the original GOGC is off or higher than the target, so keep it
	if g.savedPercent < 0 || g.savedPercent > percent {
		percent = g.savedPercent
	}
	if percent != g.percent {
		g.percent = percent
		debug.SetGCPercent(percent)
	}
}

// end unregisters a long run, and restores GOGC if it was the last one.
func (g *gcTuner) end() {
	g.Lock()
	defer g.Unlock()
	g.runs--
	if g.runs == 0 {
		debug.SetGCPercent(g.savedPercent)
	}
}
