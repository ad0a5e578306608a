package integration_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// TestInfoStreams has the sizes of Redis 8.12's own tests: a lag is known only of a group that has read the first or
// the last entry, and is never more than the entries that are left.
func TestInfoStreams(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		want := func(rows ...string) {
			t.Helper()
			for i, row := range rows {
				rows[i] = strings.Replace(row, "_", "_stream_distrib_", 1) + "\r\n"
			}
			if got, want := c.Line("info streams").Str, "# Streams\r\n"+strings.Join(rows, ""); got != want {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
		}
		for _, id := range strings.Fields("1-1 2-1 3-1 4-1 5-1 6-1 7-1 8-1") {
			c.Line("xadd st " + id + " f v")
		}
		want()
		c.Want("config set stream-stats yes", "OK")
		want("db0_streams_cgroups:0=1")
		c.Want("xgroup create st g1 0", "OK")
		c.Want("xgroup create st g2 4-1", "OK")
		want("db0_streams_cgroups:2=1", "db0_cgroups_pel:0=2", "db0_cgroups_consumers:0=2")
		c.Line("xreadgroup group g1 c count 1 streams st >")
		c.Line("xreadgroup group g2 c count 1 streams st >")
		want("db0_streams_cgroups:2=1", "db0_cgroups_pel:1=2", "db0_cgroups_consumers:1=2", "db0_streams_max_lag:4=1")
		c.Line("xreadgroup group g2 d count 9 streams st >")
		c.Want("xtrim st maxlen 2", "6")
		want("db0_streams_cgroups:2=1", "db0_cgroups_pel:1=1,4=1", "db0_cgroups_consumers:1=1,2=1",
			"db0_streams_max_lag:2=1")
		if strings.Contains(c.Line("info").Str, "# Streams") || !strings.Contains(c.Line("info all").Str, "# Streams") {
			t.Error("want the Streams section in INFO ALL but not in plain INFO")
		}
	})
}

func TestInfoHotKeys(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		want := func(fields string) {
			t.Helper()
			if got := c.Line("info hotkeys").Str; got != "# Hotkeys\r\n"+fields {
				t.Errorf("got %q, want %q", got, fields)
			}
		}
		want("")
		c.Want("hotkeys start metrics 1 cpu", "OK")
		want("hotkeys-tracking-active:1\r\nhotkeys-cmd-cpu-time:0\r\n")
		c.Want("hotkeys stop", "OK")
		want("hotkeys-tracking-active:0\r\nhotkeys-cmd-cpu-time:0\r\n")
		c.Want("hotkeys reset", "OK")
		want("")
	})
}
