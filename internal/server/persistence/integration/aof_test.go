package integration_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
	"vermilion/internal/testutil/testclock"
)

// TestResetDelayedSyncs blocks a sync until writing proceeds without it. INFO counts that event until CONFIG RESETSTAT.
func TestResetDelayedSyncs(t *testing.T) {
	if testing.Short() {
		t.Skip("skipping slow test in short mode")
	}
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		c := servertest.StartWithAOF(t, disk).Dial()
		held, release := make(chan bool), make(chan bool)
		var once sync.Once
		disk.SetHook(func(op faulty.Op, _ string) error {
			if op == faulty.Sync {
				once.Do(func() { close(held); <-release })
			}
			return nil
		})
		defer close(release)
		c.Want("set k v", "OK")
		servertest.Await(t, "the sync", held)
		c.Await("a delayed sync", func() bool {
			c.Want("set k v", "OK")
			return c.InfoField("aof_delayed_fsync") != "0"
		})
		c.Want("config resetstat", "OK")
		if n := c.InfoField("aof_delayed_fsync"); n != "0" {
			t.Errorf("aof_delayed_fsync = %s after CONFIG RESETSTAT, want 0", n)
		}
	})
}

// afterRestart simulates a process kill and returns the digest of the data that a new server loads. The old server's
// log stays open, but receives no more writes.
func afterRestart(t *testing.T, disk *faulty.FS, old *servertest.Server) string {
	t.Helper()
	old.StopAfterAOFWrite()
	disk.Kill()
	return servertest.StartWithAOF(t, disk).Dial().Digest()
}

// withoutSyncs makes every write precede its reply. A running sync would postpone the write.
func withoutSyncs(cfg *config.Config) { cfg.Appendfsync = config.FsyncNo }

// TestLogReplaysToTheSameData checks that every write is in the AOF by the time its reply arrives.
func TestLogReplaysToTheSameData(t *testing.T) {
	for _, test := range []struct{ name, script string }{
		{"commands", "set a 1|incr a|rpush l 1 2 3|zadd z 1 a 2 b|hset h f v|append a x|setrange s 5 y"},
		{"databases", "set a 0|select 3|set a 3|select 0|set b 0|move a 5|swapdb 0 3|copy b c db 7"},
		{"transactions", "multi|set a 1|select 2|incr a|select 0|incr a|exec|incr a"},
		{"chance", "sadd s a b c d e f g h|spop s|spop s 3|srandmember s"},
		{"expiry", "set a 1 px 1|set b 1 ex 100|expire b 200|set c 1 pxat 1|get c|getex b persist"},
		{"flushes", "set a 1|flushall|set b 1|select 1|set c 1|flushdb|select 0|set d 1"},
		{"values of any size", "debug populate 50 k 70000|append k:1 x|setbit k:2 9000000 1|rename k:3 k:4"},
		{"rewrite", "set a 1|rpush l 1 2 3|bgrewriteaof|incr a|lpop l"},
	} {
		t.Run(test.name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				disk := faulty.New(1)
				ts := servertest.StartWithAOF(t, disk, withoutSyncs)
				c := ts.Dial()
				if test.name == "values of any size" { // DEBUG POPULATE is not logged
					c.Line("config set appendonly no")
					c.Line("debug populate 50 k 70000")
					c.Line("config set appendonly yes")
				}
				for line := range strings.SplitSeq(test.script, "|") {
					if v := c.Line(line); v.Type == resp.TypeError {
						t.Fatalf("%s: %s", line, v.Str)
					}
				}
				c.AwaitField("aof_rewrite_in_progress", "0")
				c.Line("exists a b c d")
				want := c.Digest()
				ts.Stop()
				disk.Kill()
				if got := servertest.StartWithAOF(t, disk).Dial().Digest(); got != want {
					t.Errorf("%s after the restart, %s before", got, want)
				}
			})
		})
	}
}

// TestAOFIncludesBlockedClients checks that the pops of blocked clients are logged too.
func TestAOFIncludesBlockedClients(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		blocked, c := ts.Dial(), ts.Dial()
		blocked.Send("BLMOVE", "from", "to", "LEFT", "RIGHT", "0")
		c.AwaitField("blocked_clients", "1")
		c.Want("rpush from 1 2", "2")
		if got := blocked.Receive().Str; got != "1" {
			t.Fatalf("blocked client got %q, want 1", got)
		}
		want := c.Digest()
		if got := afterRestart(t, disk, ts); got != want {
			t.Errorf("%s after the restart, %s before", got, want)
		}
	})
}

