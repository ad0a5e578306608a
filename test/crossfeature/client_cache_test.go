package crossfeature

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/commandgen"
	"vermilion/test/differential"
	"vermilion/test/oracle"
)

// notByData matches the commands whose replies also depend on the clock, on chance or on how a value is stored.
var notByData = regexp.MustCompile(`ttl$|rand|scan$|^dump|^object|^memory|consumers$|debug`)

// isCacheable reports whether a command reads keys, and has a reply that changes only with the data.
func isCacheable(s differential.Spec) bool {
	hasKeys := s.FirstKey != 0 || s.Flags["movablekeys"]
	return s.Flags["readonly"] && hasKeys && s.Group != "scripting" && !notByData.MatchString(s.Name)
}

// contents returns the bytes of a reply, with the members of a set in order.
func contents(r oracle.Reply) []byte {
	if r.Type != '~' {
		return r.Raw
	}
	members := [][]byte{{r.Type}}
	for _, e := range r.Elems {
		members = append(members, e.Raw)
	}
	slices.SortFunc(members, bytes.Compare)
	return bytes.Join(members, nil)
}

// A cachedReply is filed under the keys of its command, as in client libraries.
type cachedReply struct {
	argv, keys []string
	reply      []byte // nil if the reply was an error, or has been invalidated
}

// A clientCache is the cache of a tracking connection. Another connection tells what the replies should be.
type clientCache struct {
	t                *testing.T
	tracked, witness *oracle.Client
	entries          []*cachedReply
}

// do sends a command on the tracked connection, and follows the invalidations that precede its reply.
func (c *clientCache) do(argv ...string) oracle.Reply {
	r, err := c.tracked.Do(argv...)
	for ; err == nil && r.Type == '>'; r, err = c.tracked.Read() {
		for _, e := range c.entries {
			isNamed := func(key oracle.Reply) bool { return slices.Contains(e.keys, string(key.Text)) }
			if r.Elems[1].Null || slices.ContainsFunc(r.Elems[1].Elems, isNamed) {
				e.reply = nil
			}
		}
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

// add makes the client interested in a command, in place of an older one if it has enough.
func (c *clientCache) add(argv []string) {
	const size = 30
	e := &cachedReply{argv: argv}
	keys, err := c.witness.Do(append([]string{"COMMAND", "GETKEYS"}, argv...)...)
	if err != nil || keys.IsError() || c.do(argv...).IsError() || (argv[0] == "XPENDING" && len(argv) > 3) { // idle times
		return
	}
	for _, key := range keys.Elems {
		e.keys = append(e.keys, string(key.Text))
	}
	c.entries = append(c.entries[max(0, len(c.entries)-size+1):], e)
	c.fill(e)
}

func (c *clientCache) fill(e *cachedReply) {
	if r := c.do(e.argv...); !r.IsError() {
		e.reply = contents(r)
	}
}

// check requires that each cached reply is current or gets invalidated. It then reads the invalidated ones again.
func (c *clientCache) check(after []string) {
	var commands [][]string
	for _, e := range c.entries {
		commands = append(commands, e.argv)
	}
	current, err := exchange(c.witness, commands...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.do("PING")
	for i, e := range c.entries {
		if e.reply != nil && !bytes.Equal(e.reply, contents(current[i])) { // what has expired is deleted a little later
			what := fmt.Sprintf("the invalidation of %q after %q, from %q to %q", e.argv, after, e.reply, current[i].Raw)
			oracle.Eventually(c.t, what, func() bool { c.do("PING"); return e.reply == nil })
		}
	}
	for _, e := range c.entries {
		if e.reply == nil {
			c.fill(e)
		}
	}
}

// TestClientCacheIsNeverStale caches the replies to all cacheable commands, while another client sends random writes.
func TestClientCacheIsNeverStale(t *testing.T) {
	server := oracle.Start(t, oracle.Ours(t), oracle.Options{})
	all, err := differential.ReadAllSpecs(server)
	if err != nil {
		t.Fatal(err)
	}
	writer, specs := server.Client(t), commandgen.ReplaySpecs(all)
	payloads := readPayloads(t, writer)
	reads := slices.DeleteFunc(slices.Clone(specs), func(s differential.Spec) bool { return !isCacheable(s) })
	c := &clientCache{t: t, tracked: server.Client(t), witness: server.Client(t)}
	c.witness.Must(t, "HELLO", "3")
	c.do("HELLO", "3")
	c.do("CLIENT", "TRACKING", "ON")
	tried := map[string]bool{}
	for seed := range campaign.Seeds(t, 40) {
		writer.Must(t, "FLUSHALL")
		c.entries = nil
		var focus []differential.Spec // the other seeds stay within a few families, whose commands then interact more
		if seed%2 == 0 {
			focus = reads
		}
		for _, s := range commandgen.NewReplay(specs, seed, 4e12, payloads).ReplaySequence(focus) {
			switch {
			case s.Argv[0] == "DEBUG" || s.Argv[0] == "SELECT":
			case s.Spec != nil && isCacheable(*s.Spec) && !slices.Contains(s.Argv, "BLOCK"):
				tried[s.Spec.Name] = true
				c.add(s.Argv)
			default:
				if _, err := exchange(writer, s.InMode()...); err != nil {
					t.Fatalf("%s: %v", s, err)
				}
				c.check(s.Argv)
			}
		}
	}
	for _, s := range reads {
		if !tried[s.Name] && campaign.Representative(t) {
			t.Errorf("%s was never read", s.Name)
		}
	}
}
