package propagation

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"vermilion/test/differential"
	"vermilion/test/oracle"
)

// couple is a master and its replica, both with append-only files.
type couple struct {
	t       testing.TB
	dirs    [2]string
	servers [2]*oracle.Server
	clients [2]*oracle.Client
	master  int // which of the two it is
}

const databases = 3

// differences make one of the two keep its values in other encodings than the other one.
var differences = [2][]string{{}, {
	"--hash-max-listpack-entries", "2", "--set-max-listpack-entries", "2", "--set-max-intset-entries", "2",
	"--list-max-listpack-size", "2",
}}

func newCouple(t testing.TB) *couple {
	w := &couple{t: t, dirs: [2]string{t.TempDir(), t.TempDir()}}
	w.start(0)
	w.start(1)
	t.Cleanup(func() {
		for _, s := range w.servers {
			s.Kill() // again, if it was dead
		}
	})
	w.follow()
	return w
}

// start starts a server with the data in its directory.
func (w *couple) start(i int) {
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

// dial gives the server a new connection, without a transaction or a selected database.
func (w *couple) dial(i int) {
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

// follow makes the other server the master's replica, and waits until its append-only file has the master's data, too.
func (w *couple) follow() {
	w.t.Helper()
	c := w.clients[1-w.master]
	c.Must(w.t, append([]string{"REPLICAOF"}, strings.Fields(w.servers[w.master].HostPort())...)...)
	oracle.Eventually(w.t, "the replica has the master's data", func() bool {
		return c.Info(w.t, "master_link_status") == "up" && c.Info(w.t, "aof_rewrite_in_progress") == "0"
	})
}

// play plays a script to the master, which has no data at first, and says where its followers differ from it; "":
// nowhere.
func (w *couple) play(steps []differential.Step) string {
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
			w.dial(w.master) // a transaction would keep it waiting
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

// compareAll compares all that the replica has with all that the master has, expired or not.
func (w *couple) compareAll() string {
	w.t.Helper()
	w.dial(w.master) // it may be in a transaction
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

// failover kills the master, whose replica takes over, and has the old master follow it. It says how the data of the
// two differs.
func (w *couple) failover() string {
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

// compare says how the other server's data differs from the master's.
func (w *couple) compare(other string) string {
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