// keepWriting runs four writing clients until stop is called.
func keepWriting(ts *servertest.Server) (stop func()) {
	var over atomic.Bool
	var writing sync.WaitGroup
	for i := range 4 {
		c := ts.Dial()
		writing.Go(func() {
			for n := 0; !over.Load(); n++ {
				for _, argv := range [][]string{
					{"INCR", fmt.Sprint("n", n%100)}, {"RPUSH", fmt.Sprint("l", i), fmt.Sprint(n)}, {"SPOP", "s"}, {"SADD", "s", fmt.Sprint(n)},
					{"APPEND", fmt.Sprint("key:", n%1000), "x"}, {"DEL", fmt.Sprint("key:", 7*n%1000)}, {"HSET", "h", fmt.Sprint(n % 5000), fmt.Sprint(n)},
				} {
					if _, err := c.Conn.Write(resp.AppendCommand(nil, argv...)); err != nil {
						return
					}
					if _, err := c.Reader.Read(); err != nil {
						return
					}
				}
			}
		})
	}
	return func() {
		over.Store(true)
		writing.Wait()
	}
}

// TestRewriteDuringWrites runs rewrites in both formats while clients on two event loops write.
func TestRewriteDuringWrites(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	for _, preamble := range []bool{true, false} {
		t.Run(fmt.Sprint(preamble), func(t *testing.T) {
			disk := faulty.New(1)
			ts := servertest.StartWithAOF(t, disk, func(c *config.Config) { c.AofUseRdbPreamble = preamble })
			stop := keepWriting(ts)
			c := ts.Dial()
			for n := range 3 {
				c.Line("bgrewriteaof")
				c.AwaitField("aof_rewrites", fmt.Sprint(n+1))
			}
			stop()
			want := c.Digest()
			if got := afterRestart(t, disk, ts); got != want {
				t.Errorf("%s after the restart, %s before", got, want)
			}
		})
	}
}

// TestAlwaysRepliesAfterTheSync checks that with appendfsync always, no reply is sent before its write is synced.
func TestAlwaysRepliesAfterTheSync(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		c := ts.Dial()
		c.Want("config set appendfsync always", "OK")
		var synced atomic.Int64
		disk.SetHook(func(op faulty.Op, name string) error {
			if op == faulty.Sync && strings.HasSuffix(name, ".incr.aof") {
				synced.Add(1)
			}
			return nil
		})
		for range 100 {
			before := synced.Load()
			c.Line("incr n")
			if synced.Load() == before {
				t.Fatal("got a reply before the write was synced")
			}
		}
		before := synced.Load()
		c.Want("get n", "100")
		if synced.Load() != before {
			t.Error("a read command caused an fsync")
		}
		ts.Stop()
		disk.Restart() // all acknowledged writes must survive the machine crash
		servertest.StartWithAOF(t, disk).Dial().Want("get n", "100")
	})
}

// TestLogOnFailingDisk checks that writes are refused while the AOF cannot be written, and accepted again afterward.
func TestLogOnFailingDisk(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk, withoutSyncs)
		c := ts.Dial()
		c.Want("set a 1", "OK")
		var fail atomic.Bool
		fail.Store(true)
		disk.SetHook(func(op faulty.Op, name string) error {
			if op == faulty.Write && fail.Load() && strings.HasSuffix(name, ".incr.aof") {
				return syscall.ENOSPC
			}
			return nil
		})
		c.Want("set a 2", "OK") // this write detects the failure
		c.Want("set a 3", "-MISCONF Errors writing to the AOF file: No space left on device")
		c.Want("ping", "-MISCONF Errors writing to the AOF file: No space left on device")
		c.Want("get a", "2")
		c.AwaitField("aof_last_write_status", "err")
		fail.Store(false)
		c.AwaitField("aof_last_write_status", "ok")
		c.Want("set b 1", "OK")
		want := c.Digest()
		if got := afterRestart(t, disk, ts); got != want {
			t.Errorf("%s after the restart, %s before", got, want)
		}
	})
}

