package integration_test

import (
	"fmt"
	"io"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"vermilion/internal/base/race"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// awaitBackup waits until BACKUP STATUS shows a state.
func awaitBackup(c *servertest.Client, state string) {
	c.T.Helper()
	c.Await("backup "+state, func() bool { return backupField(c, "state") == state })
}

func backupField(c *servertest.Client, name string) string {
	c.T.Helper()
	fields := c.Line("backup status").Elems
	for i := 0; i < len(fields); i += 2 {
		if fields[i].Str == name {
			return fields[i+1].Str
		}
	}
	return ""
}

// restored returns the digest of the data that a server loads when it uses only a sealed backup as its append-only
// file.
func restored(t *testing.T, c *servertest.Client, disk *faulty.FS) string {
	t.Helper()
	fresh := faulty.New(1)
	if err := fresh.Mkdir("/appendonlydir", 0o755); err != nil {
		t.Fatal(err)
	}
	for _, file := range c.Line("backup list").Elems {
		from, err := disk.OpenFile(file.Str, os.O_RDONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		to, err := fresh.OpenFile(path.Join("/appendonlydir", path.Base(file.Str)), os.O_WRONLY|os.O_CREATE, 0o644)
		if err == nil {
			_, err = io.Copy(to, from)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	ts := servertest.StartWithAOF(t, fresh)
	defer ts.Stop()
	return ts.Dial().Digest()
}

// TestBackup takes backups during writes and other operations that change files or data. A backup must hold the data as
// of SEAL.
func TestBackup(t *testing.T) {
	for _, logged := range []bool{false, true} {
		for name, between := range map[string]string{
			"nothing":    "",
			"changes":    "set a 2|select 3|set b 1|select 0|multi|incr a|incr a|exec|del k",
			"flushall":   "flushall|set new 1",
			"rewrite":    "incr a|bgrewriteaof|incr a",
			"switch on":  "incr a|config set appendonly yes|incr a",
			"switch off": "incr a|config set appendonly no|incr a",
			"save":       "incr a|save|incr a",
		} {
			t.Run(fmt.Sprint(name, " ", logged), func(t *testing.T) {
				servertest.Run(t, func(t *testing.T) {
					disk := faulty.New(1)
					c := servertest.StartWithAOF(t, disk, func(cfg *config.Config) { cfg.Appendonly = logged }).Dial()
					c.Want("mset a 1 k v", "OK")
					c.Want("backup start", "OK")
					awaitBackup(c, "incrementing")
					if n := len(c.Line("backup list").Elems); n != 1 || c.InfoField("backup_in_progress") != "1" {
						t.Errorf("got %d files before SEAL, want 1 and a backup in progress", n)
					}
					for line := range strings.SplitSeq(between, "|") {
						if line != "" {
							c.Line(line)
						}
					}
					want := c.Digest()
					c.Want("backup seal", "OK")
					c.Want("set later 1", "OK")
					if c.InfoField("backup_in_progress") != "0" {
						t.Error("INFO has a backup in progress after SEAL")
					}
					if got := restored(t, c, disk); got != want {
						t.Errorf("the backup has %s, the server had %s", got, want)
					}
					c.Want("backup start", "-ERR A sealed backup exists, CLEANUP it first")
					c.Want("backup cleanup", "OK")
					if left, err := disk.ReadDir("/backupdir"); err != nil || len(left) != 0 {
						t.Errorf("backup directory after CLEANUP: got %v, %v; want no files", left, err)
					}
				})
			})
		}
	}
}

// backupEmpty reports whether no backup files remain.
func backupEmpty(disk *faulty.FS) bool {
	left, err := disk.ReadDir("/backupdir")
	return err == nil && len(left) == 0
}

// TestBackupAborted aborts a backup in each phase. No backup files may remain, the server's own files must be
// unchanged, and the next backup must succeed.
func TestBackupAborted(t *testing.T) {
	const aborted, reloaded = "aborted by user", "debug reload executed"
	for _, phase := range []string{"pending", "snapshotting", "incrementing"} {
		for end, reason := range map[string]string{"backup abort": aborted, "debug reload": reloaded} {
			t.Run(phase+" "+end, func(t *testing.T) {
				servertest.Run(t, func(t *testing.T) {
					disk := faulty.New(1)
					ts := servertest.StartWithAOF(t, disk)
					c := ts.Dial()
					c.Want("mset a 1 b 2 c 3", "OK")
					if phase != "incrementing" {
						c.Want("config set rdb-key-save-delay 100000000", "OK")
					}
					if phase == "pending" {
						c.Want("bgsave", "Background saving started")
					}
					c.Want("backup start", "OK")
					awaitBackup(c, phase)
					c.Want("backup start", "-ERR A backup is already in progress, ABORT it first")
					c.Want("backup cleanup", "-ERR Backup is in progress")
					c.Want("multi", "OK") // otherwise the phase could change between the two commands
					c.Want("config set rdb-key-save-delay 0", "QUEUED")
					c.Want(end, "QUEUED")
					if done := c.Line("exec").Elems; len(done) != 2 || done[1].Str != "OK" {
						t.Fatalf("%s: %v", end, done)
					}
					if backupField(c, "state") != "failed" || backupField(c, "error") != reason {
						t.Errorf("got state %s and error %s, want state failed with the expected reason", backupField(c, "state"), backupField(c, "error"))
					}
					c.Await("the end of its files", func() bool { return backupEmpty(disk) })
					c.Want("backup seal", "-ERR No backup ready to seal (must be in the incrementing state)")
					c.Want("backup abort", "-ERR No backup in progress")
					c.Want("backup start", "OK")
					awaitBackup(c, "incrementing")
					c.Want("incr a", "2")
					want := c.Digest()
					c.Want("backup seal", "OK")
					if got := restored(t, c, disk); got != want {
						t.Errorf("the next backup has %s, the server had %s", got, want)
					}
					if got := afterRestart(t, disk, ts); got != want {
						t.Errorf("%s after the restart, %s before", got, want)
					}
				})
			})
		}
	}
}

// TestBackupOnFailingDisk checks that clients are unaffected when only the backup cannot be written.
func TestBackupOnFailingDisk(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		var full atomic.Bool
		disk.SetHook(func(op faulty.Op, name string) error {
			if full.Load() && op == faulty.Write && strings.Contains(name, "backupdir") {
				return syscall.ENOSPC
			}
			return nil
		})
		c := servertest.StartWithAOF(t, disk).Dial()
		c.Want("backup start", "OK")
		awaitBackup(c, "incrementing")
		full.Store(true)
		c.Want("set a 1", "OK")
		awaitBackup(c, "failed")
		if reason := backupField(c, "error"); reason != "No space left on device" {
			t.Errorf("backup error = %q, want a full disk", reason)
		}
		c.Want("set a 2", "OK")
		c.Await("the end of its files", func() bool { return backupEmpty(disk) })
		c.Want("backup start", "OK")
		awaitBackup(c, "failed") // its manifest can't be written
		full.Store(false)
		c.Want("backup cleanup", "OK")
		c.Want("backup start", "OK")
		awaitBackup(c, "incrementing")
		full.Store(true)
		c.Want("set a 3", "OK")
		if v := c.Line("backup seal"); !v.IsError() || backupField(c, "state") != "failed" {
			t.Errorf("SEAL = %v in state %s, want an error and state failed", v, backupField(c, "state"))
		}
	})
}

// TestBackupOnSlowDisk delays the backup's disk operations during SEAL. Only the sealing client may wait, and
// concurrent writes must not be in the backup.
func TestBackupOnSlowDisk(t *testing.T) {
	for _, end := range []string{"", "backup abort", "debug reload", "disconnect", "shutdown nosave"} {
		t.Run(end, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				disk := faulty.New(1)
				var slow atomic.Bool
				goOn := make(chan struct{})
				disk.SetHook(func(op faulty.Op, name string) error {
					if slow.Load() && strings.Contains(name, "backupdir") &&
						(op == faulty.Sync || op == faulty.Remove) {
						<-goOn
					}
					return nil
				})
				ts := servertest.StartWithAOF(t, disk)
				c, sealer, ender := ts.Dial(), ts.Dial(), ts.Dial()
				c.Want("backup start", "OK")
				awaitBackup(c, "incrementing")
				c.Want("set a 1", "OK")
				want := c.Digest()
				slow.Store(true)
				sealer.Send("backup", "seal")
				c.AwaitField("blocked_clients", "1")
				c.Want("set a 2", "OK")
				c.Want("backup seal", "-ERR The backup is being sealed")
				if state := backupField(c, "state"); state != "incrementing" ||
					c.InfoField("backup_in_progress") != "1" {
					t.Errorf("state = %s before the data is synced, want incrementing", state)
				}
				c.Want("backup cleanup", "-ERR Backup is in progress")
				switch end {
				case "disconnect":
					sealer.Conn.Close()
				case "shutdown nosave":
					ender.Send("shutdown", "nosave")
					c.Await("the end", ts.Lifecycle.Exiting.Load)
					_ = ts.WithGate(func(*keyspace.Worker) {}) // returns once SHUTDOWN has released the gate
					close(goOn)
					return
				case "backup abort", "debug reload":
					ender.Send(strings.Fields(end)...)
					awaitBackup(c, "failed")
					c.Want("set a 3", "OK")
					c.Want("backup start", "OK") // starts once the old files have been removed
					awaitBackup(c, "pending")
				}
				close(goOn)
				switch end {
				case "backup abort", "debug reload":
					if v := sealer.Receive(); !v.IsError() {
						t.Errorf("unexpected reply to SEAL: %v", v)
					}
					if v := ender.Receive(); v.Str != "OK" {
						t.Errorf("%s: %v", end, v)
					}
					awaitBackup(c, "incrementing")
					want = c.Digest()
					c.Want("backup seal", "OK")
				case "":
					if v := sealer.Receive(); v.Str != "OK" {
						t.Errorf("unexpected reply to SEAL: %v", v)
					}
				}
				awaitBackup(c, "sealed")
				if got := restored(t, c, disk); got != want {
					t.Errorf("the backup has %s, the server had %s", got, want)
				}
			})
		})
	}
}

