package console

import (
	"path"
	"testing"

	"vermilion/internal/base/version"
	"vermilion/test/oracle"
)

func TestOverview(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "SET", "greeting", "hello")
	p := open(t, s, "")
	p.sees("Healthy")
	p.sees("Commands per second")
	p.checkViewports("overview")

	c.Must(t, "CONFIG", "SET", "maxmemory", "900kb")
	p.sees("eviction is disabled")
}

func TestOverviewShowsBackups(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true})
	c, backup := s.Client(t), s.Client(t)
	c.Must(t, "CONFIG", "SET", "repl-ping-replica-period", "3600")
	backup.Must(t, "CLIENT", "SETNAME", "nightly")
	backup.Must(t, "REPLCONF", "capa", "backup")
	backup.Must(t, "PSYNC", "?", "-1")
	c.Must(t, "SET", "k", "v") // 50 bytes with its SELECT, which the backup never acknowledges
	p := open(t, s, "")
	p.sees("nightly (127.0.0.1)")
	p.sees("following")
	p.sees(", 50 B")
	p.sees("no replicas")
	p.checkViewports("overview-backups")
}

// The overview names the product, and for Vermilion also the compatible version of Redis or Valkey.
func TestProductVersion(t *testing.T) {
	t.Parallel()
	const vermilion = "Vermilion " + version.Vermilion
	everyServer(t, func(t *testing.T, bin oracle.Binary) {
		want := map[string]string{
			"ours":   vermilion + " (compatible with Redis " + version.Redis + ")",
			"redis7": "Redis 7.", "redis8": "Redis 8.", "valkey9": "Valkey 9.",
		}
		open(t, oracle.Start(t, bin, oracle.Options{TCP: true}), "").sees("Version\n" + want[path.Base(t.Name())])
	})
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, Args: []string{"--compatibility", "valkey"}})
	open(t, s, "").sees(vermilion + " (compatible with Valkey " + version.Valkey + ")")
}

// The labels of a chart must not overlap. At 1360 pixels there are four charts per row, each close to its minimum width.
func TestChartLabels(t *testing.T) {
	t.Parallel()
	p := open(t, serve(t), "")
	p.sees("no limit")
	p.emulate(viewport{"wide", "light", 1360, 800, false})
	overlapping := p.eval(`[...document.querySelectorAll('.chart')].filter((chart) => {
		const box = (selector) => chart.querySelector(selector).getBoundingClientRect();
		return box('.peak').top < box('.now').bottom;
	}).map((chart) => chart.innerText).join()`)
	if overlapping != "" {
		t.Errorf("labels overlap in %q", overlapping)
	}
}
