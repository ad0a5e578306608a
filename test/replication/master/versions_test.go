package master

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// servers returns all reference servers that can replicate with Vermilion.
func servers(t *testing.T) map[string]oracle.Binary {
	return map[string]oracle.Binary{
		"redis7":  oracle.Real(t),
		"redis8":  oracle.Newer(t, oracletest.Redis8),
		"valkey9": oracle.Newer(t, oracletest.Valkey9),
	}
}

// TestVersions runs Vermilion as the master and as a replica of each reference server, under continuous writes. It
// covers a full synchronization, and a partial one after the link is cut.
func TestVersions(t *testing.T) {
	t.Parallel()
	for _, name := range []string{oracletest.Redis7, oracletest.Redis8, oracletest.Valkey9} {
		for _, ourRole := range []string{"master", "replica"} {
			t.Run(name+"/we are the "+ourRole, func(t *testing.T) {
				t.Parallel()
				first, second := oracle.Ours(t), oracle.Named(t, name)
				if ourRole == "replica" {
					first, second = second, first
				}
				// The backlog must hold all writes made while the link is down.
				master := start(t, first, "--repl-diskless-sync-delay", "0", "--repl-backlog-size", "100mb",
					"--proto-max-bulk-len", "1mb")
				m := master.Client(t)
				m.Must(t, "DEBUG", "POPULATE", "2000", "many", "100")
				replica := start(t, second)
				r := replica.Client(t)
				stop := load(t, master, 2, replica)
				r.Must(t, append([]string{"REPLICAOF"}, strings.Fields(master.HostPort())...)...)
				up := func() bool { return r.Info(t, "master_link_status") == "up" }
				oracle.Eventually(t, "that the link is up", up)
				for range 3 {
					m.Must(t, "CLIENT", "KILL", "TYPE", "replica")
					oracle.Eventually(t, "that the link is up again", up)
				}
				stop()
				sameData(t, m, r)
				if t.Failed() {
					t.Logf("the replica's log:\n%s", replica.Log)
				}
				full, partial := m.Info(t, "sync_full"), m.Info(t, "sync_partial_ok")
				if full != "1" || partial == "0" {
					t.Errorf("%s full and %s partial synchronizations", full, partial)
				}
			})
		}
	}
}

// Redis 7.0 accepts and propagates a count that later versions refuse.
func TestLREMWithSmallestCountFromRedis7(t *testing.T) {
	t.Parallel()
	master := start(t, oracle.Named(t, oracletest.Redis7), "--repl-diskless-sync-delay", "0")
	m, r := master.Client(t), start(t, oracle.Ours(t)).Client(t)
	r.Must(t, append([]string{"REPLICAOF"}, strings.Fields(master.HostPort())...)...)
	oracle.Eventually(t, "that the link is up", func() bool { return r.Info(t, "master_link_status") == "up" })
	m.Must(t, "RPUSH", "list", "a", "b", "a")
	m.Must(t, "LREM", "list", "-9223372036854775808", "a")
	sameData(t, m, r)
}

// TestDowngrade saves data of all types in each RDB version, and loads the file with the matching server. If a version
// cannot represent a value, the save fails and the log names the key.
func TestDowngrade(t *testing.T) {
	t.Parallel()
	all := servers(t)
	ours := start(t, oracle.Ours(t), "--proto-max-bulk-len", "1mb")
	c := ours.Client(t)
	load(t, ours, 1, start(t, all["redis7"]), start(t, all["valkey9"]))()
	for i := range 2000 {
		c.Must(t, "XADD", "stream", "*", "n", strconv.Itoa(i))
	}
	c.Must(t, "XGROUP", "CREATE", "stream", "g", "0")
	c.Must(t, "XREADGROUP", "GROUP", "g", "someone", "COUNT", "10", "STREAMS", "stream", ">")
	c.Must(t, "FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 1 end)")
	c.Must(t, strings.Fields("FT.CREATE near PREFIX 1 near: SCHEMA v VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2")...)
	for i := range 500 {
		c.Must(t, "HSET", "near:"+strconv.Itoa(i), "v", string([]byte{byte(i), byte(i / 7)}))
	}
	expiring := false
	for _, to := range []struct{ version, server string }{
		{"10", "redis7"}, {"11", "valkey9"}, {"12", "redis8"}, {"80", "valkey9"},
	} {
		t.Run(to.version, func(t *testing.T) {
			c.Must(t, "CONFIG", "SET", "rdb-version", to.version)
			if to.version == "12" && !expiring {
				expiring = true
				c.Must(t, "CONFIG", "SET", "rdb-version", "10")
				c.Must(t, "HSET", "expiring", "a", "1", "b", "2")
				c.Must(t, "HPEXPIREAT", "expiring", "4000000000000", "FIELDS", "1", "a")
				if reply, err := c.Do("SAVE"); err != nil || reply.Type != '-' {
					t.Errorf("SAVE in version 10 of a hash with a field that expires: %s, %v", reply, err)
				}
				oracle.Eventually(t, "that the log names the key", func() bool {
					return strings.Contains(ours.Log.String(), "the hash 'expiring' needs version 12 of the RDB format")
				})
				c.Must(t, "CONFIG", "SET", "rdb-version", to.version)
			}
			c.Must(t, "SAVE")
			dir := t.TempDir()
			from := string(c.Must(t, "CONFIG", "GET", "dir").Elems[1].Text)
			data, err := os.ReadFile(filepath.Join(from, "dump.rdb"))
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(string(data), rdb.AuxIndexData) {
				t.Error("the file has no links of vectors")
			}
			if err := os.WriteFile(filepath.Join(dir, "dump.rdb"), data, 0o600); err != nil {
				t.Fatal(err)
			}
			loaded, err := oracle.Launch(all[to.server], dir, oracle.Options{TCP: true})
			if err != nil {
				t.Fatal(err)
			}
			defer loaded.Stop()
			l := loaded.Client(t)
			if expiring { // the digests of Redis and Valkey differ here
				for _, ask := range []string{"HGETALL expiring", "HPEXPIRETIME expiring FIELDS 2 a b"} {
					if a, b := c.Must(t, strings.Fields(ask)...), l.Must(t, strings.Fields(ask)...); a.String() != b.String() {
						t.Errorf("%s is %s, want %s", ask, b, a)
					}
				}
				l.Must(t, "HPERSIST", "expiring", "FIELDS", "1", "a")
				defer c.Must(t, "HPEXPIREAT", "expiring", "4000000000000", "FIELDS", "1", "a")
				c.Must(t, "HPERSIST", "expiring", "FIELDS", "1", "a")
			}
			sameData(t, c, l)
			if got := string(l.Must(t, "FUNCTION", "LIST").Raw); !strings.Contains(got, "lib") {
				t.Errorf("functions: %s", got)
			}
		})
	}
}