// TestBackupStartOnSlowDisk blocks the disk operations of BACKUP START. Only its client may wait, and the backup can be
// aborted in the meantime.
func TestBackupStartOnSlowDisk(t *testing.T) {
	for _, end := range []string{"", "backup abort", "disconnect"} {
		t.Run(end, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				disk := faulty.New(1)
				var slow atomic.Bool
				goOn := make(chan struct{})
				disk.SetHook(func(_ faulty.Op, name string) error {
					if slow.Load() && strings.Contains(name, "backupdir") {
						<-goOn
					}
					return nil
				})
				ts := servertest.StartWithAOF(t, disk)
				c, starter, ender := ts.Dial(), ts.Dial(), ts.Dial()
				slow.Store(true)
				starter.Send("backup", "start")
				awaitBackup(c, "pending")
				c.Want("set a 1", "OK")
				c.Want("backup start", "-ERR A backup is already in progress, ABORT it first")
				switch end {
				case "backup abort":
					ender.Send("backup", "abort")
					awaitBackup(c, "failed")
				case "disconnect":
					starter.Conn.Close()
				}
				slow.Store(false)
				close(goOn)
				switch end {
				case "":
					if v := starter.Receive(); v.Str != "OK" {
						t.Errorf("START = %v, want OK", v)
					}
				case "backup abort":
					if v := starter.Receive(); !v.IsError() {
						t.Errorf("START of an aborted backup = %v, want an error", v)
					}
					if v := ender.Receive(); v.Str != "OK" || !backupEmpty(disk) {
						t.Errorf("ABORT = %v, want OK and an empty backup directory", v)
					}
					c.Want("backup start", "OK")
				}
				awaitBackup(c, "incrementing")
				c.Want("incr a", "2")
				want := c.Digest()
				c.Want("backup seal", "OK")
				if got := restored(t, c, disk); got != want {
					t.Errorf("the backup has %s, the server had %s", got, want)
				}
			})
		})
	}
}

