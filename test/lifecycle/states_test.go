package lifecycle

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"vermilion/test/oracle"
)

// state is a phase of a server's lifecycle. The function enter puts a running server into the state, starts any other
// servers that are needed, and returns a function that releases the server.
type state struct {
	name  string
	enter func(c *cell) (release func())
}

// possible reports whether the state can be set up. A disk cannot be remounted read-only while an AOF is open on it.
func (s state) possible(aof bool) bool {
	return !((aof && s.name == "the disk is read-only") || (!aof && s.name == "beginning the append-only file"))
}

// slow is the delay per key, in microseconds, that keeps a save or load running until the event has been applied.
const slow = "20000"

var states = []state{
	{"running", func(*cell) func() { return func() {} }},
	{"standing still", (*cell).stall},
	{"loading", loadingState},
	{"beginning the append-only file", func(c *cell) func() { // created from the RDB file at startup
		return c.restart(func() {
			if err := os.RemoveAll(filepath.Join(c.dir, "appendonlydir")); err != nil {
				c.t.Fatal(err)
			}
		}, "rdb-key-save-delay", func() bool { return strings.Contains(c.srv.Log.String(), "Creating one from the data in the RDB file") })
	}},
	{"saving", func(c *cell) func() { return c.startSlowly("rdb-key-save-delay", "rdb_bgsave_in_progress", "BGSAVE") }},
	{"rewriting", func(c *cell) func() {
		return c.startSlowly("rdb-key-save-delay", "aof_rewrite_in_progress", "BGREWRITEAOF")
	}},
	{"backing up", func(c *cell) func() {
		return c.startSlowly("rdb-key-save-delay", "backup_in_progress", "BACKUP", "START")
	}},
	{"turning the append-only file on", func(c *cell) func() {
		c.control.Must(c.t, "CONFIG", "SET", "appendonly", "no")
		c.turnedOn()
		return c.startSlowly("rdb-key-save-delay", "aof_rewrite_in_progress", "CONFIG", "SET", "appendonly", "yes")
	}},
	{"sending a full sync", func(c *cell) func() {
		c.control.Must(c.t, "CONFIG", "SET", "rdb-key-save-delay", slow)
		c.addReplica()
		c.await("rdb_bgsave_in_progress", "1")
		return c.resetDelay("rdb-key-save-delay")
	}},
	{"receiving a full sync", func(c *cell) func() {
		c.addMaster("--rdb-key-save-delay", slow)
		c.control.Must(c.t, "REPLICAOF", "127.0.0.1", c.master.port())
		c.await("master_sync_in_progress", "1")
		return func() { c.master.try("CONFIG", "SET", "rdb-key-save-delay", "0") }
	}},
	{"loading a full sync", func(c *cell) func() { return c.copySlowly("disabled", "loading") }},
	{"loading a full sync beside the old data", func(c *cell) func() { return c.copySlowly("swapdb", "loading") }},
	{"replica", func(c *cell) func() {
		c.follow()
		return func() {}
	}},
	{"replica that sends a full sync", func(c *cell) func() {
		c.follow()
		c.control.Must(c.t, "CONFIG", "SET", "rdb-key-save-delay", slow)
		c.addReplica()
		c.await("rdb_bgsave_in_progress", "1")
		return c.resetDelay("rdb-key-save-delay")
	}},
	{"replica without a master", func(c *cell) func() {
		c.follow()
		c.master.end(syscall.SIGKILL)
		c.await("master_link_status", "down")
		return func() {}
	}},
	{"replica that can't load its master's data", func(c *cell) func() {
		c.args = append(c.args[:len(c.args):len(c.args)], "--databases", "1")
		c.control.Close()
		c.end(syscall.SIGTERM)
		c.start()
		c.control = c.client()
		c.addMaster()
		other := c.master.client()
		other.Must(c.t, "SELECT", "1")
		other.Must(c.t, "SET", "more", "x")
		c.control.Must(c.t, "REPLICAOF", "127.0.0.1", c.master.port())
		c.awaitLog("Failed trying to load the MASTER synchronization DB")
		c.discarded = true
		return func() {
			_, err := other.Do("DEL", "more")
			other.Close()
			for err == nil && !c.hasExited() && c.lacksData() { // stop if the master is gone or has changed
			}
		}
	}},
	{"promoted", func(c *cell) func() {
		c.follow()
		c.control.Must(c.t, "REPLICAOF", "NO", "ONE")
		return func() {}
	}},
	{"failing over", func(c *cell) func() {
		release := c.stopReplica()
		c.control.Must(c.t, "FAILOVER", "TO", "127.0.0.1", c.replica.port(), "TIMEOUT", "600000")
		return release
	}},
	{"writes are paused", func(c *cell) func() {
		c.control.Must(c.t, "CLIENT", "PAUSE", "600000", "WRITE")
		return func() { _, _ = c.control.Do("CLIENT", "UNPAUSE") }
	}},
	{"everything is paused", func(c *cell) func() {
		c.control.Must(c.t, "CLIENT", "PAUSE", "300")
		return func() { time.Sleep(300 * time.Millisecond) }
	}},
	{"running a long script", func(c *cell) func() {
		c.control.Must(c.t, "CONFIG", "SET", "busy-reply-threshold", "1")
		script := c.client()
		c.halves = true
		if err := script.Send("EVAL", longScript, "0"); err != nil {
			c.t.Fatal(err)
		}
		// On a busy machine, the script may finish before any client gets BUSY.
		for start := time.Now(); time.Since(start) < time.Second; {
			if c.ask(c.control, "PING").IsError() {
				break
			}
		}
		return func() {
			_, _ = script.Read()
			script.Close()
		}
	}},
	{"waiting for replicas to shut down", func(c *cell) func() {
		release := c.stopReplica()
		_ = syscall.Kill(c.srv.PID(), syscall.SIGTERM)
		c.awaitLog("Waiting for replicas before shutting down")
		return release
	}},
	{"shutdown aborted", func(c *cell) func() {
		release := c.stopReplica()
		_ = syscall.Kill(c.srv.PID(), syscall.SIGTERM)
		c.awaitLog("Waiting for replicas before shutting down")
		c.control.Must(c.t, "SHUTDOWN", "ABORT")
		return release
	}},
	{"out of memory", func(c *cell) func() {
		c.control.Must(c.t, "CONFIG", "SET", "maxmemory", "1")
		return func() { _, _ = c.control.Do("CONFIG", "SET", "maxmemory", "0") }
	}},
	{"the disk is full", func(c *cell) func() {
		filler := filepath.Join(c.disk(), "filler")
		f, err := os.Create(filler)
		if err != nil {
			c.t.Fatal(err)
		}
		for err == nil {
			_, err = f.Write(make([]byte, 4096))
		}
		f.Close()
		c.noDisk = true
		return func() { os.Remove(filler) }
	}},
	{"the disk is read-only", func(c *cell) func() {
		dir := c.disk()
		remount(c, dir, "ro")
		c.noDisk = true
		return func() { remount(c, dir, "rw") }
	}},
}

