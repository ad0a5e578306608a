package console

import (
	"os"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// change opens the dialog of a parameter and types a value.
func (p *page) change(parameter, value string) {
	p.t.Helper()
	p.press(`[aria-label="Change ` + parameter + `"]`)
	p.fill("dialog input", value)
}

func awaitParameter(t *testing.T, c *oracle.Client, name, want string) {
	t.Helper()
	oracle.Eventually(t, name+" "+want, func() bool {
		return string(c.Must(t, "CONFIG", "GET", name).Elems[1].Text) == want
	})
}

// A parameter is set on all shards or on one, or on the nodes themselves, and the page says whether it will last.
func TestSettingsOfDurableCluster(t *testing.T) {
	t.Parallel()
	c := startDurableCluster(t)
	first, second := c.Shards[0].AwaitLeader(t), c.Shards[1].AwaitLeader(t)
	p := visit(t, start(t, first.Addr)+"#/config")
	p.sees("maxmemory stored by the group")
	p.change("maxmemory-samples", "7")
	p.sees("The group stores it")
	p.checkSizes("config shards")
	p.press("dialog .primary")
	p.sees("maxmemory-samples was changed. The group stores it")
	awaitParameter(t, first.Client(t), "maxmemory-samples", "7")
	awaitParameter(t, second.Client(t), "maxmemory-samples", "7")

	follower := c.Shards[1].Others(second)[0]
	follower.Client(t).Must(t, "CONFIG", "SET", "repl-backlog-ttl", "4711")
	p.choose("[aria-label=Node]", follower.Addr)
	p.sees("4711")
	p.change("maxmemory", "123456789")
	p.choose("dialog [name=scope]", "only shard s2")
	p.press("dialog .primary")
	awaitParameter(t, second.Client(t), "maxmemory", "123456789")
	awaitParameter(t, first.Client(t), "maxmemory", "0")

	p.change("repl-backlog-ttl", "99")
	p.sees("It lasts until a restart")
	p.choose("dialog [name=scope]", "all 6 nodes")
	p.press("dialog .primary")
	p.sees("repl-backlog-ttl was changed.") // the nodes have the value before the page has their replies
	for _, g := range c.Shards {
		for _, n := range g.Nodes {
			awaitParameter(t, n.Client(t), "repl-backlog-ttl", "99")
		}
	}

	p.click("Topology")
	p.checkDialogs("shards", "Move slots", "Add a shard", "Remove a shard")
}

// A server without a configuration file, such as a node of a local group, is not told to save to one.
func TestSettingsWithoutFile(t *testing.T) {
	t.Parallel()
	p := open(t, serve(t), "#/config")
	p.change("timeout", "soon\r")
	p.sees("couldn't be parsed")
	p.sees("soon")
	p.fill("dialog input", "77\r")
	p.sees("timeout was changed.")
	if text := p.text(); strings.Contains(text, "Save to file") || !strings.Contains(text, "no configuration file") {
		t.Errorf("the page offers to save, or does not say why not:\n%.500s", text)
	}
}

// After a change of the password, the page keeps working. If another client has changed it, the page asks for it.
func TestChangePassword(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, ConfigFile: "hz 10\n"})
	c := s.Client(t)
	p := open(t, s, "#/config")
	p.change("requirepass", "sesame\r")
	p.sees("requirepass was changed.")
	c.Must(t, "AUTH", "sesame")
	p.click("Save to file")
	p.press("dialog .primary")
	p.sees("Configuration saved.")
	if saved, err := os.ReadFile(c.Info(t, "config_file")); !strings.Contains(string(saved), "sesame") {
		t.Errorf("the file has %q: %v", saved, err)
	}

	c.Must(t, "CONFIG", "SET", "requirepass", "other")
	c.Must(t, "CLIENT", "KILL", "TYPE", "normal")
	p.sees("Please log in again.")
	p.fill("[name=password]", "other\r")
	p.sees(maxmemoryDescription)
}
