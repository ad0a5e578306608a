package registry

import (
	"errors"
	"testing"
)

// A key that fails on a write during a backfill is not counted again when the backfill reaches it.
func TestFailureDuringBackfillIsCountedOnce(t *testing.T) {
	g, err := &Generation{backfill: new(backfill)}, errors.New("no number")
	var f failures
	f.record(g, []byte("a"), err, false)
	f.record(g, []byte("a"), err, true)
	f.record(g, []byte("b"), err, true)
	if got := f.get("").Count; got != 2 {
		t.Errorf("%d failures while the index is filled, want 2", got)
	}
	f.backfillDone()
	f.record(g, []byte("a"), err, true)
	if got := f.get("").Count; got != 3 {
		t.Errorf("%d failures after the next scan, want 3", got)
	}
}
