package types

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/storage/entry"
)

// TestIncrementalCopy checks that a copy made in steps equals the source, and that an abandoned copy leaks nothing.
func TestIncrementalCopy(t *testing.T) {
	a, into := pairsArena(t), pairsArena(t)
	empty := into.Used()
	for _, typ := range []entry.Type{entry.Hash, entry.Set, entry.ZSet, entry.List, entry.Stream, entry.Array} {
		t.Run(typ.String(), rapid.MakeCheck(func(t *rapid.T) {
			before := a.Used()
			s, r := newSubject(t, a, typ)
			for range rapid.IntRange(1, 40).Draw(t, "changes") {
				s.change()
			}
			want := s.content()

			c := BeginCopy(into, a, s.e)
			steps := rapid.IntRange(0, 30).Draw(t, "steps")
			for ; steps > 0 && !c.Step(rapid.IntRange(1, 20).Draw(t, "n"), rapid.IntRange(1, 5000).Draw(t, "bytes")); steps-- {
			}
			if steps > 0 {
				shape := entry.ShapeOf(s.e)
				copied := into.Alloc(shape.Size())
				twin := shape.Init(into, copied, []byte("k"))
				c.Attach(twin)
				if got := (&subject{t: t, a: into, e: twin}).content(); !slices.Equal(got, want) {
					t.Fatalf("the copy is %q, want %q", got, want)
				}
				into.Free(copied)
			}
			for d := c.Partial(); !FreeStep(into, &d, 10); {
			}
			if into.Used() != empty {
				t.Fatalf("the copy leaked %d bytes", into.Used()-empty)
			}
			if got := s.content(); !slices.Equal(got, want) {
				t.Fatalf("the value is %q after it was copied, was %q", got, want)
			}
			Free(a, s.e)
			a.Free(r)
			if a.Used() != before {
				t.Fatalf("leaked %d bytes", a.Used()-before)
			}
		}))
	}
}

func TestIncrementalCopyOfString(t *testing.T) {
	a := pairsArena(t)
	shape := entry.Shape{Type: entry.String, StrLen: 100_000}
	e, twin := shape.Init(a, a.Alloc(shape.Size()), nil), shape.Init(a, a.Alloc(shape.Size()), nil)
	text := bytes.Repeat([]byte("0123456789"), 10_000)
	e.SetRoot(a.Alloc(len(text)))
	e.SetStringLen(len(text))
	copy(a.View(e.Root(), len(text)), text)

	c, steps := BeginCopy(a, a, e), 1
	for ; !c.Step(1, 30_000); steps++ {
	}
	c.Attach(twin)
	if got := a.View(twin.Root(), twin.StringLen()); !bytes.Equal(got, text) || steps != 4 {
		t.Errorf("%d bytes were copied in %d steps", len(got), steps)
	}
}

// TestCopyStepRespectsMemoryLimit checks that a step allocates no more than it announced, even if one bucket has
// several large fields. Otherwise a nearly full arena would crash the process.
func TestCopyStepRespectsMemoryLimit(t *testing.T) {
	const fields, size, step = 20, 300_000, 50_000
	a, into := pairsArena(t), pairsArena(t)
	shape := entry.Shape{Type: entry.Hash, Encoding: entry.HashTable}
	e := shape.Init(a, a.Alloc(shape.Size()), nil)
	e.SetRoot(newRootTable(a))
	for i := range fields {
		HashOf(a, e).Set([]byte{byte(i)}, make([]byte, size), HashLimits{})
	}
	c := BeginCopy(into, a, e)
	for done := false; !done; {
		before := into.Used()
		done = c.Step(100, step)
		if took := int(into.Used() - before); took > 2*step+c.MaxOvershoot() {
			t.Fatalf("a step allocated %d bytes, want at most %d", took, 2*step+c.MaxOvershoot())
		}
	}
	if copied := rootTable(into, c.Partial().Root).Len(); copied != fields {
		t.Errorf("%d fields were copied", copied)
	}
}

// TestPendingEntriesInSteps checks that neither a copy nor a snapshot handles a long pending entries list at once.
func TestPendingEntriesInSteps(t *testing.T) {
	const entries, step = 3000, 10
	a := pairsArena(t)
	temp := NewTempStream(a)
	defer temp.Free()
	g := temp.NewGroup([]byte("group"), StreamID{}, -1)
	consumer := g.NewConsumer([]byte("consumer"), 1)
	for i := range uint64(entries / 2) {
		g.Deliver(StreamID{Ms: i + 1}, consumer, 1, 1)
		g.AddReleased(StreamID{Ms: entries - i}, 1)
	}

	c, steps := BeginCopy(a, a, temp.holder), 1
	for ; !c.Step(step, 1<<30); steps++ {
	}
	FreeDetached(a, c.Partial())
	if steps < entries/step {
		t.Errorf("%d entries were copied in %d steps", entries, steps)
	}

	f := Freeze(a, temp.holder)
	for done := false; !done; {
		var r reader
		done = f.Step(step, &r)
		if len(r.content) > 4*step {
			t.Fatalf("a step of %d read %d items", step, len(r.content))
		}
	}
}
