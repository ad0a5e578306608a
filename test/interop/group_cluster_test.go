//go:build unix

package interop

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
)

// isFullRun reports whether to include the steps in which libraries wait for many seconds.
func isFullRun(t *testing.T) bool { return campaign.Size(t, 100) >= 100 }

// testClusterClients runs four libraries in cluster mode through failovers of a Raft group.
func testClusterClients(t *testing.T, dir string) {
	g := grouptest.Start(t, grouptest.Options{Password: groupPassword, Args: []string{"--cluster-enabled", "yes"}})
	nodes := leaderFirst(t, g, func(n *grouptest.Node) string { return n.Addr })
	client := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: nodes, Password: groupPassword, ReadTimeout: time.Second, ClusterStateReloadInterval: time.Second,
	})
	// go-redis sends this command to the followers too.
	if err := client.ScriptLoad(t.Context(), "return 1").Err(); err != nil {
		t.Errorf("SCRIPT LOAD: %v", err)
	}
	node, script := oracletest.Program(t, "node"), filepath.Join(dir, "cluster.js")
	args := append([]string{groupPassword}, nodes...)
	command := func(words ...string) *exec.Cmd { return exec.Command(words[0], slices.Concat(words[1:], args)...) }
	redisPy := command(oracletest.Program(t, "/usr/bin/python3"), "python/cluster.py")
	useNewerRedisPy(t, redisPy) // 4.3.4 fails in its own code when it looks for a new master
	writers := []*report{
		startGoRedisWriter(t, client),
		startProgram(t, "ioredis", command(node, script, "ioredis")),
		startProgram(t, "node-redis", command(node, script, "node-redis")),
		startProgram(t, "redis-py", redisPy),
	}
	rideThroughFailovers(t, g, writers, isFullRun(t))
}
