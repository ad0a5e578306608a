package differential

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"vermilion/test/oracle"
)

// migrateScript has commands for the source server (s) and the target server (t). An @ stands for the target's host and
// port.
const migrateScript = `
s config set notify-keyspace-events KEA
s set k v
s migrate @ nosuch 0 9000
s migrate @ k 0 9000
s exists k
t get k
s set k w
s migrate @ k 0 9000
s migrate @ k 0 9000 copy
s migrate @ k 0 9000 copy replace
s get k
t get k
s migrate @ k 3 9000 REPLACE
t select 3
t get k
t select 0
s set k x
s migrate @ k 99 9000 replace
s migrate @ k -1 9000 replace
s mset a 1 b 2 c 3
t set b other
s migrate @ "" 0 9000 keys a b c nosuch
s exists a
s exists b
s exists c
s migrate @ "" 0 9000 replace keys b b
s migrate @ "" 0 9000 keys
s migrate @ "" 0 9000
s rpush l 1 2 3
s hset h f v
s zadd z 1 a
s xadd x 1-1 f v
s sadd i 1 2 3
s migrate @ "" 0 0 keys l h z x i
t debug digest-value l h z x i
s set k v
s migrate @ k 0 9000 keys k
s migrate @ k x y
s migrate @ k x 9
s migrate @ k 0 9 auth
s migrate @ k 0 9 auth2 default
s migrate @ k 0 9 move
s migrate @ k 0 9 move keys
s migrate "" 6379 k 0 9000
s migrate 127.0.0.1 1 k 0 9000
s migrate 127.0.0.1 port k 0 9000
s multi
s migrate @ k 0 9000 replace
s set k again
s exec
s eval "return redis.call('migrate', ARGV[1], ARGV[2], KEYS[1], 0, 9000, 'replace')" 1 k @
t get k
s dbsize
t config set requirepass secret
t client kill type normal
s set k v
s migrate @ k 0 9000 replace
s migrate @ k 0 9000 auth wrong
s migrate @ k 0 9000 auth2 nobody secret
s migrate @ k 0 9000 auth secret copy replace
s migrate @ k 0 9000 auth2 default secret replace
s exists k
`

// TestMigrate runs MIGRATE between all combinations of Vermilion and Redis. The replies, keyspace notifications and AOF
// contents must be the same in each.
func TestMigrate(t *testing.T) {
	bins := [sides]oracle.Binary{ours: oracle.Ours(t), real: oracle.Real(t)}
	want := playMigrate(t, bins[real], bins[real])
	for _, pair := range [][2]int{{ours, real}, {real, ours}, {ours, ours}} {
		t.Run(fmt.Sprintf("%s to %s", sideNames[pair[0]], sideNames[pair[1]]), func(t *testing.T) {
			for i, got := range playMigrate(t, bins[pair[0]], bins[pair[1]]) {
				if got != want[i] {
					t.Errorf("got:  %s\nwant: %s", got, want[i])
				}
			}
		})
	}
}

// playMigrate runs migrateScript. It returns one line per step, followed by one for the notifications and one for the
// AOF.
func playMigrate(t *testing.T, from, to oracle.Binary) (lines []string) {
	t.Helper()
	source := oracle.Start(t, from, oracle.Options{Args: append([]string{"--appendonly", "yes", "--appendfsync", "always"}, baseArgs...)})
	target := oracle.Start(t, to, oracle.Options{TCP: true, Args: baseArgs})
	clients := map[string]*oracle.Client{"s": source.Client(t), "t": target.Client(t)}
	events := source.Client(t)
	events.Must(t, "PSUBSCRIBE", "__key*__:*")
	for line := range strings.Lines(strings.TrimSpace(migrateScript)) {
		line = strings.TrimSpace(line)
		argv, err := SplitArgs(strings.Replace(line, "@", strings.Replace(target.Addr, ":", " ", 1), 1))
		if err != nil {
			t.Fatal(err)
		}
		r, err := clients[argv[0]].Do(argv[1:]...)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		lines = append(lines, line+" => "+r.String())
	}
	clients["s"].Must(t, "PUBLISH", "__key__:end", "")
	var seen []string
	for end := false; !end; {
		r, err := events.Read()
		if err != nil {
			t.Fatal(err)
		}
		seen = append(seen, r.String())
		end = string(r.Elems[2].Text) == "__key__:end"
	}
	logs, _ := filepath.Glob(filepath.Join(source.Dir, "appendonlydir", "*.incr.aof"))
	if len(logs) != 1 {
		t.Fatalf("append-only files: %q", logs)
	}
	log, err := os.ReadFile(logs[0])
	if err != nil {
		t.Fatal(err)
	}
	return append(lines, strings.Join(seen, "\n"), fmt.Sprintf("%q", log))
}

// MIGRATE preserves a key's remaining TTL.
func TestMigrateExpiry(t *testing.T) {
	source := oracle.Start(t, oracle.Ours(t), oracle.Options{}).Client(t)
	server := oracle.Start(t, oracle.Real(t), oracle.Options{TCP: true})
	host, port, _ := net.SplitHostPort(server.Addr)
	source.Must(t, "SET", "k", "v", "PX", "100000000")
	source.Must(t, "MIGRATE", host, port, "k", "0", "9000")
	if ms, _ := server.Client(t).Must(t, "PTTL", "k").Int(); ms <= 0 || ms > 100000000 {
		t.Errorf("PTTL is %d", ms)
	}
}

// A server cannot reply to its own MIGRATE. The command times out and the key stays, and the server processes the
// transferred commands afterward.
func TestMigrateToItself(t *testing.T) {
	for _, bin := range []oracle.Binary{oracle.Ours(t), oracle.Real(t)} {
		server := oracle.Start(t, bin, oracle.Options{TCP: true})
		host, port, _ := net.SplitHostPort(server.Addr)
		c := server.Client(t)
		c.Must(t, "SET", "k", "v")
		r, err := c.Do("MIGRATE", host, port, "k", "1", "1000") // the timeout also applies to connecting
		if err != nil || string(r.Text) != "IOERR error or timeout reading to target instance" {
			t.Errorf("%s: %s, %v", bin.Name, r, err)
		}
		if n, _ := c.Must(t, "EXISTS", "k").Int(); n != 1 {
			t.Errorf("%s: the key is gone", bin.Name)
		}
		c.Must(t, "SELECT", "1")
		for start := time.Now(); ; time.Sleep(time.Millisecond) {
			if n, _ := c.Must(t, "EXISTS", "k").Int(); n == 1 {
				break
			} else if time.Since(start) > replyTimeout {
				t.Fatalf("%s: the key was not restored", bin.Name)
			}
		}
	}
}
