//go:build unix

package clustermanager

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

const (
	keysInOpenSlot = 50
	searchOwners   = "--cluster-search-multiple-owners"
)

// startWithOpenSlot returns a cluster in which slot 0 is migrating from node 0 to node 1, and no key has moved yet.
func startWithOpenSlot(t *testing.T) *cluster {
	c := start(t, oracle.Ours(t), 3, "--cluster-databases", "2")
	c.manage("create", c.nodes[0].Addr, c.nodes[1].Addr, c.nodes[2].Addr)
	for i := range c.nodes {
		c.awaitReply(i, "cluster_state:ok", "CLUSTER", "INFO")
	}
	for i := range keysInOpenSlot {
		c.do(0, "SET", fmt.Sprint("{06S}", i), "value")
	}
	c.setLastKey(0, "source")
	c.do(1, "CLUSTER", "SETSLOT", "0", "IMPORTING", c.do(0, "CLUSTER", "MYID"))
	c.do(0, "CLUSTER", "SETSLOT", "0", "MIGRATING", c.do(1, "CLUSTER", "MYID"))
	return c
}

// setLastKey sets the key of slot 0 that a repair moves last, because it is in the last database.
func (c *cluster) setLastKey(node int, value string, options ...string) {
	c.doInLastDatabase(node, append([]string{"SET", "{06S}last", value}, options...)...)
}

// doInLastDatabase sends a command to a node that owns or imports the command's slot.
func (c *cluster) doInLastDatabase(node int, args ...string) string {
	client := c.nodes[node].Client(c.T)
	client.Must(c.T, "AUTH", password)
	client.Must(c.T, "SELECT", "1")
	client.Must(c.T, "ASKING")
	return string(client.Must(c.T, args...).Text)
}

// expectKeysOn checks that a node has all keys of database 0.
func (c *cluster) expectKeysOn(node int) {
	c.Helper()
	if info := c.do(node, "INFO", "keyspace"); !strings.Contains(info, fmt.Sprintf("db0:keys=%d,", keysInOpenSlot)) {
		c.Fatalf("node %d lacks keys:\n%s", node, info)
	}
}

// expectFixToStop runs fix, declines its prompts, and checks that it fails with a message before it moves any key.
func (c *cluster) expectFixToStop(message string, options ...string) {
	c.Helper()
	output, status := c.call(c.ours, "no\n", append([]string{"--cluster", "fix", c.nodes[0].Addr}, options...)...)
	if status != 1 || !strings.Contains(output, message) {
		c.Fatalf("fix exits with status %d, want 1 and %q:\n%s", status, message, output)
	}
	c.expectKeysOn(0)
}

func TestFixAsksBeforeEviction(t *testing.T) {
	c := startWithOpenSlot(t)
	c.do(1, "CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", "allkeys-lru")
	c.expectFixToStop("evicts keys")
	c.manage("fix", c.nodes[0].Addr)
	c.expectKeysOn(1)
}

func TestFixComparesBeforeMoving(t *testing.T) {
	c := startWithOpenSlot(t)
	c.setLastKey(1, "target")
	c.expectFixToStop("having different values")
	c.setLastKey(1, "source")
	c.manage("fix", c.nodes[0].Addr)
	c.expectKeysOn(1)
}

func TestFixLeavesChoiceOfOwner(t *testing.T) {
	c := startWithOpenSlot(t)
	c.doInLastDatabase(1, "SET", "{06S}moved", "value")
	for i := range c.nodes {
		c.do(i, "CLUSTER", "DELSLOTS", "0")
	}
	c.expectFixToStop("Run CLUSTER ADDSLOTS")
	c.expectFixToStop("still uncovered or open", searchOwners)
	c.do(0, "CLUSTER", "ADDSLOTS", "0")
	c.compare("All nodes agree", "check", c.nodes[0].Addr)
	c.manage("fix", c.nodes[0].Addr)
	c.expectKeysOn(0) // DELSLOTS has ended the migration
	if got := c.doInLastDatabase(0, "GET", "{06S}moved"); got != "value" {
		t.Errorf("the key that had moved is %q", got)
	}
}

// runWithPause runs a subcommand, and calls meanwhile before it answers the first prompt. It returns the output that
// follows.
func (c *cluster) runWithPause(subcommand string, meanwhile func(), answers string, options ...string) string {
	c.Helper()
	cmd := command(c.ours, append([]string{"--cluster", subcommand, c.nodes[0].Addr}, options...)...)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		c.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		c.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		c.Fatal(err)
	}
	defer cmd.Wait()
	defer stdin.Close()
	output := bufio.NewReader(stdout)
	if text, err := output.ReadString('?'); err != nil {
		c.Fatalf("%s asks no question:\n%s", subcommand, text)
	}
	meanwhile()
	io.WriteString(stdin, answers)
	stdin.Close()
	rest, _ := io.ReadAll(output)
	return string(rest)
}

