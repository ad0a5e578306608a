package netpoll

import (
	"slices"
	"testing"
)

// redistributed changes the number of active loops, and lets the connections choose their loops. counts is the number
// of connections of each loop. One loop after the other handles all of its connections, which is the order in which
// the loops know least about each other.
func redistributed(counts []int, before, now int) (after []int, moved int) {
	p := &Poll{}
	for i := range counts {
		p.loops = append(p.loops, &Loop{Index: i, poll: p})
	}
	p.SetActive(now)
	after = make([]int, len(counts))
	for i, l := range p.loops {
		for range counts[i] {
			to := l
			if l.tryMigrate(&Conn{activeLoops: int32(before), link: &idleLink{}}, 0) {
				to = l.migrating[len(l.migrating)-1].To
				moved++
			}
			after[to.Index]++
		}
	}
	return after, moved
}

// idleLink is the link of a connection without output.
type idleLink struct{ link }

func (*idleLink) inFlight() int { return 0 }

// A change of the active loops moves about as few connections as possible, and leaves them evenly divided.
func TestOnlySurplusMoves(t *testing.T) {
	for _, total := range []int{2, 3, 7, 16, 50, 1000} {
		counts, before := make([]int, 16), 1
		counts[0] = total
		for _, now := range []int{2, 3, 5, 8, 12, 16, 15, 6, 5, 1} {
			after, moved := redistributed(counts, before, now)
			share := total / now
			slack := 2 + share/10
			if slices.Max(after) > share+slack || slices.Min(after[:now]) < share-slack {
				t.Errorf("from %d to %d loops: %v becomes %v", before, now, counts, after)
			}
			if total <= now && now > before && slices.Max(after) > 1 {
				t.Errorf("from %d to %d loops: connections share a loop in %v", before, now, after)
			}
			gained := 0
			for i := range after {
				gained += max(0, after[i]-counts[i])
			}
			if moved != gained || slices.ContainsFunc(after[now:], func(n int) bool { return n > 0 }) {
				t.Errorf("from %d to %d loops: %d connections move, and %v becomes %v",
					before, now, moved, counts, after)
			}
			counts, before = after, now
		}
	}
}
