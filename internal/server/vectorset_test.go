package server_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// TestVectorSetWithConcurrentWrites runs unlocked searches concurrently with every operation that changes or deletes
// the set. Each reply must be correct for the elements that it contains.
func TestVectorSetWithConcurrentWrites(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	const loops, commands, elements = 4, 1500, 600
	s := servertest.Start(t, loops)
	var all sync.WaitGroup
	for i := range uint64(loops) {
		c := s.Dial()
		all.Go(func() {
			rng := rand.New(rand.NewPCG(i, 1))
			for range commands {
				name := fmt.Sprint(rng.IntN(elements))
				vector := fmt.Sprintf("VALUES 3 %g %g %g", rng.NormFloat64(), rng.NormFloat64(), rng.NormFloat64())
				switch n := rng.IntN(4000); {
				case n < 2400:
					c.Line(fmt.Sprintf("VADD v %s %s SETATTR {\"n\":%d}", vector, name, rng.IntN(4)))
				case n < 2800:
					c.Line("VREM v " + name)
				case n < 3996:
					r := c.Line("VSIM v " + vector + " WITHATTRIBS FILTER .n==3 COUNT 5")
					for j := 1; j < len(r.Elems); j += 2 {
						if r.Elems[j].Str != `{"n":3}` {
							t.Errorf("%s has the attributes %s", r.Elems[j-1], r.Elems[j])
						}
					}
				default:
					c.Line([]string{"DEL v", "UNLINK v", "FLUSHALL", "RENAME v w"}[n-3996])
				}
			}
		})
	}
	all.Wait()
	c := s.Dial()
	c.Line("DEL v w")
	if r := c.Line("VSIM v VALUES 3 1 2 3"); len(r.Elems) != 0 || strings.HasPrefix(r.Str, "ERR") {
		t.Errorf("after DEL: %s", r)
	}
}

// TestRecallOfVectorSet checks that VINFO reports the recall once a search has been sampled, and that RECALL can
// replace EF.
func TestRecallOfVectorSet(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c, rng := servertest.Start(t, 1).Dial(), rand.New(rand.NewPCG(1, 5))
		vector := func() string {
			return fmt.Sprintf("VALUES 4 %g %g %g %g", rng.Float64(), rng.Float64(), rng.Float64(), rng.Float64())
		}
		for i := range 4000 { // enough elements for searches to use the graph
			c.Line(fmt.Sprint("VADD v ", vector(), " ", i))
		}
		for info := ""; !strings.Contains(info, "recall-searches"); info = c.Line("VINFO v").String() {
			if r := c.Line("VSIM v " + vector() + " COUNT 3 RECALL 0.9"); len(r.Elems) != 3 {
				t.Fatalf("VSIM replied %s", r)
			}
		}
		for _, wrong := range []string{"0", "1.1", "nan", "x", "-1"} {
			if r := c.Line("VSIM v " + vector() + " RECALL " + wrong); r.Str != "ERR invalid RECALL" {
				t.Errorf("RECALL %s: %s", wrong, r)
			}
		}
		query := vector()
		exact, found := c.Line("VSIM v "+query+" TRUTH"), c.Line("VSIM v "+query+" RECALL 1")
		if exact.String() != found.String() {
			t.Errorf("RECALL 1 finds %s, TRUTH %s", found, exact)
		}
	})
}

// TestLinksOfNewElements checks that VLINKS works immediately for an element that VADD has acknowledged.
func TestLinksOfNewElements(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		neighbours := func(name string, commands ...string) (names []string) {
			c.Line("MULTI")
			for _, line := range append(commands, "VLINKS v "+name) {
				c.Line(line)
			}
			levels := c.Line("EXEC").Elems[len(commands)].Elems
			for _, n := range levels[len(levels)-1].Elems {
				names = append(names, n.Str)
			}
			slices.Sort(names)
			return names
		}
		got := neighbours("a", "VADD v VALUES 2 1 0 a", "VADD v VALUES 2 1 1 b", "VADD v VALUES 2 0 1 c")
		if !slices.Equal(got, []string{"b", "c"}) {
			t.Errorf("in a set of three, a has the neighbors %v", got)
		}
		for i := range 30 {
			c.Line(fmt.Sprintf("VADD v VALUES 2 -1 %d far%d", i, i))
		}
		for i := range 10 {
			name := fmt.Sprint("near", i)
			got := neighbours("a", fmt.Sprintf("VADD v VALUES 2 1 %g %s", -1+float64(i)/11, name))
			if !slices.Contains(got, name) {
				t.Errorf("a has the neighbors %v, which lack %s", got, name)
			}
		}
	})
}
