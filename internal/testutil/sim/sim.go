// Package sim is a deterministic discrete-event simulator for testing distributed protocols. It models nodes, clocks,
// timers and messages, with crashes, partitions, stalls and clock jumps. All randomness derives from one seed, and
// simulated hours take seconds, so a test can search for a rare schedule that violates an invariant and then replay it.
//
//	node A ── Send ──> delay, in order ──> node B      lost if the link is cut or either node crashes
//	   │                                     │
//	 After, Now                            Crash, Start, Freeze, Jump
//
// The protocol under test must be a state machine without I/O. The test calls it from timers and message deliveries,
// and performs the actions that it requests. Everything runs on the goroutine that calls [World.Run].
package sim

import (
	"container/heap"
	"math/rand/v2"
	"time"
)

// World holds the nodes, the network and the event queue of a simulation.
type World struct {
	Rand *rand.Rand // the simulation's random source, which the test should also use

	MinDelay, MaxDelay time.Duration // range of message latency; New sets 0.1 to 5 ms
	Loss               float64       // probability that a message is dropped

	now    time.Duration // elapsed simulated time
	queue  events
	serial int
	nodes  []*Node
	cut    map[[2]int]bool
}

// New returns a world without nodes. The same seed gives the same simulation.
func New(seed uint64) *World {
	return &World{
		Rand:     rand.New(rand.NewPCG(seed, 0)),
		MinDelay: 100 * time.Microsecond,
		MaxDelay: 5 * time.Millisecond,
		cut:      make(map[[2]int]bool),
	}
}

// start is the initial time of all clocks.
var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// Elapsed returns the elapsed simulated time.
func (w *World) Elapsed() time.Duration { return w.now }

// Run advances the simulation by d.
func (w *World) Run(d time.Duration) {
	end := w.now + d
	for len(w.queue) > 0 && w.queue[0].at <= end {
		e := heap.Pop(&w.queue).(event)
		w.now = e.at
		switch n := e.node; {
		case n.incarnation != e.incarnation:
		case n.frozenUntil > w.now:
			e.at = n.frozenUntil // delay the event; it keeps its serial number, which orders events with the same time
			heap.Push(&w.queue, e)
		default:
			e.fn()
		}
	}
	w.now = end
}

// Cut drops all messages between two nodes.
func (w *World) Cut(a, b *Node) { w.cut[pair(a, b)] = true }

// Join undoes Cut for two nodes.
func (w *World) Join(a, b *Node) { delete(w.cut, pair(a, b)) }

// Split partitions the given nodes from all others. Other links are not affected.
func (w *World) Split(side ...*Node) {
	inside := make(map[*Node]bool, len(side))
	for _, n := range side {
		inside[n] = true
	}
	for _, a := range side {
		for _, b := range w.nodes {
			if !inside[b] {
				w.Cut(a, b)
			}
		}
	}
}

// Heal restores all links.
func (w *World) Heal() { clear(w.cut) }

func pair(a, b *Node) [2]int { return [2]int{min(a.ID, b.ID), max(a.ID, b.ID)} }

// event is a scheduled action on a node. It is discarded if the node crashes first.
type event struct {
	at          time.Duration
	serial      int // orders events with the same time
	node        *Node
	incarnation int
	fn          func()
}

type events []event

func (q events) Len() int { return len(q) }
func (q events) Less(i, j int) bool {
	return q[i].at < q[j].at || (q[i].at == q[j].at && q[i].serial < q[j].serial)
}
func (q events) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *events) Push(e any)   { *q = append(*q, e.(event)) }
func (q *events) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	(*q)[last] = event{}
	*q = (*q)[:last]
	return e
}

func (w *World) schedule(at time.Duration, n *Node, fn func()) {
	w.serial++
	heap.Push(&w.queue, event{at, w.serial, n, n.incarnation, fn})
}
