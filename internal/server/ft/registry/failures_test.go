package registry

import (
	"errors"
	"testing"
)

// TestFailureOfTwoFinders: a key that was written while an index is filled, and that the scan finds again, fails once.
func TestFailureOfTwoFinders(t *testing.T) {
	g, err := &Generation{scan: new(scan)}, errors.New("no number")
	var f failures
	f.note(g, []byte("a"), err, false)
	f.note(g, []byte("a"), err, true)
	f.note(g, []byte("b"), err, true)
	if got := f.get("").Count; got != 2 {
		t.Errorf("%d failures while the index is filled, want 2", got)
	}
	f.filled()
	f.note(g, []byte("a"), err, true)
	if got := f.get("").Count; got != 3 {
		t.Errorf("%d failures after the next scan, want 3", got)
	}
}
