package engine

import (
	"testing"
	"time"

	"vermilion/internal/keyspace"
)

// TestTimeoutsAreInOrder checks that timeouts fire in the order of their deadlines, and that the timeouts of served or
// closed clients are harmless.
func TestTimeoutsAreInOrder(t *testing.T) {
	var l timeouts
	lp := &Loop{Engine: &Engine{Space: &keyspace.Space{}}, timeouts: l}
	lp.timer = time.AfterFunc(time.Hour, func() {})
	defer lp.timer.Stop()
	var all []*Blocked
	for i := range 200 {
		b := &Blocked{Deadline: int64(1 + i*7919%200), heapIndex: -1}
		all = append(all, b)
		lp.addTimeout(b)
	}
	lp.addTimeout(&Blocked{heapIndex: -1}) // no timeout
	for i, b := range all {
		if i%3 == 0 {
			lp.removeTimeout(b)
			lp.removeTimeout(b)
		}
	}
	n, last := 0, int64(0)
	for ; len(lp.timeouts) != 0; n++ {
		b := lp.timeouts[0]
		lp.removeTimeout(b)
		if b.Deadline < last {
			t.Errorf("%d after %d", b.Deadline, last)
		}
		last = b.Deadline
	}
	if n != 133 {
		t.Errorf("%d waits ended, want 133", n)
	}
}