// TestToggleAOF changes appendonly at run time, including inside transactions and with a failing initial rewrite.
func TestToggleAOF(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		c := ts.Dial()
		for _, line := range strings.Split("multi|incr n|config set appendonly no|incr n|exec|incr n|"+
			"multi|incr n|config set appendonly yes|incr n|exec|incr n", "|") {
			if v := c.Line(line); v.Type == resp.TypeError {
				t.Fatalf("%s: %s", line, v.Str)
			}
		}
		c.AwaitField("aof_rewrite_in_progress", "0")
		c.Want("config set appendonly no", "OK")
		var fail atomic.Bool
		fail.Store(true)
		disk.SetHook(func(op faulty.Op, name string) error {
			if op == faulty.Rename && strings.HasPrefix(name, "temp-rewriteaof") && fail.Swap(false) {
				return syscall.EIO
			}
			return nil
		})
		c.Want("debug pause-cron 1", "OK")
		c.Line("config set appendonly yes")
		c.AwaitField("aof_last_bgrewrite_status", "err")
		c.Want("incr n", "7")
		c.Want("debug pause-cron 0", "OK") // the cron retries
		c.AwaitField("aof_last_bgrewrite_status", "ok")
		c.Want("incr n", "8")
		want := c.Digest()
		if got := afterRestart(t, disk, ts); got != want {
			t.Errorf("%s after the restart, %s before", got, want)
		}
	})
}

// TestAOFReplicationOffset checks that commands advance the replication offset while the AOF is on, even without
// replicas, and that the offset survives a restart.
func TestAOFReplicationOffset(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		c := ts.Dial()
		for _, step := range []struct{ line, offset string }{
			{"set a 1", "1"}, {"get a", "1"}, {"eval \"redis.call('incr','a') redis.call('incr','a')\" 0", "5"},
			{"config set appendonly no", "5"}, {"incr a", "5"}, {"config set appendonly yes", "5"}, {"incr a", "6"},
		} {
			c.Line(step.line)
			if at := c.InfoField("master_repl_offset"); at != step.offset {
				t.Errorf("offset %s after %s, want %s", at, step.line, step.offset)
			}
		}
		c.AwaitField("aof_rewrite_in_progress", "0")
		c.Want("config set appendonly no", "OK") // closes the AOF as a shutdown would
		ts.Stop()
		if at := servertest.StartWithAOF(t, disk).Dial().InfoField("master_repl_offset"); at != "6" {
			t.Errorf("offset %s after a restart, want 6", at)
		}
	})
}

// TestSaveAfterDisablingAOF checks that the rewrite canceled by appendonly no does not block BGSAVE.
func TestSaveAfterDisablingAOF(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartWithAOF(t, faulty.New(1), func(cfg *config.Config) { cfg.Appendonly = false })
		c := ts.Dial()
		c.Line("debug populate 20000")
		for range 5 {
			c.Want("config set appendonly yes", "OK")
			c.Want("config set appendonly no", "OK")
			c.Want("bgsave", "Background saving started")
			c.AwaitField("rdb_bgsave_in_progress", "0")
		}
	})
}

// TestShutdownDuringInitialRewrite checks that a shutdown signal waits for the initial AOF, retries once if writing it
// failed, and is refused after that.
func TestShutdownDuringInitialRewrite(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.Start(t, 1, func(s *server.Server) {
			s.FS, s.Exit = disk, func() {}
			s.Cfg.Host.Getwd = func() (string, error) { return "/", nil }
		})
		c := ts.Dial()
		c.Want("set a 1", "OK")
		var full atomic.Bool
		full.Store(true)
		disk.SetHook(func(op faulty.Op, name string) error {
			if op == faulty.Write && full.Load() {
				return syscall.ENOSPC
			}
			return nil
		})
		c.Want("config set appendonly yes", "OK")
		// After three failures, the backoff delays the next attempt by minutes.
		for _, failures := range []string{"3", "6"} {
			c.AwaitField("aof_rewrites_consecutive_failures", failures)
			ts.ScheduleShutdown(false)
			c.Await("the refusal", func() bool {
				c.Want("ping", "PONG")
				return !ts.ShutdownScheduled()
			})
		}
		c.AwaitField("aof_rewrites_consecutive_failures", "9")
		full.Store(false)
		ts.ScheduleShutdown(false)
		c.Await("the shutdown", func() bool { return ts.Lifecycle.Exiting.Load() || !ts.ShutdownScheduled() })
		if !ts.Lifecycle.Exiting.Load() {
			t.Fatal("the shutdown was refused")
		}
		if _, err := disk.Stat("/appendonlydir/appendonly.aof.manifest"); err != nil {
			t.Errorf("the AOF manifest is missing: %v", err)
		}
	})
}