// TestBackupOfLargeWrites checks that a transaction larger than the backlog limit is included in the backup, and that a
// stalled disk blocks no client, however much it writes.
func TestBackupOfLargeWrites(t *testing.T) {
	if testing.Short() || race.Enabled {
		t.Skip("skipping slow test in short mode and with the race detector")
	}
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		var stuck atomic.Bool
		goOn := make(chan struct{})
		disk.SetHook(func(op faulty.Op, name string) error {
			if stuck.Load() && op == faulty.Write && strings.Contains(name, "backupdir") {
				<-goOn
			}
			return nil
		})
		c := servertest.StartWithAOF(t, disk, func(cfg *config.Config) { cfg.Appendonly = false }).Dial()
		c.Want("backup start", "OK")
		awaitBackup(c, "incrementing")
		value := strings.Repeat("x", 14<<20)
		change := func() {
			c.Want("multi", "OK")
			for range 5 {
				c.Do("SET", "a", value)
			}
			c.Line("exec")
		}
		change()
		c.Await("all on the disk", func() bool {
			info, err := disk.Stat("/backupdir/appendonly.aof.1.incr.aof")
			return err == nil && info.Size() > 5*int64(len(value))
		})
		if state := backupField(c, "state"); state != "incrementing" {
			t.Errorf("state = %s after a burst of writes, want incrementing", state)
		}
		stuck.Store(true)
		defer close(goOn)
		change()
		change()
		c.Want("set a 1", "OK")
	})
}

