package keyspace

import "vermilion/internal/base/invariants"

// Each worker keeps its own statistics, so that no counter is shared on the path of a command. A survey reads such
// state without closing the gate. It visits one worker at a time, by taking that worker's mutex of the gate, while all
// other workers keep running. Each visit sees a state between two batches of commands, so it includes every command
// that has been answered. The visits together are not a point-in-time view.

// Survey calls f, which may call Visit and VisitAll. Meanwhile no other worker holds the gate exclusively or runs a
// survey, so f may also access state that is reserved for surveys and the exclusive holder of the gate.
//
// w must be inside the gate and hold no stripe locks. Unless it holds the gate exclusively, it leaves the gate for a
// moment before f is called. f must not close the gate.
func (w *Worker) Survey(f func()) {
	if w.closed {
		f()
		return
	}
	w.Leave()
	w.s.gateMu.Lock()
	defer w.s.gateMu.Unlock()
	w.Enter()
	w.surveying = true
	defer func() { w.surveying = false }()
	f()
}

// Visit calls f while the owner of another worker is kept outside the gate. f may access the state that this owner
// uses inside the gate, and should be brief. w must run a survey and hold no stripe locks, or hold the gate
// exclusively.
func (w *Worker) Visit(other *Worker, f func()) {
	if w.closed || w == other {
		f()
		return
	}
	if invariants.Enabled {
		w.mustHoldNone("visits another")
		if !w.surveying {
			panic("BUG: keyspace: a worker visits another outside a survey")
		}
	}
	other.gate.Lock()
	defer other.gate.Unlock()
	f()
}

// VisitAll visits each worker, including w.
func (w *Worker) VisitAll(f func(other *Worker)) {
	for _, other := range w.s.workers {
		w.Visit(other, func() { f(other) })
	}
}
