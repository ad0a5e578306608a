package restore

import (
	"net"
	"testing"
)

// The exit of the server closes the listener, which is a consequence and not the cause.
func TestExplainEarlyExit(t *testing.T) {
	s := &scratch{parent: t.Context(), ctx: t.Context(), abort: func(error) {}, exited: make(chan struct{})}
	s.warnings = []string{"bad option"}
	close(s.exited)
	err := s.explain(&net.OpError{Op: "accept", Err: net.ErrClosed})
	if want := "the temporary server reports: bad option"; err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
}