// stall stops the process, simulating a suspended or swapping virtual machine. The function release resumes the process
// after a delay long enough for its peers to time out.
func (c *cell) stall() (release func()) {
	const least = 1200 * time.Millisecond
	since := time.Now()
	_ = syscall.Kill(c.srv.PID(), syscall.SIGSTOP) // the process may have exited
	return func() {
		time.Sleep(time.Until(since.Add(least)))
		c.srv.Resume()
	}
}

// lacksData reports whether the server is still waiting for the data of its first master.
func (c *cell) lacksData() bool {
	client, err := c.srv.Dial()
	if err != nil {
		return false
	}
	defer client.Close()
	r, _ := client.Do("INFO", "replication")
	info := string(r.Text)
	return strings.Contains(info, "master_port:"+c.master.port()) && strings.Contains(info, "master_link_status:down")
}

// longScript writes one key, runs for a while, and then writes a second key.
const longScript = `redis.call('SET', 'half:1', 'x')
local finish = os.clock() + 0.3
while os.clock() < finish do redis.call('EXISTS', 'half:1') end
redis.call('SET', 'half:2', 'x')`

func loadingState(c *cell) func() {
	return c.restart(func() {}, "key-load-delay", func() bool { return c.control.Info(c.t, "loading_loaded_bytes") != "0" })
}

// restart stops the server, calls change, and starts the server with a parameter that slows it down. It returns once
// reached returns true.
func (c *cell) restart(change func(), parameter string, reached func() bool) (release func()) {
	c.control.Close()
	c.end(syscall.SIGTERM)
	change()
	args := c.args
	c.args = append(args[:len(args):len(args)], "--"+parameter, slow, "--loading-process-events-interval-bytes", "1024")
	c.begin()
	c.args = args
	c.control = c.client()
	for !reached() {
		time.Sleep(time.Millisecond)
	}
	return c.resetDelay(parameter)
}

// startSlowly starts a slowed-down operation with a command, and waits until an INFO field shows it running.
func (c *cell) startSlowly(parameter, field string, argv ...string) (release func()) {
	c.control.Must(c.t, "CONFIG", "SET", parameter, slow)
	c.control.Must(c.t, argv...)
	c.await(field, "1")
	return c.resetDelay(parameter)
}

