//go:build unix

package interop

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// hashTags is the number of hash tags through which each client cycles, with one round of commands for each.
const hashTags = 50

// TestResharding checks that four libraries with default options report no error while a durable cluster grows from two
// shards to three and shrinks again.
func TestResharding(t *testing.T) {
	dir := installModules(t, "node")
	options := grouptest.Options{Password: groupPassword, ElectionTimeout: grouptest.SteadyTimeout}
	c := grouptest.StartCluster(t, 2, options)
	third := c.NewGroup(t)
	for _, n := range third.Nodes {
		n.Start(t)
	}
	seed := c.Shards[0].Nodes[0].Addr
	clients := startMixedClients(t, dir, seed)
	manage := func(args ...string) {
		t.Helper()
		args = append([]string{"-a", groupPassword, "--cluster"}, args...)
		run(t, oracle.ToolCommand(t, "redis-cli", args...))
		awaitCycle(t, strings.Join(args[3:], " "), clients)
	}
	awaitCycle(t, "the start", clients)

	manage("add-node", third.Nodes[0].Addr, seed)
	manage("rebalance", seed, "--cluster-use-empty-masters")
	if keys, _ := third.Must(t, "DBSIZE").Int(); keys == 0 {
		t.Fatal("the new shard has no keys")
	}
	id := string(third.Must(t, "CLUSTER", "MYID").Text)
	manage("rebalance", seed, "--cluster-weight", id+"=0")
	manage("del-node", seed, id)
	for _, n := range third.Nodes {
		// Whether a client still publishes here depends on when it has last loaded the slots.
		if reply, err := n.Do("PUBLISH", "channel", "message"); !strings.HasPrefix(string(reply.Text), "MOVED ") {
			t.Errorf("PUBLISH on the removed node %s: %s, %v; want a redirection", n, reply, err)
		}
		n.Stop(t)
	}
	awaitCycle(t, "the end of the removed nodes", clients)
}

// awaitCycle waits until each client has used all its keys again. It ends the test if a client has reported an error.
func awaitCycle(t *testing.T, after string, clients []*report) {
	t.Helper()
	var goals []int
	for _, c := range clients {
		goals = append(goals, len(c.lines())+hashTags+1)
	}
	for i, c := range clients {
		oracle.Eventually(t, fmt.Sprintf("progress of %s after %s", c.name, after), func() bool {
			lines := c.lines()
			if round := slices.IndexFunc(lines, func(line string) bool { return line != "ok" }); round >= 0 {
				t.Errorf("%s after %s, in round %d: %s", c.name, after, round, lines[round])
				return true
			}
			return len(lines) >= goals[i]
		})
	}
	if t.Failed() {
		t.FailNow()
	}
}

// startMixedClients starts a client of each library. dir holds the programs for Node.js.
func startMixedClients(t *testing.T, dir, seed string) []*report {
	node, script := oracletest.Program(t, "node"), filepath.Join(dir, "resharding.js")
	redisPy := exec.Command(oracletest.Program(t, "/usr/bin/python3"), "python/resharding.py", groupPassword, seed)
	useNewerRedisPy(t, redisPy) // 4.3.4 has no transactions in cluster mode
	return []*report{
		startMixedGoRedis(t, seed),
		startProgram(t, "ioredis", exec.Command(node, script, "ioredis", groupPassword, seed)),
		startProgram(t, "node-redis", exec.Command(node, script, "node-redis", groupPassword, seed)),
		startProgram(t, "redis-py", redisPy),
	}
}

func startMixedGoRedis(t *testing.T, seed string) *report {
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{seed}, Password: groupPassword})
	r := &report{name: "go-redis"}
	subscriber := client.Subscribe(t.Context(), r.name)
	var running sync.WaitGroup
	t.Cleanup(func() {
		subscriber.Close()
		client.Close()
		running.Wait()
	})
	if _, err := subscriber.Receive(t.Context()); err != nil {
		t.Fatal(err)
	}
	running.Go(func() {
		for n := 0; t.Context().Err() == nil; n++ {
			if err := goRedisRound(t, client, subscriber, n); err != nil {
				r.add(err.Error())
			} else {
				r.add("ok")
			}
			time.Sleep(5 * time.Millisecond)
		}
	})
	return r
}

var incrementScript = redis.NewScript("return redis.call('INCR', KEYS[1])")

// goRedisRound runs round n. Its writes are not idempotent, so the replies reveal one that was lost or repeated.
func goRedisRound(t *testing.T, client *redis.ClusterClient, subscriber *redis.PubSub, n int) (failures error) {
	ctx, tag, visits, text := t.Context(), fmt.Sprintf("{go-redis%d}", n%hashTags), n/hashTags, strconv.Itoa(n)
	expect := func(cmd redis.Cmder, want any) {
		if cmd.Err() != nil || !strings.HasSuffix(cmd.String(), fmt.Sprint(": ", want)) {
			failures = errors.Join(failures, fmt.Errorf("%s, want %v", cmd, want))
		}
	}
	popped := make(chan redis.Cmder, 1)
	go func() { popped <- client.BLPop(ctx, 0, tag+"list") }()
	expect(client.Append(ctx, tag+"string", "x"), visits+1)
	expect(client.Get(ctx, tag+"string"), strings.Repeat("x", visits+1))
	expect(client.HIncrBy(ctx, tag+"hash", "field", 1), visits+1)
	for key, p := range map[string]redis.Pipeliner{"pipeline": client.Pipeline(), "multi": client.TxPipeline()} {
		first, second := p.Incr(ctx, tag+key), p.Incr(ctx, tag+key)
		_, _ = p.Exec(ctx) // the commands have the error too
		expect(first, 2*visits+1)
		expect(second, 2*visits+2)
	}
	expect(incrementScript.Run(ctx, client, []string{tag + "script"}), visits+1)
	if err := errors.Join(failures, client.Publish(ctx, "go-redis", text).Err()); err != nil {
		return err
	}
	if message, err := subscriber.ReceiveMessage(ctx); err != nil || message.Payload != text {
		return errors.Join(err, fmt.Errorf("received %v, want %s", message, text))
	}
	if err := client.RPush(ctx, tag+"list", text).Err(); err != nil {
		return err
	}
	expect(<-popped, []string{tag + "list", text})
	return failures
}
