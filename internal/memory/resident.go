package memory

// What is not measured can exceed its allowance: a buffer that was freed stays resident until the next garbage
// collection, while the data already grows into its place. Close to the capacity, the process therefore also watches
// its resident memory. It releases all that it can, and counts what remains.

var (
	// residentMargin, a part of the capacity, is for the copies that a large command makes between two checks: in the
	// keyspace, for the replicas and for the journal.
	residentMargin = allowance{3, 36}
	// releaseStep, also a part of the capacity, is the growth after which releasing memory is worth another try.
	releaseStep = allowance{1, 2}
)

// A Gauge follows the resident memory of a process. Its sizes are in bytes.
type Gauge struct {
	Capacity int64 // 0 if unknown
	released int64 // what was resident after the last release
	ceiling  int64
}

func (g *Gauge) bound() int64 { return max(g.Capacity-residentMargin.of(g.Capacity), g.Capacity/4*3) }

// Observe reports whether the process must return its free memory to the operating system, and then call Released.
func (g *Gauge) Observe(resident int64) (mustRelease bool) {
	step := releaseStep.of(g.Capacity)
	if resident < g.bound()-step {
		g.released, g.ceiling = 0, 0
	}
	return g.Capacity != 0 && resident > max(g.bound(), g.released+step)
}

// Released records the resident memory after a release, and the usage at that time.
func (g *Gauge) Released(resident int64, u Usage) {
	g.released, g.ceiling = resident, max(u.total()+g.bound()-resident, 1)
}

// Ceiling returns what the measured consumers can have beside the rest of the process, or 0 if there is room.
func (g *Gauge) Ceiling() int64 { return g.ceiling }

// Below returns the limit that also keeps to the Ceiling of a Gauge. That never lowers maxmemory.
func (l Limit) Below(ceiling int64) Limit {
	if ceiling != 0 && ceiling < l.ceiling {
		l.ceiling = ceiling
		if l.implicit {
			l.bytes = min(l.bytes, ceiling)
		}
	}
	return l
}
