package engine

import (
	"testing"

	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
)

// releaseAtEnd frees an engine's memory at the end of the test. Under the race detector that memory is in the Go heap,
// where it would distort the measurements of later tests.
func releaseAtEnd(t *testing.T, e *Engine) {
	t.Cleanup(func() {
		w := e.Space.NewWorker()
		w.CloseGate()
		e.Space.Release(w)
	})
}

// A later pause can extend and tighten the current one, but never shorten or relax it.
func TestPauseGrows(t *testing.T) {
	srv, err := New(config.Defaults(), logfile.New())
	if err != nil {
		t.Fatal(err)
	}
	releaseAtEnd(t, srv)
	for _, tt := range []struct {
		kind     pauseKind
		ms       int64
		wantKind pauseKind
		wantEnd  int64
	}{{PauseWrite, 0, NotPaused, 0}, {PauseWrite, 500, PauseWrite, 1500}, {PauseWrite, 200, PauseWrite, 1500},
		{PauseAll, 100, PauseAll, 1500}, {PauseWrite, 900, PauseAll, 1900}, {PauseWrite, 0, PauseAll, 1900}} {
		w := srv.Space.NewWorker()
		w.CloseGate()
		srv.PauseClients(pausedByClient, tt.kind, 1000, 1000+tt.ms)
		p := srv.Pause
		w.OpenAndLeave()
		if p.Kind != tt.wantKind || p.end != tt.wantEnd {
			t.Errorf("after %d for %d ms: %+v", tt.kind, tt.ms, p)
		}
	}
}
