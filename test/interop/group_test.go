//go:build unix

package interop

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

const groupPassword = "secret"

func TestRaftGroup(t *testing.T) {
	dir := installModules(t, "node")
	t.Run("cluster mode", func(t *testing.T) { testClusterClients(t, dir) })
	for name, address := range map[string]func(*grouptest.Node) string{
		"data ports":     func(n *grouptest.Node) string { return n.Addr },
		"Sentinel ports": func(n *grouptest.Node) string { return n.SentinelAddr },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testSentinelClients(t, dir, address)
		})
	}
}

// testSentinelClients runs four libraries in Sentinel mode through failovers of a Raft group.
func testSentinelClients(t *testing.T, dir string, sentinelAddress func(*grouptest.Node) string) {
	g := grouptest.Start(t, grouptest.Options{Password: groupPassword, ClientPorts: true})
	rideThroughFailovers(t, g, startSentinelWriters(t, dir, leaderFirst(t, g, sentinelAddress)), true)
}

// leaderFirst returns an address of each node. The worst case for a client is that the first one stops answering.
func leaderFirst(t *testing.T, g *grouptest.Group, address func(*grouptest.Node) string) []string {
	leader := g.AwaitLeader(t)
	addresses := []string{address(leader)}
	for _, n := range g.Others(leader) {
		addresses = append(addresses, address(n))
	}
	return addresses
}

// rideThroughFailovers freezes the leader if freeze is set, kills it, and transfers the leadership. Each writer appends
// numbers to a list. Every number that was acknowledged must be in the list, and may be there twice after a retry.
func rideThroughFailovers(t *testing.T, g *grouptest.Group, writers []*report, freeze bool) {
	awaitProgress(t, "the start", writers)
	if freeze {
		frozen := g.AwaitLeader(t)
		frozen.Pause(t)
		g.AwaitLeader(t)
		awaitProgress(t, "SIGSTOP", writers)
		frozen.Resume(t)
	}

	leader := g.AwaitHealthy(t)
	leader.Kill(t)
	g.AwaitLeader(t)
	awaitProgress(t, "SIGKILL", writers)
	leader.Start(t)

	g.Transfer(t, g.Others(g.AwaitHealthy(t))[0])
	awaitProgress(t, "RAFT TRANSFER", writers)

	for _, w := range writers {
		acknowledged := w.lines()
		var stored []string
		for _, element := range g.Must(t, "LRANGE", w.name, "0", "-1").Elems {
			stored = append(stored, string(element.Text))
		}
		if lost := missing(acknowledged, stored); len(lost) != 0 {
			t.Errorf("%s has lost %d of %d acknowledged writes: %.20s", w.name, len(lost), len(acknowledged), lost)
		}
	}
}

// startSentinelWriters starts one writer for each library. dir holds the programs for Node.js.
func startSentinelWriters(t *testing.T, dir string, sentinels []string) []*report {
	node, script := oracletest.Program(t, "node"), filepath.Join(dir, "sentinel.js")
	args := append([]string{grouptest.Name, groupPassword}, sentinels...)
	command := func(words ...string) *exec.Cmd { return exec.Command(words[0], slices.Concat(words[1:], args)...) }
	return []*report{
		startGoRedisWriter(t, redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: grouptest.Name, SentinelAddrs: sentinels, Password: groupPassword,
			SentinelPassword: groupPassword, ReadTimeout: 500 * time.Millisecond,
		})),
		startProgram(t, "ioredis", command(node, script, "ioredis")),
		startProgram(t, "node-redis", command(node, script, "node-redis")),
		startProgram(t, "redis-py", command(python(t), "python/sentinel.py")),
	}
}

func startGoRedisWriter(t *testing.T, client redis.UniversalClient) *report {
	return startWriter(t, "go-redis", func() { client.Close() }, func(n int) error {
		return client.RPush(context.Background(), "go-redis", n).Err()
	})
}

// startWriter calls write with increasing numbers until the end of the test. stop must interrupt it.
func startWriter(t *testing.T, name string, stop func(), write func(n int) error) *report {
	r := &report{name: name}
	var writing sync.WaitGroup
	writing.Go(func() {
		for n := 0; t.Context().Err() == nil; n++ {
			if write(n) == nil {
				r.add(strconv.Itoa(n))
			}
			time.Sleep(5 * time.Millisecond)
		}
	})
	t.Cleanup(func() {
		stop()
		writing.Wait()
	})
	return r
}

// awaitProgress waits until each client has completed some more operations.
func awaitProgress(t *testing.T, after string, clients []*report) {
	t.Helper()
	const operations = 20
	start := time.Now()
	var goals []int
	for _, c := range clients {
		goals = append(goals, len(c.lines())+operations)
	}
	for i, c := range clients {
		description := fmt.Sprintf("progress of %s after %s", c.name, after)
		oracle.Eventually(t, description, func() bool { return len(c.lines()) >= goals[i] })
		t.Logf("%s: %v", description, time.Since(start).Round(time.Millisecond))
	}
}

// missing returns the elements of want that are not in got.
func missing(want, got []string) []string {
	got = slices.Sorted(slices.Values(got))
	return slices.DeleteFunc(slices.Clone(want), func(element string) bool {
		_, found := slices.BinarySearch(got, element)
		return found
	})
}
