package ft_test

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// No search returns a partial result while an index is being rebuilt.
func TestSearchAfterLoading(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2).Dial()
		c.Want("config set search-timeout 0", "OK")
		c.Want("ft.create i schema n numeric", "OK")
		c.Want(`eval "for i = 1, 10000 do redis.call('hset', i, 'n', i) end" 0`, "null")
		const search, all = "ft.search i * limit 0 0", "*[:10000 ]"
		for _, test := range []struct{ script, want string }{
			{"debug reload|" + search, all},
			{"debug reload|ft.aggregate i * groupby 0 reduce count 0 as n", "*[:1 *[$n $10000 ] ]"},
			{"debug reload|multi|" + search + "|exec", "*[" + all + " ]"},
			{"multi|swapdb 0 1|swapdb 0 1|" + search + "|exec", "*[+OK +OK -" + engine.ErrLoading + " ]"},
			{search, all},
		} {
			lines, got := strings.Split(test.script, "|"), ""
			for _, line := range lines {
				c.Send(servertest.Words(line)...)
			}
			for range lines {
				got = servertest.Flat(c.Receive())
			}
			if got != test.want {
				t.Errorf("%s: got %s, want %s", test.script, got, test.want)
			}
		}
	})
}

// Clients may have seen the result of a backfill that a new leader inherits, or that a server finds in its AOF.
func TestSearchDuringInheritedBackfill(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const alter = "ft.alter i schema add b text"
		for _, test := range []struct{ before, after string }{
			{before: "ft.dropindex i|ft.create i schema b text"},
			{before: "ft.create i replace schema b text"},
			{before: "ft.synupdate i group old new"},
			{before: alter},
			{before: alter, after: "ft.alter i schema add c text"},
		} {
			for _, fromAOF := range []bool{false, true} {
				ts := servertest.StartWithAOF(t, faulty.New(1))
				c := ts.Dial()
				wantOK(c, "config set search-timeout 1|ft.create i schema a text")
				c.Want("hset k a old b new", "2")
				release := ft.HoldBackfills(ts.Engine)
				wantOK(c, test.before)
				if fromAOF {
					wantOK(c, "debug loadaof")
				} else {
					ft.RequireComplete(ts.Engine)
				}
				if test.after != "" {
					wantOK(c, test.after)
				}
				c.Want("ft.search i new limit 0 0", "-"+engine.ErrLoading)
				wantOK(c, "config set search-timeout 0")
				c.Send(servertest.Words("ft.search i new limit 0 0")...)
				ts.Dial().AwaitField("blocked_clients", "1")
				release()
				if got := servertest.Flat(c.Receive()); got != "*[:1 ]" {
					t.Errorf("%+v, from the AOF: %v: got %s", test, fromAOF, got)
				}
			}
		}
	})
}

// A node may begin to lead just when its backfill is about to stop at maxmemory.
func TestInheritedBackfillAtMaxmemory(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartConfigured(t, 1, func(cfg *config.Config) {
			cfg.Port = servertest.FreePort(t)
			cfg.RaftGroup, cfg.RaftNodes = "test", []string{fmt.Sprint("127.0.0.1:", cfg.Port)}
		}, func(*server.Server) {})
		c := ts.Dial()
		c.Await("the node leads", func() bool { return c.InfoField("role") == "master" })
		wantOK(c, "config set search-timeout 0|ft.create other prefix 1 other: schema n numeric")
		c.Want(`eval "for i = 1, 2500 do redis.call('hset', i, 'n', i) end" 0`, "null")
		release := ft.HoldBackfills(ts.Engine)
		wantOK(c, "ft.create i schema n numeric|config set maxmemory 1")
		cron, done := ts.Engine.Cron.Calls, make(chan struct{})
		cron <- func() {
			defer close(done)
			release()
			evict := <-cron // the backfill's last attempt to get memory
			ft.RequireComplete(ts.Engine)
			evict()
		}
		<-done
		c.Want("ft.search i * limit 0 0", "*[:2500 ]")
	})
}
