package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// dialAs creates a user with some rules, and returns a client of it.
func dialAs(s *servertest.Server, name, rules string) *servertest.Client {
	s.T.Helper()
	c := s.Dial()
	c.Want("ACL SETUSER "+name+" on nopass +@all -@admin &* "+rules, "OK")
	c.Want("AUTH "+name+" any", "OK")
	return c
}

func wantNoPermission(c *servertest.Client, line string) {
	c.T.Helper()
	if v := c.Line(line); !v.IsError() || !strings.HasPrefix(v.Str, "NOPERM") {
		c.T.Errorf("%s: got %s, want NOPERM", line, servertest.Flat(v))
	}
}

func TestUserSeesNamesOfItsKeys(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 1)
		admin := s.Dial()
		admin.Want("SET a:1 v", "OK")
		admin.Want("ACL SETROLE reader ~a:* +get", "OK")
		for i, tc := range []struct {
			rules string
			sees  bool
		}{
			{"~a:*", true}, {"%R~a:*", true}, {"%W~a:*", true}, {"(%R~*)", true}, {"role=reader", true},
			{"", false}, {"~b:*", false}, {"(~a:* +get db=1)", false},
		} {
			c := s.Dial()
			c.Do(append([]string{"ACL", "SETUSER", fmt.Sprint(i), "on", "nopass", "+@keyspace"}, strings.Fields(tc.rules)...)...)
			c.Want(fmt.Sprint("AUTH ", i, " any"), "OK")
			for _, line := range []string{"KEYS *", "SCAN 0", "RANDOMKEY"} {
				if got := servertest.Flat(c.Line(line)); strings.Contains(got, "a:1") != tc.sees || strings.Contains(got, "NOPERM") {
					t.Errorf("%s with %q: %s", line, tc.rules, got)
				}
			}
		}
	})
}

func TestRandomKeyFindsRareKeys(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 1)
		admin, c := s.Dial(), dialAs(s, "shop", "~shop:*")
		admin.Line(`EVAL "for i = 1, 20000 do redis.call('SET', 'other:' .. i, i) end" 0`)
		admin.Want("DBSIZE", "20000")
		if v := c.Do("RANDOMKEY"); !v.Null {
			t.Errorf("without keys of the user: %s", servertest.Flat(v))
		}
		admin.Want("SET shop:1 v", "OK")
		for range 20 {
			c.Want("RANDOMKEY", "shop:1")
		}
	})
}

func TestCompleteScan(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 1)
		admin, c := s.Dial(), dialAs(s, "shop", "~shop:* ~*:cart")
		wantKey := func(c *servertest.Client, line string) {
			t.Helper()
			if got := servertest.Flat(c.Line(line)); !strings.Contains(got, "shop:cart") {
				t.Errorf("%s: %s", line, got)
			}
		}
		admin.Want("SET shop:cart v", "OK")
		wantKey(c, "SCAN 0 COMPLETE")
		admin.Want("SET other v", "OK")
		wantKey(admin, "SCAN 0 COMPLETE")
		for _, pattern := range []string{"shop:*", "shop:c?rt", "*:cart"} {
			wantKey(c, "SCAN 0 COMPLETE MATCH "+pattern)
		}
		for _, pattern := range []string{"*", "o*", "x*", "shop*"} { // the reply does not tell which one matches
			wantNoPermission(c, "SCAN 0 MATCH "+pattern+" COMPLETE")
		}
	})
}

// A tool that moves a slot ends when the list is empty, so the list must not just leave keys out.
func TestKeysInSlotAreCompleteOrRefused(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.StartCluster(t, 1, 1)[0]
		admin, c := s.Dial(), dialAs(s, "shop", "~shop:*")
		list := fmt.Sprint("CLUSTER GETKEYSINSLOT ", admin.Line("CLUSTER KEYSLOT t").Int, " 10")
		admin.Want("SET shop:{t} v", "OK")
		if got := servertest.Flat(c.Line(list)); !strings.Contains(got, "shop:{t}") {
			t.Errorf("with only own keys: %s", got)
		}
		admin.Want("SET other:{t} v", "OK")
		wantNoPermission(c, list)
	})
}

func TestBroadcastFollowsUserAndDatabase(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 2)
		admin, c := s.Dial(), s.Dial()
		admin.Want("ACL SETUSER shop on nopass +@all ~shop:* db=0", "OK")
		c.Do("HELLO", "3")
		c.Want("CLIENT TRACKING ON BCAST", "OK")
		c.Want("AUTH shop any", "OK")
		for _, line := range []string{
			"MULTI", "SET other v", "SELECT 1", "SET shop:elsewhere v", "SET shop:both v", "SELECT 0", "SET shop:both v", "EXEC",
		} {
			admin.Line(line)
		}
		if keys := c.Receive().Elems[1].Elems; len(keys) != 1 || keys[0].Str != "shop:both" {
			t.Errorf("invalidated: %v", keys)
		}
	})
}

func TestFunctionStatsHidesForeignKeys(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	s := servertest.Start(t, 1)
	admin, caller, c := s.Dial(), s.Dial(), dialAs(s, "shop", "~shop:*")
	admin.Want("CONFIG SET busy-reply-threshold 1", "OK")
	admin.Do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('spin', function() while true do end end)")
	caller.Send("FCALL", "spin", "1", "other:key", "other:argument")
	admin.Await("the function runs", func() bool {
		return strings.Contains(servertest.Flat(admin.Line("FUNCTION STATS")), "other:key")
	})
	if got := servertest.Flat(c.Line("FUNCTION STATS")); strings.Contains(got, "other:") || !strings.Contains(got, "spin") {
		t.Errorf("FUNCTION STATS: %s", got)
	}
	admin.Want("FUNCTION KILL", "OK")
}