// TestBackupOfAnEarlierProcess checks that the backup of an earlier process remains until BACKUP CLEANUP, which removes
// only backup files.
func TestBackupOfAnEarlierProcess(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		c := ts.Dial()
		c.Want("config set backup-sealed-ttl 1", "OK")
		c.Want("backup start", "OK")
		awaitBackup(c, "incrementing")
		c.Want("backup seal", "OK")
		awaitBackup(c, "idle")
		c.Await("the end of its files", func() bool { return backupEmpty(disk) })
		c.Want("config set backup-sealed-ttl 0", "OK")
		c.Want("backup start", "OK")
		awaitBackup(c, "incrementing")
		ts.Stop()
		disk.Kill()
		c = servertest.StartWithAOF(t, disk).Dial()
		if backupField(c, "state") != "idle" {
			t.Errorf("state = %s after a restart, want idle", backupField(c, "state"))
		}
		c.Want("backup start", "-ERR Backup directory backupdir is not empty, CLEANUP it first")
		c.Want("backup cleanup", "OK")
		c.Want("backup start", "OK")
		c.Want("backup abort", "OK")
		if f, err := disk.OpenFile("/backupdir/stranger", os.O_WRONLY|os.O_CREATE, 0o644); err != nil ||
			f.Close() != nil {
			t.Fatal(err)
		}
		c.Want("backup cleanup", "OK")
		c.Want("backup start", "-ERR Backup directory backupdir is not empty, CLEANUP it first")
	})
}

// TestBackupLeavesAOFIntact checks that no subcommand touches the server's own append-only file.
func TestBackupLeavesAOFIntact(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk, func(cfg *config.Config) { cfg.Backupdirname = cfg.Appenddirname })
		c := ts.Dial()
		c.Want("set a 1", "OK")
		c.Want("backup start", "-ERR backupdirname is the directory of the append-only file")
		c.Want("backup cleanup", "-ERR backupdirname is the directory of the append-only file")
		want := c.Digest()
		if got := afterRestart(t, disk, ts); got != want {
			t.Errorf("%s after the restart, %s before", got, want)
		}
	})
}
