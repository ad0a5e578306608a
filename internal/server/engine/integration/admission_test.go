package integration_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// A RESP2 subscriber may send RESET, but not a subcommand of the same name.
func TestSubscriberMayNotRunResetSubcommand(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Line("subscribe channel")
		if got := servertest.Flat(c.Line("slowlog reset")); !strings.Contains(got, "Can't execute 'slowlog|reset'") {
			t.Errorf("SLOWLOG RESET replied %q", got)
		}
		c.Want("reset", "RESET")
	})
}
