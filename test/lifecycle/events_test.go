package lifecycle

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"vermilion/test/oracle"
)

// event is an action applied to a server in some state. If the action succeeds, it records its permitted effects on the
// data in the cell.
type event struct {
	name string
	do   func(c *cell)
}

var events = []event{
	{"nothing", func(*cell) {}},
	{"SIGTERM", signals(syscall.SIGTERM)},
	{"SIGINT", signals(syscall.SIGINT)},
	{"SIGTERM twice", signals(syscall.SIGTERM, syscall.SIGTERM)},
	{"SIGINT twice", signals(syscall.SIGINT, syscall.SIGINT)},
	{"SIGKILL", signals(syscall.SIGKILL)},
	{"it stands still", func(c *cell) { c.stall()() }},

	command("SHUTDOWN"),
	command("SHUTDOWN", "SAVE"),
	command("SHUTDOWN", "NOW"),
	{"SHUTDOWN FORCE", func(c *cell) {
		c.unsaved = c.noDisk
		c.run("SHUTDOWN", "FORCE")
	}},
	command("SHUTDOWN", "ABORT"),
	{"SHUTDOWN NOSAVE", func(c *cell) {
		c.unsaved = true
		c.run("SHUTDOWN", "NOSAVE")
	}},

	command("SAVE"),
	command("BGSAVE"),
	command("BGSAVE", "SCHEDULE"),
	command("BGREWRITEAOF"),
	command("DEBUG", "RELOAD"),
	command("DEBUG", "LOADAOF"),
	command("CONFIG", "SET", "save", "1 1"),
	{"CONFIG SET save ''", func(c *cell) {
		c.unsaved = true
		c.run("CONFIG", "SET", "save", "")
	}},
	command("CONFIG", "SET", "appendonly", "yes"),
	{"CONFIG SET appendonly no", func(c *cell) {
		c.unlogged = true
		c.run("CONFIG", "SET", "appendonly", "no")
	}},
	{"CONFIG SET appendonly no, then yes", func(c *cell) {
		if c.run("CONFIG", "SET", "appendonly", "no") {
			c.turnedOn()
		}
		c.run("CONFIG", "SET", "appendonly", "yes")
	}},
	{"CONFIG SET dir", func(c *cell) {
		dir := c.t.TempDir()
		if c.run("CONFIG", "SET", "dir", dir) && !c.aof {
			c.dir = dir
			c.later = append(c.later, c.awaitData)
		}
	}},
	{"CONFIG SET dbfilename", func(c *cell) {
		if c.run("CONFIG", "SET", "dbfilename", "other.rdb") && !c.aof {
			c.args = append(c.args[:len(c.args):len(c.args)], "--dbfilename", "other.rdb")
			c.later = append(c.later, c.awaitData)
		}
	}},
	command("CONFIG", "SET", "maxmemory", "1"),
	command("CONFIG", "SET", "replica-read-only", "no"),
	command("CONFIG", "RESETSTAT"),

	{"FLUSHALL", func(c *cell) {
		c.empties = true
		c.emptied = c.run("FLUSHALL")
	}},
	{"FLUSHALL ASYNC", func(c *cell) {
		c.empties = true
		c.emptied = c.run("FLUSHALL", "ASYNC")
	}},
	{"FLUSHDB", func(c *cell) { // unlike FLUSHALL, this does not cancel a running snapshot
		c.empties = true
		c.emptied = c.run("FLUSHDB")
	}},
	{"SWAPDB, there and back", func(c *cell) {
		c.run("EVAL", "redis.call('SWAPDB', 0, 1) redis.call('SWAPDB', 0, 1)", "0")
	}},
	command("SCRIPT", "KILL"),
	command("SCRIPT", "FLUSH"),
	command("FUNCTION", "FLUSH"),
	command("CLIENT", "PAUSE", "100"),
	command("CLIENT", "KILL", "TYPE", "normal"),
	command("CLIENT", "KILL", "TYPE", "replica"),
	command("CLIENT", "KILL", "TYPE", "master"),

	{"REPLICAOF NO ONE", func(c *cell) {
		c.empties = c.discarded
		c.emptied = c.run("REPLICAOF", "NO", "ONE") && c.discarded
	}},
	{"REPLICAOF another master", (*cell).followAnother},
	{"REPLICAOF another master, swapdb", func(c *cell) {
		c.run("CONFIG", "SET", "repl-diskless-load", "swapdb")
		c.followAnother()
	}},
	command("FAILOVER"),
	command("FAILOVER", "ABORT"),
	{"a replica comes", func(c *cell) {
		r := &subject{t: c.t, dir: c.t.TempDir(), tcp: true, args: []string{"--replicaof", c.srv.HostPort()}}
		r.start()
	}},
	{"its replica goes", func(c *cell) {
		if c.replica != nil {
			c.replica.end(syscall.SIGKILL)
		}
	}},
	{"its master goes", func(c *cell) {
		if c.master != nil {
			c.master.end(syscall.SIGKILL)
		}
	}},
	{"SYNC", func(c *cell) {
		if client, err := c.srv.Dial(); err == nil {
			defer client.Close()
			_ = client.Send("SYNC")
			_ = client.Conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
			_, _ = client.Conn.Read(make([]byte, 100))
		}
	}},

	{"the RDB file vanishes", func(c *cell) {
		os.Remove(filepath.Join(c.dir, "dump.rdb"))
		c.later = append(c.later, c.awaitData)
	}},
	{"the append-only file vanishes", func(c *cell) {
		if !c.aof {
			return
		}
		dir := filepath.Join(c.dir, "appendonlydir")
		os.RemoveAll(dir)
		c.fails = true                     // a server that is loading exits if its files disappear
		c.later = append(c.later, func() { // the server detects the loss and writes a new file
			oracle.Eventually(c.t, "a new append-only file", func() bool { return isComplete(dir) || c.hasExited() })
			c.unlogged = !c.rewritten() || c.unlogged
		})
	}},
}

