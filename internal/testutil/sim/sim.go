// Package sim is a small deterministic world for tests of distributed protocols: nodes with clocks, timers and
// messages, and all that goes wrong with them. Everything random comes from one seed, and hours pass in seconds, so a
// test can look for the one schedule in a thousand that breaks a rule, and then run it again.
//
//	node A ── Send ──> delay, in order ──> node B      lost if the pair is cut, or either end crashes meanwhile
//	   │                                     │
//	 After, Now                            Crash, Start, Freeze, Jump
//
// A protocol under test is a state machine without sockets and clocks: the test's nodes call it in timers and when
// messages arrive, and carry out what it asks for. All of it runs on the goroutine that calls [World.Run].
package sim

import (
	"container/heap"
	"math/rand/v2"
	"time"
)

// World is the nodes, the network between them, and what is going to happen.
type World struct {
	Rand *rand.Rand // for the test's own choices as well

	MinDelay, MaxDelay time.Duration // of a message; New sets 0.1 and 5 ms
	Loss               float64       // the share of messages that never arrive

	now    time.Duration // since the beginning
	queue  events
	serial int
	nodes  []*Node
	cut    map[[2]int]bool
}

// New makes a world without nodes. Two of the same seed go the same way.
func New(seed uint64) *World {
	return &World{
		Rand:     rand.New(rand.NewPCG(seed, 0)),
		MinDelay: 100 * time.Microsecond,
		MaxDelay: 5 * time.Millisecond,
		cut:      make(map[[2]int]bool),
	}
}

// start is what clocks show when a world begins.
var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// Elapsed is how long the world has been running.
func (w *World) Elapsed() time.Duration { return w.now }

// Run lets d pass.
func (w *World) Run(d time.Duration) {
	end := w.now + d
	for len(w.queue) > 0 && w.queue[0].at <= end {
		e := heap.Pop(&w.queue).(event)
		w.now = e.at
		switch n := e.node; {
		case n.life != e.life:
		case n.frozen > w.now:
			e.at = n.frozen // with its old number, so that the order stays
			heap.Push(&w.queue, e)
		default:
			e.do()
		}
	}
	w.now = end
}

// Cut makes the network lose what two nodes send to each other.
func (w *World) Cut(a, b *Node) { w.cut[pair(a, b)] = true }

// Join ends what Cut did to two nodes.
func (w *World) Join(a, b *Node) { delete(w.cut, pair(a, b)) }

// Split cuts the network between those named and all others, and leaves the rest of it alone.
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

// Heal ends all cuts.
func (w *World) Heal() { clear(w.cut) }

func pair(a, b *Node) [2]int { return [2]int{min(a.ID, b.ID), max(a.ID, b.ID)} }

// event is something that happens to a node, unless it has crashed since it was planned.
type event struct {
	at     time.Duration
	serial int // order among events of the same time
	node   *Node
	life   int
	do     func()
}

type events []event

func (q events) Len() int { return len(q) }
func (q events) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].serial < q[j].serial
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

func (w *World) plan(at time.Duration, n *Node, do func()) {
	w.serial++
	heap.Push(&w.queue, event{at, w.serial, n, n.life, do})
}
