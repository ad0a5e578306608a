package replica

import (
	"regexp"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// TestClients sends the same commands to a Vermilion replica and a Redis replica of the same master, and compares the
// replies.
func TestClients(t *testing.T) {
	master, err := oracle.Launch(oracle.Real(t), t.TempDir(), oracle.Options{TCP: true, Args: []string{"--repl-diskless-sync-delay", "0"}})
	if err != nil {
		t.Fatal(err)
	}
	defer master.Kill()
	m := master.Client(t)
	replicas := [2]*oracle.Server{startReplica(t, master), startMaster(t, "--replicaof", address(t, master))}
	var clients [2]*oracle.Client
	for i, s := range replicas {
		linked(t, s)
		clients[i] = s.Client(t)
	}
	ask := func(line string) {
		t.Helper()
		var replies [2]string
		for i, c := range clients {
			r, err := c.Do(strings.Fields(line)...)
			if err != nil {
				t.Fatal(err)
			}
			replies[i] = r.String()
		}
		if replies[0] != replies[1] {
			t.Errorf("%s\n\tours: %s\n\treal: %s", line, replies[0], replies[1])
		}
	}
	// Expired keys stay until the master deletes them, but clients can't read them.
	m.Must(t, "DEBUG", "SET-ACTIVE-EXPIRE", "0")
	for _, line := range []string{"SET gone v PX 1", "SET hll x", "DEL hll", "PFADD hll a b c", "SET stays v", "RPUSH list a b", "SADD gone2 a", "PEXPIRE gone2 1"} {
		m.Must(t, strings.Fields(line)...)
	}
	for _, s := range replicas {
		same(t, master, s)
	}
	for _, line := range strings.Split(strings.TrimSpace(clientLines), "\n") {
		ask(line)
	}
	fields("up", t, clients)
	master.Kill()
	for _, c := range clients {
		oracle.Eventually(t, "that the loss is noticed", func() bool { return c.Info(t, "master_link_status") == "down" })
	}
	fields("down", t, clients)
	for _, line := range strings.Split(strings.TrimSpace(linesWithoutMaster), "\n") {
		ask(line)
	}
	fields("no more", t, clients)
	for _, line := range []string{"REPLICAOF NO ONE", "GET stays", "EXISTS gone", "SET a 1", "CONFIG GET replicaof"} {
		ask(line)
	}
}

const clientLines = `
SET a 1
DEL stays
GET gone
EXISTS gone gone2 stays
TTL gone
TYPE gone
SCARD gone2
DBSIZE
KEYS hll
SCAN 0 COUNT 100 MATCH gone2
PFCOUNT hll
MULTI
SET a 1
GET stays
EXEC
MULTI
GET stays
EXEC
BLPOP list 0.1
SORT list ALPHA STORE x
GETEX stays PERSIST
PUBLISH ch m
EXPIRE stays 100
FLUSHALL
EVICTNOTHING now
REPLICAOF a
REPLICAOF a b
REPLICAOF a 65536
SLAVEOF a -1
CONFIG SET replica-read-only no
SET own 1 PX 1
SET own2 1
INCR gone
GET gone
RPUSH gone2 x
LRANGE gone2 0 -1
DEBUG SLEEP 0.002
EXISTS own
DEL own2 gone gone2
CONFIG SET replica-read-only yes
`

// These lines never remove expired keys, because each server would do so at a different time and advance its
// replication offset.
const linesWithoutMaster = `
GET stays
CONFIG SET replica-serve-stale-data no
GET stays
SET a 1
PING
MULTI
GET stays
EXEC
DBSIZE
EXISTS stays
ECHO x
SELECT 1
SELECT 0
PUBLISH ch m
SUBSCRIBE ch
UNSUBSCRIBE ch
CONFIG GET replicaof
DEBUG SLEEP 0
DEBUG SET-ACTIVE-EXPIRE 0
REPLICAOF NO ONE
`

// fields compares the field names in INFO replication, and those values that do not depend on time.
func fields(when string, t *testing.T, clients [2]*oracle.Client) {
	t.Helper()
	changing := regexp.MustCompile(`(seconds\w*|master_replid):[0-9a-f]+`)
	var texts [2]string
	for i := len(clients) - 1; i >= 0; i-- {
		for line := range strings.Lines(changing.ReplaceAllString(string(clients[i].Must(t, "INFO", "replication").Text), "$1")) {
			// Redis 7.0 lacks some of the fields of Redis 8.
			if name, _, _ := strings.Cut(line, ":"); i == 1 || strings.Contains(texts[1], "\n"+name) || name[0] == '#' {
				texts[i] += line
			}
		}
	}
	if texts[0] != texts[1] {
		t.Errorf("INFO while the link is %s\nours: %s\nreal: %s", when, texts[0], texts[1])
	}
}
