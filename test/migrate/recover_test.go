package migrate

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/test/tooltest"
)

// The commands of "Recovering keys from a kept copy" in docs/operations/replication.md.
func TestRecoverKeys(t *testing.T) {
	t.Setenv("REDIS_MIGRATE_TARGET_PASSWORD", "secret")
	tooltest.Simulate(t, testRecoverKeys)
}

func testRecoverKeys(t *testing.T) {
	source := serve(t, tooltest.Ours(t), "--dbfilename", "kept", "--rdbcompression", "no").session(t)
	source.clients[0].Must(t, "MSET", "line\nbreak", "1", "nul\x00\xac", "2")
	source.loadLibrary(t, "deleted", "1")
	large := strings.Repeat("v", 2<<20)
	source.run(t, "SET order:1 old; SET ttl 1 EXAT 4000000000; RPUSH large "+large+"; RPUSH lost "+large+
		"; FT.CREATE dropped SCHEMA t TEXT; SAVE")
	path := source.site[0].Export("kept")

	for _, s := range []site{serve(t, tooltest.Ours(t)), ourCluster(t)} {
		target := s.session(t)
		want := func(script string, replies ...string) {
			t.Helper()
			if got := target.run(t, script); !slices.Equal(got, replies) {
				t.Errorf("%q: got %s, want %s", script, got, replies)
			}
		}
		target.run(t, "SET order:1 new; SET large new")
		const untouched = "GET order:1; GET large; FUNCTION LIST; FT._LIST"
		before := target.run(t, untouched)
		for _, c := range target.clients {
			c.Must(t, "CONFIG", "SET", "requirepass", "secret")
			c.Must(t, "AUTH", "secret")
		}
		for _, existing := range []string{"2", "6"} { // the second run finds all keys
			r := start(t, "--missing-keys", path, s.address())
			r.awaitExit(0)
			r.awaitOutput("6 keys selected, of which the target already had " + existing)
		}
		want(untouched, before...)
		const recovered = "GET nul\x00\xac; EXPIRETIME ttl; LLEN lost"
		want(recovered, source.run(t, recovered)...)

		start(t, "--once", "--replace", "--match", "order:*", path, s.address()).awaitExit(0)
		want("GET order:1", source.run(t, "GET order:1")...)
		want("GET large", before[1])
	}
}

// A timer that was deleted in time, or that has been reported, must not fire because an old file has it.
func TestMissingKeysLeaveOutExpiredOnes(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source := serve(t, tooltest.Ours(t)).session(t)
		source.run(t, "DEBUG SET-ACTIVE-EXPIRE 0; MSETEX 1 unpaid:1 order PXAT 1; SET order 1; SAVE")
		s := serve(t, tooltest.Ours(t))
		target := s.session(t).clients[0]
		target.Must(t, "XGROUP", "CREATE", "__expired__:unpaid:", "workers", "$", "MKSTREAM")
		start(t, "--missing-keys", source.site[0].Export("dump.rdb"), s.address()).awaitExit(0)
		if keys := target.Must(t, "EXISTS", "unpaid:1", "order").String(); keys != ":1" {
			t.Errorf("EXISTS returns %s, want 1", keys)
		}
		if entries := target.Must(t, "XLEN", "__expired__:unpaid:").String(); entries != ":0" {
			t.Errorf("the expiry stream has %s entries", entries)
		}
	})
}

// Keys that are overdue must be reported even if they reach the target before their expiry stream.
func TestOverdueKeysReachTheirExpiryStream(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		const stream, keys = "__expired__:unpaid:", 2000
		s := serve(t, tooltest.Ours(t))
		source := s.session(t).clients[0]
		source.Must(t, "DEBUG", "SET-ACTIVE-EXPIRE", "0")
		source.Must(t, "XGROUP", "CREATE", stream, "workers", "$", "MKSTREAM")
		for i := range keys {
			key := "unpaid:" + strconv.Itoa(i)
			source.Must(t, "SET", key, "order")
			source.Must(t, "BLESS", "SET", key, "NO-EVICT") // so that the tool writes to the key a second time
			source.Must(t, "PEXPIREAT", key, "1")
		}
		source.Must(t, "SAVE")
		for _, from := range []string{s[0].Export("dump.rdb"), s.address()} {
			to := serve(t, tooltest.Ours(t))
			target := to.session(t).clients[0]
			start(t, "--once", from, to.address()).awaitExit(0)
			tooltest.Eventually(t, "the keys expire", func() bool { return target.Must(t, "DBSIZE").String() == ":1" })
			if entries := target.Must(t, "XLEN", stream).String(); entries != ":"+strconv.Itoa(keys) {
				t.Errorf("from %s, the expiry stream has %s entries, want %d", from, entries, keys)
			}
		}
	})
}
