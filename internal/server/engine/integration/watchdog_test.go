package integration_test

import (
	"os"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

func TestWatchdogReportsStuckLoops(t *testing.T) {
	ts := servertest.Start(t, 2)
	c := ts.Dial()
	c.Want("config set watchdog-period 1", "OK")
	if got := servertest.Flat(c.Line("config get watchdog-period")); got != "*[$watchdog-period $200 ]" {
		t.Errorf("period: %s", got)
	}
	c.Want("debug sleep 1", "OK")
	log, err := os.ReadFile(ts.LogFile)
	if err != nil {
		t.Fatal(err)
	}
	text := string(log)
	if n := strings.Count(text, "--- WATCHDOG TIMER EXPIRED ---"); n == 0 || !strings.Contains(text, "admin.debugSleep") {
		t.Errorf("%d reports: %s", n, text)
	}
	c.Want("config set watchdog-period 0", "OK")
}
