package integration_test

import (
	"fmt"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

const refusedAfterSync = "-MISCONF Errors writing to the AOF file: Input/output error"

// thinDisk is a disk that loses the data of a failed fsync, as on Linux.
type thinDisk struct {
	*faulty.FS
	broken atomic.Bool // syncs of files fail
}

func newThinDisk() *thinDisk {
	d := &thinDisk{FS: faulty.New(1)}
	d.DropPagesOnFailedSync()
	d.SetHook(func(op faulty.Op, _ string) error {
		if op == faulty.Sync && d.broken.Load() {
			return syscall.EIO
		}
		return nil
	})
	return d
}

// failSync makes a write whose fsync fails, and leaves the disk broken.
func (d *thinDisk) failSync(c *servertest.Client) {
	c.Want("set before 1", "OK")
	d.broken.Store(true)
	c.Line("set unlucky 1")
	c.AwaitField("aof_last_write_status", "err")
}

// wantDurable makes a confirmed write, crashes the machine, and checks that no data is lost.
func (d *thinDisk) wantDurable(t *testing.T, ts *servertest.Server) {
	t.Helper()
	c := ts.Dial()
	c.Want("config set appendfsync always", "OK")
	c.Want("set after 1", "OK")
	want := c.Digest()
	ts.Stop()
	d.Restart()
	if got := servertest.StartWithAOF(t, d.FS).Dial().Digest(); got != want {
		t.Errorf("the digest is %s after the crash, want %s", got, want)
	}
}

// The server confirms nothing after a failed fsync, and rewrites the AOF by itself once the disk works.
func TestFailedSyncIsRepaired(t *testing.T) {
	t.Parallel()
	servertest.Run(t, func(t *testing.T) {
		disk := newThinDisk()
		ts := servertest.StartWithAOF(t, disk.FS)
		c, waiter := ts.Dial(), ts.Dial()
		disk.broken.Store(true)
		waiter.Want("set unlucky 1", "OK")
		waiter.Send("waitaof", "1", "0", "0")
		c.Await("enough failures to delay an ordinary rewrite for a minute", func() bool {
			failures, _ := strconv.Atoi(c.InfoField("aof_rewrites_consecutive_failures"))
			return c.InfoField("aof_last_write_status") == "err" && failures >= 3
		})
		c.Want("set refused 1", refusedAfterSync)
		c.Want("get unlucky", "1")
		c.AwaitField("blocked_clients", "1")
		disk.broken.Store(false)
		if reply := waiter.Receive(); reply.Elems[0].Int != 1 || c.InfoField("aof_rewrites") != "1" {
			t.Errorf("WAITAOF returned %s after %s rewrites", servertest.Flat(reply), c.InfoField("aof_rewrites"))
		}
		disk.wantDurable(t, ts)
	})
}

// Any one sync of a rewrite may fail, whether of the log, the base file, the manifest or a directory.
func TestFailedSyncDuringRewrite(t *testing.T) {
	t.Parallel()
	servertest.Run(t, func(t *testing.T) {
		for n, reached := int64(1), true; reached; n++ {
			disk := newThinDisk()
			ts := servertest.StartWithAOF(t, disk.FS, withoutSyncs)
			c := ts.Dial()
			c.Want("set unlucky 1", "OK")
			var syncs atomic.Int64
			disk.SetHook(func(op faulty.Op, _ string) error {
				if (op == faulty.Sync || op == faulty.SyncDir) && syncs.Add(1) == n {
					return syscall.EIO
				}
				return nil
			})
			c.Line("bgrewriteaof")
			c.AwaitField("aof_rewrite_in_progress", "0")
			c.AwaitField("aof_last_write_status", "ok")
			reached = syncs.Load() >= n
			disk.SetHook(nil)
			disk.wantDurable(t, ts)
		}
	})
}

// The next process finds the hole, although the page cache hides it and the disk took no note of the failure.
func TestFailedSyncBeforeRestart(t *testing.T) {
	t.Parallel()
	servertest.Run(t, func(t *testing.T) {
		disk := newThinDisk()
		ts := servertest.StartWithAOF(t, disk.FS, withoutSyncs)
		c := ts.Dial()
		c.Want("set unlucky 1", "OK")
		disk.SetReadOnly(true)
		c.Want("config set appendfsync everysec", "OK")
		c.AwaitField("aof_last_write_status", "err")
		ts.Stop()
		disk.Kill()
		ts = servertest.StartWithAOF(t, disk.FS)
		ts.Dial().Want("get unlucky", "1")
		disk.wantDurable(t, ts)
	})
}

func TestFailedSyncAndAppendonlyOff(t *testing.T) {
	t.Parallel()
	servertest.Run(t, func(t *testing.T) {
		disk := newThinDisk()
		ts := servertest.StartWithAOF(t, disk.FS)
		c := ts.Dial()
		disk.failSync(c)
		c.AwaitField("aof_last_bgrewrite_status", "err")
		c.Want("config set appendonly no", "OK")
		c.AwaitField("aof_last_write_status", "ok")
		c.Want("set meanwhile 1", "OK")
		c.AwaitField("aof_rewrite_in_progress", "0")
		disk.broken.Store(false)
		c.Want("config set appendonly yes", "OK")
		c.Line("bgrewriteaof") // ends the backoff
		c.Await("the rewrite", func() bool { return c.InfoField("aof_rewrites") != "0" })
		disk.wantDurable(t, ts)
	})
}

// If the final fsync fails, SHUTDOWN is refused, and a signal waits for the rewrite.
func TestFailedSyncAtShutdown(t *testing.T) {
	t.Parallel()
	servertest.Run(t, func(t *testing.T) {
		for _, bySignal := range []bool{false, true} {
			disk := newThinDisk()
			ts := servertest.StartWithAOF(t, disk.FS, withoutSyncs)
			c := ts.Dial()
			c.Want("set unlucky 1", "OK")
			var failed atomic.Bool
			disk.SetHook(func(op faulty.Op, _ string) error {
				if op == faulty.Sync && !failed.Swap(true) {
					return syscall.EIO
				}
				return nil
			})
			if !bySignal {
				c.Want("shutdown", "-ERR Errors trying to SHUTDOWN. Check logs.")
			}
			ts.ScheduleShutdown(false)
			c.Await("the shutdown", ts.Lifecycle.Exiting.Load)
			ts.Stop()
			disk.Restart()
			servertest.StartWithAOF(t, disk.FS).Dial().Want("get unlucky", "1")
		}
	})
}

// A replica keeps applying writes, but confirms none until it has rewritten its AOF.
func TestFailedSyncOnReplica(t *testing.T) {
	t.Parallel()
	servertest.Run(t, func(t *testing.T) {
		port := servertest.FreePort(t)
		master := servertest.Start(t, 1, func(s *server.Server) {
			s.Cfg.Port, s.Cfg.ReplDisklessSyncDelay = port, 0
		}).Dial()
		disk := newThinDisk()
		ts := servertest.StartWithAOF(t, disk.FS, func(c *config.Config) {
			c.ReplDisklessLoad = config.DisklessLoadSwapdb
		})
		replica := ts.Dial()
		replica.Want(fmt.Sprint("replicaof 127.0.0.1 ", port), "OK")
		confirmed := func(timeout string) bool { return master.Do("waitaof", "0", "1", timeout).Elems[1].Int == 1 }
		replica.AwaitField("master_link_status", "up")
		master.Want("set before 1", "OK")
		confirmed("0")

		disk.broken.Store(true)
		master.Want("set unlucky 1", "OK")
		replica.AwaitField("aof_last_write_status", "err")
		master.Want("set meanwhile 1", "OK")
		master.Want("wait 1 0", "1")
		if confirmed("100") {
			t.Error("the replica has confirmed a write after a failed fsync")
		}
		disk.broken.Store(false)
		confirmed("0")
		replica.Want("replicaof no one", "OK")
		replica.Want("get meanwhile", "1")
		disk.wantDurable(t, ts)
	})
}

// TestFailedIncrementalSync checks that a save fails if its only incremental sync does, although that runs in the
// background and the final sync would succeed.
func TestFailedIncrementalSync(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		files, data := onFaulty(t)
		c := servertest.Start(t, 1, data, servertest.WithoutJournal).Dial() // its sync might be the one that fails
		c.Want("config set rdbcompression no", "OK")
		c.Want("debug populate 5000 key 1000", "OK")
		var failed atomic.Bool
		files.SetHook(func(op faulty.Op, _ string) error {
			if op == faulty.Sync && !failed.Swap(true) {
				return syscall.EIO
			}
			return nil
		})
		c.Line("bgsave")
		c.AwaitField("rdb_bgsave_in_progress", "0")
		if status := c.InfoField("rdb_last_bgsave_status"); status != "err" || len(names(t, files)) != 0 {
			t.Errorf("the status is %s, and the files are %v", status, names(t, files))
		}
	})
}