func TestFixDropsStalePlan(t *testing.T) {
	for _, firstAnswer := range []string{"yes", "no"} {
		t.Run(firstAnswer, func(t *testing.T) {
			c := startWithOpenSlot(t)
			for i := range c.nodes {
				c.do(i, "CONFIG", "SET", "cluster-require-full-coverage", "no")
				c.do(i, "CLUSTER", "SETSLOT", "0", "STABLE")
				c.do(i, "CLUSTER", "DELSLOTS", "0", "1") // one prompt for the empty slot, and one for slot 0
			}
			output := c.runWithPause("fix", func() {
				c.do(2, "CLUSTER", "ADDSLOTS", "0")
				oracle.Eventually(t, "the new owner serves", func() bool {
					return strings.Contains(c.do(2, "CLUSTER", "INFO"), "cluster_state:ok")
				})
				c.do(2, "SET", "{06S}new", "written during the prompt")
			}, firstAnswer+"\nyes\n")
			if !strings.Contains(output, "has changed since the plan was made") {
				t.Fatalf("fix applies a stale plan:\n%s", output)
			}
			if got := c.do(2, "GET", "{06S}new"); got != "written during the prompt" {
				t.Errorf("the new key is %q", got)
			}
		})
	}
}

func TestReshardDropsStalePlan(t *testing.T) {
	for _, test := range []struct{ name, option, answers string }{
		{"confirmation", "--cluster-slots 1", "yes\n"},
		{"missing option", "--cluster-yes", "1\n"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := startWithOpenSlot(t)
			c.do(0, "CLUSTER", "SETSLOT", "0", "STABLE")
			c.do(1, "CLUSTER", "SETSLOT", "0", "STABLE")
			source := c.do(0, "CLUSTER", "MYID")
			options := append(strings.Fields(test.option),
				"--cluster-from", source, "--cluster-to", c.do(2, "CLUSTER", "MYID"))
			output := c.runWithPause("reshard", func() {
				c.manage("reshard", c.nodes[0].Addr, "--cluster-slots", "1",
					"--cluster-from", source, "--cluster-to", c.do(1, "CLUSTER", "MYID"))
			}, test.answers, options...)
			if !strings.Contains(output, "has changed since the plan was made") {
				t.Fatalf("reshard applies a stale plan:\n%s", output)
			}
			c.expectKeysOn(1)
		})
	}
}

func TestFixDoesNotReverseDeclinedMigration(t *testing.T) {
	c := startWithOpenSlot(t)
	c.setLastKey(1, "source")
	c.do(1, "CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", "allkeys-lru")
	c.expectFixToStop("still uncovered or open", searchOwners)
}

// lockOut makes a node unreachable for the cluster manager, until undo is called.
func (c *cluster) lockOut(node int) (undo func()) {
	client := c.nodes[node].Client(c.T)
	client.Must(c.T, "AUTH", password)
	client.Must(c.T, "CONFIG", "SET", "requirepass", "another")
	return func() { client.Must(c.T, "CONFIG", "SET", "requirepass", password) }
}

func TestFixMovesNothingWithoutAllMasters(t *testing.T) {
	c := startWithOpenSlot(t)
	c.setLastKey(1, "source")
	c.do(0, "CLUSTER", "SETSLOT", "0", "STABLE")
	c.do(1, "CLUSTER", "SETSLOT", "0", "STABLE")
	defer c.lockOut(2)()
	output, status := c.call(c.ours, "", "--cluster", "fix", c.nodes[0].Addr, searchOwners)
	if status != 1 || strings.Contains(output, "Fixing multiple owners") {
		t.Fatalf("fix exits with status %d:\n%s", status, output)
	}
}

func TestFixGivesUpUnreachableTarget(t *testing.T) {
	c := startWithOpenSlot(t)
	c.kill(1)
	c.manage("fix", c.nodes[0].Addr, "--cluster-fix-with-unreachable-masters")
	if nodes := c.do(0, "CLUSTER", "NODES"); strings.Contains(nodes, "[") {
		t.Fatalf("the slot is still open:\n%s", nodes)
	}
	c.expectKeysOn(0)
}

func TestFixNoticesReturningMaster(t *testing.T) {
	c := startWithOpenSlot(t)
	output := c.runWithPause("fix", c.lockOut(2), "yes\n", "--cluster-fix-with-unreachable-masters")
	if !strings.Contains(output, "has changed since the plan was made") {
		t.Fatalf("fix gives away the slots of a reachable master:\n%.500s", output)
	}
}

func TestFixReconnectsAfterPrompt(t *testing.T) {
	c := startWithOpenSlot(t)
	c.do(1, "CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", "allkeys-lru")
	c.runWithPause("fix", func() { c.do(1, "CLIENT", "KILL", "TYPE", "normal") }, "yes\n")
	c.expectKeysOn(1)
}

func TestCheckSearchesEachNodesDatabases(t *testing.T) {
	c := startWithOpenSlot(t)
	c.setLastKey(1, "source")
	entry := start(t, oracle.Ours(t), 1) // it has only database 0
	host, port, _ := strings.Cut(entry.nodes[0].Addr, ":")
	_, bus, _ := strings.Cut(strings.Fields(entry.do(0, "CLUSTER", "NODES"))[1], "@")
	bus, _, _ = strings.Cut(bus, ",")
	for i := range c.nodes {
		c.do(i, "CLUSTER", "MEET", host, port, bus)
	}
	oracle.Eventually(t, "the node has joined", func() bool {
		return strings.Contains(entry.do(0, "CLUSTER", "INFO"), "cluster_state:ok")
	})
	output, _ := c.call(c.ours, "", "--cluster", "check", entry.nodes[0].Addr, searchOwners)
	if !strings.Contains(output, "Slot 0 has 2 owners") {
		t.Fatalf("check misses the key in database 1:\n%s", output)
	}
}
