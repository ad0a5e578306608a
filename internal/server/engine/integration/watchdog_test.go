package integration_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

func blockLoop(ctx context.Context) { <-ctx.Done() }

func TestWatchdogReportsStuckLoops(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		c.Want("config set watchdog-period 1", "OK")
		if got := servertest.Flat(c.Line("config get watchdog-period")); got != "*[$watchdog-period $200 ]" {
			t.Errorf("period: %s", got)
		}
		stuck, resume := context.WithCancel(t.Context())
		defer resume()
		ts.Loops[0].Post(func() { blockLoop(stuck) })
		c.Await("a report with the stack of the loop", func() bool {
			log, err := os.ReadFile(ts.LogFile)
			if err != nil && !errors.Is(err, fs.ErrNotExist) { // the report may be the first thing that is logged
				t.Fatal(err)
			}
			_, report, _ := strings.Cut(string(log), "--- WATCHDOG TIMER EXPIRED ---")
			return strings.Contains(report, ".blockLoop(")
		})
		resume()
		c.Want("config set watchdog-period 0", "OK")
	})
}
