package master_test

import (
	"bytes"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// attachBackup returns a backup that has acknowledged nothing, and its snapshot.
func attachBackup(ts *servertest.Server) (fakeReplica, []byte) {
	ts.T.Helper()
	return attach(ts, dialReader(ts), "replread start ? -1")
}

// attach sends the request for a snapshot, and waits until f is online.
func attach(ts *servertest.Server, f fakeReplica, request string) (fakeReplica, []byte) {
	ts.T.Helper()
	c := ts.Dial()
	c.Want("config set repl-ping-replica-period 3600 repl-diskless-sync no", "OK")
	f.Want("client setname to,s3", "OK")
	f.Line(request)
	file := f.snapshot()
	c.Await("the backup is online", func() bool { return strings.Contains(c.Line("info replication").Str, "=online") })
	return f, file
}

// skipTo reads the stream up to a command that contains all the words.
func (f fakeReplica) skipTo(words ...string) {
	f.T.Helper()
	for {
		command := strings.ToLower(servertest.Flat(f.Receive()))
		if !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(command, word) }) {
			return
		}
	}
}

func TestBackupIsNoReplica(t *testing.T) {
	t.Run("REPLREAD", func(t *testing.T) {
		servertest.Run(t, func(t *testing.T) {
			ts := servertest.Start(t, 2)
			backup, _ := attachBackup(ts)
			backup.Send("REPLREAD", "ACK", "1000000")
			wantNoReplica(t, ts)
		})
	})
	t.Run("PSYNC", func(t *testing.T) {
		servertest.Run(t, func(t *testing.T) {
			ts := servertest.Start(t, 2)
			backup := dialReplica(ts)
			backup.Want("replconf capa psync2 capa backup listening-port 7000", "OK")
			attach(ts, backup, "psync ? -1")
			backup.Send("REPLCONF", "ACK", "1000000", "FACK", "1000000")
			wantNoReplica(t, ts)
		})
	})
}

// wantNoReplica checks that a backup which has acknowledged the whole stream, and more, counts for nothing.
func wantNoReplica(t *testing.T, ts *servertest.Server) {
	c := ts.Dial()
	c.Want("set k v", "OK")
	c.Await("the acknowledgment", func() bool { return strings.Contains(c.Line("info replication").Str, "=1000000,") })
	if got := c.Line("wait 1 1").Int; got != 0 {
		t.Errorf("WAIT counts %d replicas", got)
	}
	if got := c.Line("waitaof 0 1 1").Elems[1].Int; got != 0 {
		t.Errorf("WAITAOF counts %d replicas", got)
	}
	// Sentinel learns about replicas from these.
	if n, line := c.InfoField("connected_slaves"), c.InfoField("slave0"); n != "0" || line != "" {
		t.Errorf("connected_slaves:%s, slave0:%s", n, line)
	}
	if role := c.Line("role"); len(role.Elems[2].Elems) != 0 {
		t.Errorf("ROLE = %s", servertest.Flat(role))
	}
	c.Want("config set min-replicas-to-write 1", "OK")
	c.Want("set k w", "-NOREPLICAS Not enough good replicas to write.")
	c.Want("failover", "-ERR FAILOVER requires connected replicas.")
	online(ts, c)
	c.Want("set k w", "OK")
	c.Want("failover to /unixsocket 7000", "-ERR FAILOVER target HOST and PORT is not a replica.")
}

func TestBackupLag(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		c.AwaitField("connected_backups", "0")
		c.Want("config set repl-backlog-ttl 1", "OK") // must not apply while a backup is attached
		backup, _ := attachBackup(ts)
		c.Want("set k v", "OK")
		stored := c.InfoField("master_repl_offset")
		c.Want("set k w", "OK")
		const prefix = "ip=127.0.0.1,name=to_s3,state=online,offset="
		// A backup that cannot reach its repository keeps acknowledging the same offset.
		c.Await("the lag grows", func() bool {
			backup.Send("REPLREAD", "ACK", stored)
			lag, ok := strings.CutPrefix(c.InfoField("backup0"), prefix+stored+",lag_bytes=27,lag=")
			seconds, _ := strconv.Atoi(lag)
			return ok && seconds >= 2
		})
		end := c.InfoField("master_repl_offset")
		c.Await("the lag is gone", func() bool {
			backup.Send("REPLREAD", "ACK", end)
			return c.InfoField("backup0") == prefix+end+",lag_bytes=0,lag=0"
		})
		c.AwaitField("connected_backups", "1")
		backup.Conn.Close()
		c.AwaitField("connected_backups", "0")
	})
}