// resetDelay returns a function that resets a delay parameter to zero.
func (c *cell) resetDelay(parameter string) func() {
	return func() { _, _ = c.control.Do("CONFIG", "SET", parameter, "0") } // the server may have exited
}

// turnedOn records that AOF was just enabled. Writes are not durable until the new base file is complete.
func (c *cell) turnedOn() {
	c.unlogged = true
	c.later = append(c.later, func() { c.unlogged = !c.rewritten() })
}

// rewritten waits until no rewrite is running or scheduled, and reports whether an AOF then exists.
func (c *cell) rewritten() bool {
	for ; !c.hasExited(); time.Sleep(time.Millisecond) {
		client, err := c.srv.Dial()
		if err != nil {
			return false
		}
		r, _ := client.Do("INFO", "persistence")
		client.Close()
		info := string(r.Text)
		if strings.Contains(info, "aof_rewrite_in_progress:0") && strings.Contains(info, "aof_rewrite_scheduled:0") {
			return strings.Contains(info, "aof_enabled:1")
		}
	}
	return false
}

// follow makes the server a replica of a master with the same keys.
func (c *cell) follow() {
	c.addMaster()
	c.control.Must(c.t, "REPLICAOF", "127.0.0.1", c.master.port())
	c.await("master_link_status", "up")
}

// copySlowly makes the server slowly load the snapshot received from a master.
func (c *cell) copySlowly(how, field string) (release func()) {
	c.addMaster()
	c.control.Must(c.t, "CONFIG", "SET", "key-load-delay", slow, "loading-process-events-interval-bytes", "1024", "repl-diskless-load", how)
	c.control.Must(c.t, "REPLICAOF", "127.0.0.1", c.master.port())
	c.await(field, "1")
	return c.resetDelay("key-load-delay")
}

// stopReplica attaches a replica and stalls it so that it misses a write. The function release resumes the replica.
func (c *cell) stopReplica() (release func()) {
	c.addReplica()
	c.awaitSlave("state=online")
	c.replica.srv.Pause(c.t)
	c.control.Must(c.t, "SET", "behind", "x")
	return c.replica.srv.Resume
}

// addMaster starts another server with the same keys.
func (c *cell) addMaster(args ...string) {
	c.master = &subject{t: c.t, dir: c.t.TempDir(), keys: c.keys, tcp: true, args: append(args, "--repl-diskless-sync-delay", "0")}
	c.master.fill()
}

// addReplica starts a replica of the server.
func (c *cell) addReplica() {
	c.replica = &subject{t: c.t, dir: c.t.TempDir(), tcp: true, args: []string{"--replicaof", c.srv.HostPort()}}
	c.replica.start()
}

func (s *subject) port() string {
	_, port, _ := strings.Cut(s.srv.Addr, ":")
	return port
}

// try runs a command that may fail because it arrives too late.
func (s *subject) try(argv ...string) {
	if c, err := s.srv.Dial(); err == nil {
		_, _ = c.Do(argv...)
		c.Close()
	}
}

// await waits until an INFO field has the given value.
func (c *cell) await(field, value string) {
	c.t.Helper()
	oracle.Eventually(c.t, field+":"+value, func() bool { return c.control.Info(c.t, field) == value })
}

func (c *cell) awaitSlave(text string) {
	c.t.Helper()
	oracle.Eventually(c.t, "a replica with "+text, func() bool { return strings.Contains(c.control.Info(c.t, "slave0"), text) })
}

func (c *cell) awaitLog(text string) {
	c.t.Helper()
	oracle.Eventually(c.t, "the line "+text, func() bool { return strings.Contains(c.srv.Log.String(), text) })
}

// disk moves the server to a small dedicated file system and returns the mount point.
func (c *cell) disk() string {
	if runtime.GOOS != "linux" || os.Getuid() != 0 {
		c.t.Skip("only root can make a disk")
	}
	c.control.Close()
	c.end(syscall.SIGTERM)
	dir := c.t.TempDir()
	if err := mount("tmpfs", dir, "tmpfs", 0, "size=1m"); err != nil {
		c.t.Skipf("no disk can be made here: %v", err)
	}
	c.t.Cleanup(func() { _ = unmount(dir) })
	if err := os.CopyFS(dir, os.DirFS(c.dir)); err != nil {
		c.t.Fatal(err)
	}
	c.dir = dir
	c.start()
	c.control = c.client()
	return dir
}

func remount(c *cell, dir, how string) {
	flags := uintptr(remountFlag)
	if how == "ro" {
		flags |= readOnlyFlag
	}
	if err := mount("tmpfs", dir, "tmpfs", flags, ""); err != nil {
		panic(fmt.Sprintf("remount %s %s: %v", dir, how, err))
	}
}
