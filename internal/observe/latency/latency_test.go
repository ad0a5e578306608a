package latency

import (
	"strings"
	"testing"

	"vermilion/internal/config"
)

func TestMonitor(t *testing.T) {
	var m Monitor
	m.Record("x", 5e6, 0)
	m.Record("x", 5e6-1, 5)
	if m.All() != nil {
		t.Errorf("got events %v, want none", m.All())
	}
	m.Record("x", 5e6, 5)
	if e, ok := m.Event("x"); !ok || e.MaxMs != 5 || len(e.Samples) != 1 {
		t.Errorf("got event %v, want one sample of 5 ms", e)
	}
	m.Reset("")
	for i := range int64(200) {
		m.add("x", Sample{1000 + i, 7})
		m.add("x", Sample{1000 + i, 10 + i%50})
		m.add("x", Sample{1000 + i, 8})
	}
	m.add("y", Sample{1, 1})
	e, _ := m.Event("x")
	if len(e.Samples) != maxSamples || e.Samples[0] != (Sample{1040, 50}) || e.MaxMs != 59 ||
		e.Samples[maxSamples-1] != (Sample{1199, 59}) {
		t.Errorf("%d samples, worst %d, first %v", len(e.Samples), e.MaxMs, e.Samples[0])
	}
	if n := m.Reset("X"); n != 1 {
		t.Errorf("%d events forgotten, want 1", n)
	}
	if n := m.Reset("nosuch"); n != 0 {
		t.Errorf("%d events forgotten, want 0", n)
	}
	if n := m.Reset(""); n != 1 {
		t.Errorf("%d events forgotten, want 1", n)
	}
}

func TestGraph(t *testing.T) {
	e := Event{Name: "x", MaxMs: 99}
	for i, ms := range []int64{10, 12, 14, 16, 18, 20, 22} {
		e.Samples = append(e.Samples, Sample{int64(i), ms})
	}
	e.Samples[0].Unix = -100000
	want := `x - high 22 ms, low 10 ms (all time high 99 ms)
` + strings.Repeat("-", 80) + `
     o#
   _#||
  o||||
_#|||||
       
1654321
dssssss
`
	if got := string(e.Graph(7)); got != want {
		t.Errorf("got\n%s want\n%s", got, want)
	}
	long := Event{Name: "x", Samples: make([]Sample, graphWidth+1)}
	if n := strings.Count(string(long.Graph(0)), "\n"); n != 2+2*(graphHeight+3)+1 {
		t.Errorf("the graph has the wrong number of lines: %d", n)
	}
	for sec, want := range map[int64]string{0: "0s", 59: "59s", 60: "1m", 3599: "59m", 3600: "1h", 86399: "23h", 86400: "1d"} {
		if got := age(sec); got != want {
			t.Errorf("age of %d s is %s, want %s", sec, got, want)
		}
	}
}

func TestReport(t *testing.T) {
	cfg := config.Defaults()
	if text := string(Report(nil, cfg, 0)); !strings.Contains(text, "disabled") {
		t.Error(text)
	}
	cfg.LatencyMonitorThreshold, cfg.SlowlogLogSlowerThan = 1, -1
	if text := string(Report(nil, cfg, 0)); !strings.Contains(text, "No latency spikes have been recorded") {
		t.Error(text)
	}
	events := []Event{{"command", 30, []Sample{{100, 10}, {110, 20}}}, {"fast-command", 5, []Sample{{1, 5}}}}
	text := string(Report(events, cfg, 120))
	for _, want := range []string{
		"1. command: 2 spikes, one every 10.00 s; average 15 ms, mean deviation 5 ms, maximum 30 ms.",
		"2. fast-command: 1 spikes", "- fast-command: ", "slowlog-log-slower-than",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}
}
