package ft

import (
	"errors"
	"testing"
)

// TestFailureOfTwoFinders: a key that was written while an index is filled, and that the scan finds again, fails once.
func TestFailureOfTwoFinders(t *testing.T) {
	e, err := &edition{scan: new(scan)}, errors.New("no number")
	var f failures
	f.note(e, []byte("a"), err, false)
	f.note(e, []byte("a"), err, true)
	f.note(e, []byte("b"), err, true)
	if got := f.get("").count; got != 2 {
		t.Errorf("%d failures while the index is filled, want 2", got)
	}
	f.filled()
	f.note(e, []byte("a"), err, true)
	if got := f.get("").count; got != 3 {
		t.Errorf("%d failures after the next scan, want 3", got)
	}
}
