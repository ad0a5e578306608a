package server_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// A released embedded server leaves no goroutines behind, whatever it was doing.
func TestReleaseLeavesNothing(t *testing.T) {
	testclock.Real(t) // it counts the goroutines of a server as users run it
	before := runtime.NumGoroutine()
	for _, appendonly := range []bool{false, true} {
		for _, order := range []string{"ping", "backup start"} {
			// the server is released at the end of the subtest
			t.Run(fmt.Sprint(order, appendonly), func(t *testing.T) {
				c := servertest.StartConfigured(t, 2, func(c *config.Config) { c.Appendonly = appendonly }).Dial()
				c.Want("set k v", "OK")
				c.Line(order)
			})
		}
	}
	for end := time.Now().Add(servertest.Timeout); runtime.NumGoroutine() > before; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d goroutines, and %d before", runtime.NumGoroutine(), before)
		}
	}
}

// Release may be called more than once; the test's cleanup calls it again.
func TestReleaseTwice(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		ts.Stop()
		ts.Release()
	})
}
