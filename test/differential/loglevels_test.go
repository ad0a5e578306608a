package differential

import (
	"regexp"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// TestLogLevels runs both servers through the same lifecycle. Messages that both log must have the same level, so that
// loglevel filters the same messages and the same alerts fire.
func TestLogLevels(t *testing.T) {
	ours, real := lifecycleLog(t, oracle.Ours(t)), lifecycleLog(t, oracle.Newer(t, oracletest.Redis8))
	common := 0
	for text, level := range ours {
		if want, both := real[text]; both {
			common++
			if level != want {
				t.Errorf("%q has level %s, want %s", text, level, want)
			}
		}
	}
	for _, text := range []string{
		"Server initialized", "Connection with master lost.", "Cluster state changed: ok", "User requested shutdown...",
	} {
		if ours[text] == "" || real[text] == "" {
			t.Errorf("%q is not in both logs", text)
		}
	}
	t.Logf("%d texts are in both logs", common)
}

// lifecycleLog runs a master, its replica and a cluster node, and returns a map from log message to level.
func lifecycleLog(t *testing.T, bin oracle.Binary) map[string]string {
	options := oracle.Options{
		TCP: true, ConfigFile: "loglevel debug\n", Args: []string{"--repl-diskless-sync-delay", "0", "--appendonly", "yes"},
	}
	var servers [3]*oracle.Server
	for i := range servers {
		if i == 2 {
			options.Args = []string{"--cluster-enabled", "yes"}
		}
		s, err := oracle.Launch(bin, t.TempDir(), options)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Kill()
		servers[i] = s
	}
	m, r, n := servers[0].Client(t), servers[1].Client(t), servers[2].Client(t)
	linked := func() bool { return r.Info(t, "master_link_status") == "up" }
	state := func(want string) func() bool {
		return func() bool { return strings.Contains(n.Must(t, "CLUSTER", "INFO").String(), "cluster_state:"+want) }
	}
	run := func(c *oracle.Client, lines ...string) {
		for _, line := range lines {
			c.Must(t, strings.Fields(line)...)
		}
	}
	run(m, "SET k v", "SAVE", "DEBUG RELOAD", "CONFIG SET appendonly no", "CONFIG SET appendonly yes", "CONFIG REWRITE")
	run(r, "REPLICAOF "+servers[0].HostPort())
	oracle.Eventually(t, "the replica to be linked", linked)
	// The link status alone does not show whether the replica has detected the disconnection yet.
	relink := func(c *oracle.Client, kill string) {
		syncs := func() string { return m.Info(t, "sync_full") + " " + m.Info(t, "sync_partial_ok") }
		before := syncs()
		oracle.Eventually(t, "the link to be cut", func() bool {
			return c.Must(t, strings.Fields(kill)...).String() != ":0"
		})
		oracle.Eventually(t, "the replica to be linked again", func() bool { return syncs() != before && linked() })
	}
	relink(m, "CLIENT KILL TYPE replica")
	relink(r, "CLIENT KILL TYPE master")
	run(r, "REPLICAOF NO ONE")
	run(n, "CLUSTER SET-CONFIG-EPOCH 7", "CLUSTER ADDSLOTSRANGE 0 16383")
	oracle.Eventually(t, "the cluster to work", state("ok"))
	run(n, "CLUSTER DELSLOTSRANGE 1 2")
	oracle.Eventually(t, "the cluster to fail", state("fail"))
	run(n, "CLUSTER RESET HARD")

	levels := map[string]string{}
	for _, s := range servers {
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
		for _, line := range leveled.FindAllStringSubmatch(s.Log.String(), -1) {
			levels[changing.ReplaceAllString(line[2], "N")] = line[1]
		}
	}
	return levels
}

var (
	leveled  = regexp.MustCompile(`(?m)^\d+:[A-Z] \d\d \w{3} \d{4} \S+ (\S) (.+)$`)
	changing = regexp.MustCompile(`\b[0-9a-f]{40}\b|\d+`) // IDs and numbers vary between runs
)
