package integration_test

import (
	"slices"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
)

func TestLatencyCommands(t *testing.T) {
	o := oracletest.Start(t)
	ts := servertest.Start(t, 2)
	c := ts.Dial()
	for _, line := range []string{
		"latency latest", "latency history x", "latency graph x", "latency graph \"a\x00b\"", "latency reset", "latency reset a b",
		"latency latest x", "latency nosuch", "latency", "latency histogram nosuch", "latency history", "latency doctor x",
	} {
		if got, want := servertest.Flat(c.Line(line)), servertest.FlatOracle(o.Do(servertest.Words(line)...)); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
	c.Want("config set latency-monitor-threshold 10", "OK")
	c.Want("debug sleep 0.03", "OK")
	c.Want("config set latency-monitor-threshold 0", "OK")
	// On a busy machine other things have taken long as well.
	list := c.Line("latency latest").Elems
	if !slices.ContainsFunc(list, func(e resp.Value) bool { return e.Elems[0].Str == "command" && e.Elems[3].Int >= 30 }) {
		t.Errorf("latest: %v", list)
	}
	list = c.Line("latency history command").Elems
	if !slices.ContainsFunc(list, func(e resp.Value) bool { return e.Elems[1].Int >= 30 }) {
		t.Errorf("history: %v", list)
	}
	for _, line := range []string{"latency graph command", "latency doctor"} {
		if text := c.Line(line).Str; !strings.Contains(text, "command") {
			t.Errorf("%s: %s", line, text)
		}
	}
	c.Want("latency reset command", "1")
	c.Want("latency history command", "*[]")
}
