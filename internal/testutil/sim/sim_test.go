package sim

import (
	"slices"
	"testing"
	"time"
)

// TestMessages checks that messages arrive in order and that the simulation is deterministic.
func TestMessages(t *testing.T) {
	run := func(seed uint64) (got []int, times []time.Duration) {
		w := New(seed)
		a, b := w.AddNode(), w.AddNode()
		for i := range 100 {
			a.Send(b, func() { got, times = append(got, i), append(times, w.Elapsed()) })
		}
		w.Run(time.Second)
		return got, times
	}
	got, times := run(1)
	if len(got) != 100 || !slices.IsSorted(got) {
		t.Errorf("arrived: %v", got)
	}
	if _, again := run(1); !slices.Equal(times, again) {
		t.Error("the same seed gave different simulations")
	}
	if _, other := run(2); slices.Equal(times, other) {
		t.Error("different seeds gave the same simulation")
	}
}

func TestLostMessages(t *testing.T) {
	for name, harm := range map[string]func(w *World, a, b *Node){
		"cut before":       func(w *World, a, b *Node) { w.Cut(b, a) },
		"split":            func(w *World, a, b *Node) { w.Split(a) },
		"crashed receiver": func(w *World, a, b *Node) { b.Crash() },
		"crashed sender":   func(w *World, a, b *Node) { a.Crash() },
		"chance":           func(w *World, a, b *Node) { w.Loss = 1 },
		"new receiver":     func(w *World, a, b *Node) { a.After(0, func() { b.Crash(); b.Start() }) },
		"sender gone":      func(w *World, a, b *Node) { b.After(0, a.Crash) },
		"cut on the way":   func(w *World, a, b *Node) { b.After(0, func() { w.Cut(a, b) }) },
	} {
		w := New(1)
		a, b := w.AddNode(), w.AddNode()
		harm(w, a, b)
		a.Send(b, func() { t.Errorf("%s: the message arrived", name) })
		w.Run(time.Second)
	}
	w := New(1)
	a, b, c := w.AddNode(), w.AddNode(), w.AddNode()
	arrived := 0
	w.Split(a, b)
	a.Send(b, func() { arrived++ })
	w.Heal()
	a.Send(c, func() { arrived++ })
	w.Cut(a, b)
	w.Join(a, b)
	a.Send(b, func() { arrived++ })
	w.Run(time.Second)
	if arrived != 3 {
		t.Errorf("%d of 3 messages arrived", arrived)
	}
}

func TestClocksAndTimers(t *testing.T) {
	w := New(1)
	n := w.AddNode()
	var at []time.Duration
	n.Every(time.Second, func() { at = append(at, w.Elapsed()) })
	n.After(2500*time.Millisecond, func() { n.Freeze(2 * time.Second) })
	w.Run(5 * time.Second)
	want := []time.Duration{time.Second, 2 * time.Second, 4500 * time.Millisecond}
	if !slices.Equal(at, want) {
		t.Errorf("ticks at %v, want %v", at, want)
	}
	before := n.Now()
	n.Jump(-time.Hour)
	w.Run(time.Minute)
	if got := n.Now().Sub(before); got != time.Minute-time.Hour {
		t.Errorf("the clock moved by %v", got)
	}
	n.Crash()
	ticks := len(at)
	w.Run(time.Minute)
	n.Start()
	if len(at) != ticks || !n.Up() {
		t.Errorf("ticked %d times after its end", len(at)-ticks)
	}
}
