package engine

import (
	"sync"
	"testing"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
)

// The subsystems are notified once of each stall or clock step, by whichever thread detects it, before any thread
// continues.
func TestStallsAndClockStepsAreDetected(t *testing.T) {
	for _, tt := range []struct{ still, set, wantStill, wantSet time.Duration }{
		{0, 0, 0, 0},
		{stallThreshold / 2, clockStepThreshold / 2, 0, 0},
		{time.Hour, 0, time.Hour, 0},
		{0, -time.Hour, 0, -time.Hour},
		{0, time.Minute, time.Minute, time.Minute}, // a suspended machine, whose monotonic clock stopped too
	} {
		e, err := New(config.Defaults(), logfile.New())
		if err != nil {
			t.Fatal(err)
		}
		var still, set time.Duration
		e.Hooks.AfterStall = append(e.Hooks.AfterStall, func(_ *keyspace.Worker, by time.Duration) { still += by })
		e.Hooks.ClockStepped = append(e.Hooks.ClockStepped, func(by time.Duration) { set += by })
		began := time.Now()
		e.lastStallCheck.Store(int64(began.Sub(e.Lifecycle.Started) - tt.still))
		e.clockSteps = -tt.set
		var threads sync.WaitGroup
		for range 8 {
			w := e.Space.NewWorker()
			threads.Go(func() {
				w.Enter()
				defer w.Leave()
				e.DetectStall(w)
				precision := time.Second
				if time.Since(began) >= stallThreshold/2 { // a real stall has added to the simulated one
					precision = time.Minute
				}
				if still.Round(precision) != tt.wantStill || set.Round(time.Second) != tt.wantSet {
					t.Errorf("%+v: got notifications for %v and %v", tt, still, set)
				}
			})
		}
		threads.Wait()
		w := e.Space.NewWorker()
		w.CloseGate()
		e.Space.Release(w)
	}
}

// A slot migration may be the first to detect a stall, and it checks with the gate held exclusively.
func TestStallIsDetectedWithGateClosed(t *testing.T) {
	e, err := New(config.Defaults(), logfile.New())
	if err != nil {
		t.Fatal(err)
	}
	notified := false
	e.Hooks.AfterStall = append(e.Hooks.AfterStall, func(*keyspace.Worker, time.Duration) { notified = true })
	e.lastStallCheck.Store(int64(-time.Hour))
	w := e.Space.NewWorker()
	w.CloseGate()
	e.DetectStall(w)
	if !notified || !w.GateClosed() {
		t.Fatalf("notified: %v, gate closed: %v; want both", notified, w.GateClosed())
	}
	e.Space.Release(w)
}