// awaitData waits until the server has loaded its data. A server that exits earlier does not rewrite its file, so the
// next start would find no data.
func (c *cell) awaitData() {
	for !c.hasExited() && !c.run("DBSIZE") {
	}
}

// followAnother makes the server a replica of an unrelated master.
func (c *cell) followAnother() {
	other := &subject{t: c.t, dir: c.t.TempDir(), keys: c.keys, tcp: true, args: []string{"--repl-diskless-sync-delay", "0"}}
	other.fill()
	c.foreign = true
	c.run("REPLICAOF", "127.0.0.1", other.port())
}

// isComplete reports whether a directory has a manifest and all the files listed in it. A running rewrite may have
// added files of its own before the others were removed.
func isComplete(dir string) bool {
	manifest, err := os.ReadFile(filepath.Join(dir, "appendonly.aof.manifest"))
	for line := range strings.Lines(string(manifest)) { // line format: file NAME seq 1 type b
		if words := strings.Fields(line); err == nil && len(words) > 1 {
			_, err = os.Stat(filepath.Join(dir, words[1]))
		}
	}
	return err == nil
}

// signals returns an action that sends the given signals to the process.
func signals(list ...syscall.Signal) func(*cell) {
	return func(c *cell) {
		for _, sig := range list {
			switch sig {
			case syscall.SIGKILL:
				c.unsaved, c.killed = true, true
			case syscall.SIGINT:
				c.fails = c.fails || len(list) > 1
				c.unsaved = c.unsaved || c.fails
			}
			_ = syscall.Kill(c.srv.PID(), sig)
		}
	}
}

// command returns an event that runs a command that does not modify the data.
func command(argv ...string) event {
	name := ""
	for _, a := range argv {
		name += " " + a
	}
	return event{name[1:], func(c *cell) { c.run(argv...) }}
}