// TestShutdownThatFailsKeepsTheLog checks that the server keeps logging writes after a failed shutdown.
func TestShutdownThatFailsKeepsTheLog(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		c := ts.Dial()
		disk.SetHook(func(op faulty.Op, name string) error {
			if op == faulty.Open && strings.HasPrefix(filepath.Base(name), "temp-") && strings.HasSuffix(name, ".rdb") {
				return syscall.EACCES
			}
			return nil
		})
		c.Want("set a 1", "OK")
		c.Want("shutdown save", "-ERR Errors trying to SHUTDOWN. Check logs.")
		c.Want("set b 1", "OK")
		want := c.Digest()
		if got := afterRestart(t, disk, ts); got != want {
			t.Errorf("%s after the restart, %s before", got, want)
		}
	})
}

// TestLoadAOF checks that DEBUG LOADAOF restores the same data, including writes that were still buffered.
func TestLoadAOF(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.StartWithAOF(t, faulty.New(1)).Dial()
		c.Line("rpush l 1 2 3")
		c.Line("bgrewriteaof")
		c.Line("set a 1")
		c.AwaitField("aof_rewrite_in_progress", "0")
		want := c.Digest()
		c.Want("debug loadaof", "OK")
		if got := c.Digest(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	})
}

// TestAutomaticRewrite checks that the AOF is rewritten when it has grown enough.
func TestAutomaticRewrite(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk, func(c *config.Config) { c.AutoAofRewriteMinSize = 1000 })
		c := ts.Dial()
		for range 100 {
			c.Line("incr n")
		}
		c.Await("a rewrite", func() bool { return c.InfoField("aof_rewrites") != "0" })
		c.Want("get n", "100")
	})
}

// TestLargeChangeIsWrittenBeforeItsReply checks that an acknowledged large write has reached the operating system, and
// so survives a process kill.
func TestLargeChangeIsWrittenBeforeItsReply(t *testing.T) {
	if testing.Short() {
		t.Skip("skipping slow test in short mode")
	}
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		c := servertest.StartWithAOF(t, disk).Dial()
		c.Want("config set appendfsync no", "OK") // otherwise a running sync would postpone the write but not the reply
		const size = 3 << 20
		written := func() (n int64) {
			files, err := disk.ReadDir("/appendonlydir")
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range files {
				info, err := f.Info()
				if err != nil {
					t.Fatal(err)
				}
				n += info.Size()
			}
			return n
		}
		for i := range 20 {
			before := written()
			if v := c.Do("SET", "large", strings.Repeat("x", size)); v.Str != "OK" {
				t.Fatal(v.Str)
			}
			if n := written() - before; n < size {
				t.Fatalf("round %d: only %d bytes were written before the reply", i, n)
			}
		}
	})
}

// With aof-disable-auto-gc, history files are kept, even across a restart, until the parameter is set to no.
func TestReplacedFilesAreKept(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		first := "/appendonlydir/appendonly.aof.1.base.rdb"
		keep := func(c *config.Config) { c.AofDisableAutoGc = true }
		ts := servertest.StartWithAOF(t, disk, keep)
		c := ts.Dial()
		c.Line("bgrewriteaof")
		c.AwaitField("aof_rewrites", "1")
		ts.Stop()
		ts.Release()
		c = servertest.StartWithAOF(t, disk, keep).Dial()
		if _, err := disk.Stat(first); err != nil {
			t.Fatal(err)
		}
		c.Want("config set aof-disable-auto-gc no", "OK")
		c.Await("the end of the file", func() bool {
			_, err := disk.Stat(first)
			return err != nil
		})
	})
}
