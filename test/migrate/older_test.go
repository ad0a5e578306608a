package migrate

import (
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// Each target version receives the values that it supports, and the tool reports the others.
func TestOlderTargets(t *testing.T) {
	t.Parallel()
	const (
		fields   = "1 hash fields will not expire"
		members  = "1 set members will not expire"
		arrays   = `"array" was not copied: the target does not support arrays`
		released = "1 pending stream entries had no consumer"
	)
	for _, to := range []struct {
		server string
		lost   []string
	}{
		{"ours", nil},
		{oracletest.Redis8, []string{members, arrays, released}},
		{oracletest.Valkey9, []string{members, arrays, released}},
		{"real", []string{fields, members, arrays, released}},
	} {
		tooltest.CaseOn(t, to.server, to.server, func(t *testing.T, bin oracle.Binary) {
			source, target := serveNewerValues(t), serve(t, bin)
			r, got := start(t, "--once", "--verify", "100", source.address(), target.address()), target[0].Client(t)
			if len(to.lost) == 0 {
				r.awaitExit(0)
				reply := got.Must(t, "SPEXPIRETIME", "set", "MEMBERS", "1", "a").String()
				if reply != "*[:4000000000000]" {
					t.Errorf("the member expires at %s", reply)
				}
				return
			}
			r.awaitExit(3)
			for _, text := range to.lost {
				r.awaitOutput(text)
			}
			if n, _ := got.Must(t, "SCARD", "set").Int(); n != 2 {
				t.Errorf("the set has %d members", n)
			}
			if to.server != "real" &&
				got.Must(t, "HPEXPIRETIME", "hash", "FIELDS", "1", "a").String() != "*[:4000000000000]" {
				t.Error("the field does not expire")
			}
		})
	}
}

// serveNewerValues starts a server with values that older ones lack.
func serveNewerValues(t *testing.T) site {
	source := serve(t, tooltest.Ours(t))
	c := source[0].Client(t)
	for _, argv := range [][]string{
		{"HSET", "hash", "a", "1", "b", "2"}, {"HPEXPIREAT", "hash", "4000000000000", "FIELDS", "1", "a"},
		{"SADD", "set", "a", "b"}, {"SPEXPIREAT", "set", "4000000000000", "MEMBERS", "1", "a"},
		{"ARSET", "array", "5", "a", "b"},
		{"XADD", "stream", "1-1", "a", "b"}, {"XGROUP", "CREATE", "stream", "g", "0"},
		{"XREADGROUP", "GROUP", "g", "c", "STREAMS", "stream", ">"},
		{"XNACK", "stream", "g", "FAIL", "IDS", "1", "1-1"},
	} {
		c.Must(t, argv...)
	}
	return source
}