func TestShutdownWaitsForReaderWithDrain(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ended := make(chan struct{})
		ts := servertest.Start(t, 1, func(s *server.Server) { s.Exit = func() { close(ended) } })
		reader, _ := attach(ts, dialReader(ts), "replread start ? -1 drain")
		c := ts.Dial()
		c.Want("config set shutdown-timeout 3600", "OK")
		c.Want("set unacknowledged 1", "OK")
		ts.Dial().Send("SHUTDOWN", "NOSAVE")
		c.Await("the wait", func() bool {
			return strings.Contains(c.Line("info server").Str, "shutdown_in_milliseconds")
		})
		reader.Send("REPLREAD", "ACK", c.InfoField("master_repl_offset"))
		servertest.Await(t, "the end", ended)
	})
}

// A shutdown does not wait for a backup, but sends it what its socket accepts.
func TestBackupAtShutdown(t *testing.T) {
	testclock.Real(t) // it is about what epoll does with a full socket
	ended := make(chan struct{})
	ts := servertest.Start(t, 1, func(s *server.Server) { s.Exit = func() { close(ended) } })
	backup, _ := attachBackup(ts)
	c := ts.Dial()
	c.Want("config set shutdown-timeout 3600", "OK")
	c.Want("set unacknowledged 1", "OK")
	c.Send("SHUTDOWN", "NOSAVE")
	servertest.Await(t, "the end", ended)

	// The event loop is busy from before the last write, which is larger than one chunk, until the server stops.
	busy := make(chan struct{})
	ts.Loops[0].Post(func() {
		close(busy)
		time.Sleep(200 * time.Millisecond)
	})
	<-busy
	err := ts.WithGate(func(*keyspace.Worker) {
		ts.Changes.Replicate(0, []byte("set"), []byte("last"), make([]byte, 140_000))
	})
	if err != nil {
		t.Fatal(err)
	}
	ts.Stop()
	backup.skipTo("set", "last")
}

func TestBackupGetsDefinitions(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		define := func(name string) {
			c.Want("ft.create "+name+"idx schema title text", "OK")
			c.Do("FUNCTION", "LOAD", "#!lua name="+name+"lib\nredis.register_function('"+name+"', function() end)")
		}
		c.Want("config set rdbcompression no", "OK")
		define("early")
		backup, file := attachBackup(ts)
		if !bytes.Contains(file, []byte("earlyidx")) || !bytes.Contains(file, []byte("earlylib")) {
			t.Errorf("the snapshot lacks the index or the library: %q", file)
		}
		define("late")
		backup.skipTo("lateidx")
		backup.skipTo("latelib")
	})
}

// Backups that acknowledge nothing do not hold up a slot migration, and see the keys leave and arrive.
func TestBackupDuringSlotMigration(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		nodes := servertest.StartCluster(t, 2, 1)
		from, to := nodes[0].Dial(), nodes[1].Dial()
		from.Want("set {b}moved v", "OK") // in slot 3300
		ofSource, _ := attachBackup(nodes[0])
		ofTarget, _ := attachBackup(nodes[1])
		from.Want("cluster migrateslots slotsrange 3300 3300 node "+to.Line("cluster myid").Str, "OK")
		to.Await("the slot has moved", func() bool { return to.Line("get {b}moved").Str == "v" })
		ofTarget.skipTo("{b}moved")
		ofSource.skipTo("{b}moved")
	})
}

// A backup that reads its snapshot slowly, as fast as its repository accepts it, does not slow down that of a replica.
func TestBackupSharesNoTransfer(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		c.Want("config set repl-diskless-sync-delay 3600 repl-diskless-sync-max-replicas 2 repl-timeout 3600", "OK")
		c.Want("config set rdbcompression no", "OK")
		c.Want("debug populate 2000 key 1000", "OK")
		backup, replica := dialReplica(ts), dialReplica(ts)
		backup.Send("REPLREAD", "START", "?", "-1")
		c.AwaitField("connected_backups", "1")
		replica.Want("replconf capa eof", "OK")
		replica.Send("PSYNC", "?", "-1")
		go io.Copy(io.Discard, replica.in)
		c.Await("the replica is online", func() bool { return strings.Contains(c.InfoField("slave0"), "state=online") })
	})
}
