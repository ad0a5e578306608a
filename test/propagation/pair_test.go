package propagation

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"vermilion/test/differential"
	"vermilion/test/oracle"
)

// replicatedPair is a master and its replica, both with AOF enabled.
type replicatedPair struct {
	t       testing.TB
	dirs    [2]string
	servers [2]*oracle.Server
	clients [2]*oracle.Client
	master  int // index of the current master
}

const databases = 3

// differences are options that make the two servers use different encodings.
var differences = [2][]string{{}, {
	"--hash-max-listpack-entries", "2", "--set-max-listpack-entries", "2", "--set-max-intset-entries", "2",
	"--list-max-listpack-size", "2",
}}

func newReplicatedPair(t testing.TB) *replicatedPair {
	w := &replicatedPair{t: t, dirs: [2]string{t.TempDir(), t.TempDir()}}
	w.start(0)
	w.start(1)
	t.Cleanup(func() {
		for _, s := range w.servers {
			s.Kill() // the server may already be dead
		}
	})
	w.follow()
	return w
}

// start starts a server with the data in its directory.
func (w *replicatedPair) start(i int) {
	w.t.Helper()
	s, err := oracle.Launch(oracle.Ours(w.t), w.dirs[i], oracle.Options{TCP: true, Args: append([]string{
		"--appendonly", "yes", "--appendfsync", "always", "--databases", strconv.Itoa(databases), "--proto-max-bulk-len", "1mb",
		"--repl-diskless-sync-delay", "0",
	}, differences[i]...)})
	if err != nil {
		w.t.Fatal(err)
	}
	w.servers[i] = s
	w.dial(i)
	w.clients[i].Must(w.t, "DEBUG", "SET-ACTIVE-EXPIRE", "0")
}

// dial opens a new connection to the server, with no open transaction and database 0 selected.
func (w *replicatedPair) dial(i int) {
	w.t.Helper()
	c, err := w.servers[i].Dial()
	if err != nil {
		w.t.Fatal(err)
	}
	if w.clients[i] != nil {
		w.clients[i].Close()
	}
	w.clients[i] = c
}

// follow makes the other server a replica of the master, and waits until the replica's AOF also contains the master's
// data.
func (w *replicatedPair) follow() {
	w.t.Helper()
	c := w.clients[1-w.master]
	c.Must(w.t, append([]string{"REPLICAOF"}, strings.Fields(w.servers[w.master].HostPort())...)...)
	oracle.Eventually(w.t, "the replica has the master's data", func() bool {
		return c.Info(w.t, "master_link_status") == "up" && c.Info(w.t, "aof_rewrite_in_progress") == "0"
	})
}

// play runs a script on an empty master. It returns a description of any difference between the master and its replica
// or AOF, or "" if there is none.
func (w *replicatedPair) play(steps []differential.Step) string {
	w.t.Helper()
	w.dial(w.master)
	w.clients[w.master].Must(w.t, "FLUSHALL")
	for _, s := range steps {
		switch s.Argv[0] {
		case "FAILOVER":
			if d := w.failover(); d != "" {
				return d
			}
		case "BGREWRITEAOF":
			w.dial(w.master) // an open transaction would queue the next commands
			c := w.clients[w.master]
			c.Must(w.t, s.Argv...)
			oracle.Eventually(w.t, "the append-only file is rewritten", func() bool {
				return c.Info(w.t, "aof_rewrite_in_progress") == "0"
			})
		default:
			if _, err := w.clients[w.master].Do(s.Argv...); err != nil {
				w.t.Fatalf("%s: %v\n%s", s, err, w.servers[w.master].Log.FailureExcerpt())
			}
		}
	}
	return w.compareAll()
}

// compareAll compares all data on the replica and the master, including expired data.
func (w *replicatedPair) compareAll() string {
	w.t.Helper()
	w.dial(w.master) // the connection may be in a transaction
	m := w.clients[w.master]
	m.Must(w.t, "SET", "last", "command")
	m.Must(w.t, "WAIT", "1", "0")
	for _, c := range w.clients {
		c.Must(w.t, "DEBUG", "SET-ALLOW-ACCESS-EXPIRED", "1")
	}
	d := w.compare("its replica")
	for _, c := range w.clients {
		c.Must(w.t, "DEBUG", "SET-ALLOW-ACCESS-EXPIRED", "0")
	}
	return d
}

// failover kills the master, promotes the replica and restarts the old master as a replica. It returns a description of
// any difference in their data.
func (w *replicatedPair) failover() string {
	w.t.Helper()
	if d := w.compareAll(); d != "" {
		return d
	}
	if err := w.servers[w.master].Abort(); err != nil {
		w.t.Fatal(err)
	}
	w.master = 1 - w.master
	w.clients[w.master].Must(w.t, "REPLICAOF", "NO", "ONE")
	w.start(1 - w.master)
	d := w.compare("the old one, started again")
	w.follow()
	return d
}

// compare describes how the other server's data differs from the master's.
func (w *replicatedPair) compare(other string) string {
	w.t.Helper()
	a, b := readState(w.t, w.clients[w.master]), readState(w.t, w.clients[1-w.master])
	var text strings.Builder
	for key, value := range a {
		if b[key] != value {
			fmt.Fprintf(&text, "#  %s\n#    the master: %s\n#    %s: %s\n", key, value, other, b[key])
		}
	}
	for key, value := range b {
		if _, ok := a[key]; !ok {
			fmt.Fprintf(&text, "#  %s\n#    the master: nothing\n#    %s: %s\n", key, other, value)
		}
	}
	return text.String()
}
