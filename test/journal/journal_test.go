package journal

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/testutil/faulty"
	"vermilion/test/world"
)

func TestCleanStopLeavesOnlyTheSnapshot(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.set("a")
		s.crash()
		s.set("b")
		s.Stop()
		s.wantFiles("*", 1)
		s.Start()
		s.wantKeys("a", "b")
	})
}

func TestJournalIsInvisibleToProgramsForRedis(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.set("a")
		s.wantInfo("journal_active", "1")
		s.wantInfo("aof_enabled", "0")
		s.wantInfo("master_repl_offset", "0")
		if reply, err := s.Do("WAITAOF", "1", "0", "0"); err != nil || !reply.IsError() {
			s.t.Errorf("WAITAOF got %s, %v", reply, err)
		}
	})
}

func TestNoJournal(t *testing.T) {
	for _, options := range []string{`--save ""`, "--journal no"} {
		t.Run(options, func(t *testing.T) {
			play(t, options, func(s server, _ *world.World) {
				s.set("a")
				time.Sleep(2 * time.Second)
				s.wantInfo("journal_enabled", "0")
				s.wantFiles("*", 0)
			})
		})
	}
}

func TestReplayedWritesCountForSaveRules(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.set("a")
		s.Kill()
		s.startWith("--save 5 1")
		s.AwaitInfo("rdb_saves", "1")
	})
}

func TestShutdownNosaveDiscardsTheJournal(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.do("SET a 1", "SAVE", "DEL a")
		s.crash()
		s.shutdown("NOSAVE")
		s.wantFiles("*", 1)
		s.Start()
		s.wantKeys("a")
	})
}

func TestServerThatOnlyLooksKeepsTheJournal(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.set("a")
		s.Kill()
		s.startWith(`--save ""`)
		s.wantKeys("a")
		s.Stop()
		s.startWith("")
		s.wantKeys("a")
	})
}

func TestStopWhileLoadingKeepsTheJournal(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.set("a", "b", "c")
		s.Kill()
		s.Args = words("--key-load-delay 1000000")
		s.Spawn()
		time.Sleep(1500 * time.Millisecond)
		s.wantInfo("loading", "1")
		s.shutdown("NOSAVE")
		s.startWith("")
		s.wantKeys("a", "b", "c")
	})
}

func TestOperatorsFileWinsAfterKill(t *testing.T) {
	for name, c := range map[string]struct {
		operate func(s server, old, base backup)
		want    []string
	}{
		"an older file": {func(s server, old, _ backup) { s.restore(old) }, []string{"old"}},
		"the same file": {func(s server, _, base backup) { s.restore(base) }, []string{"old", "base"}},
		"no file":       {func(s server, _, _ backup) { s.Remove("dump.rdb") }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, "", func(s server, _ *world.World) {
				s.do("SET old 1", "SAVE")
				old := s.backUp("dump.rdb")
				s.do("SET base 1", "SAVE", "SET later 1")
				base := s.backUp("dump.rdb")
				s.Kill()
				c.operate(s, old, base)
				s.Start()
				s.wantKeys(c.want...)
				kept := s.wantFiles("dump.rdb.journal.*.kept-*", 1)[0]
				if !strings.Contains(s.Log(), kept) || !strings.Contains(s.ReadFile(kept), "later") {
					s.t.Errorf("the log does not name %s, or that lacks the write", kept)
				}
				s.set("new")
				s.crash()
				s.wantKeys(append(c.want, "new")...)
			})
		})
	}
}

func TestRemovingThePartsDiscardsTheJournal(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.do("SET a 1", "SAVE", "DEL a")
		s.Kill()
		for _, name := range s.Glob("dump.rdb.journal.*") {
			s.Remove(name)
		}
		s.Start()
		s.wantKeys("a")
	})
}

func TestCopyOfCrashedDirectoryHasAllWrites(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.do("SET a 1", "SAVE", "SET b 1")
		s.copyDirectory()
		s.Start()
		s.wantKeys("a", "b")
	})
}

func TestDamagedJournalGivesAPrefix(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.do("SET a first", "SET b second", "SET c third")
		time.Sleep(time.Second)
		s.Kill()
		part := s.wantFiles("dump.rdb.journal.?", 1)[0]
		s.WriteFile(part, strings.Replace(s.ReadFile(part), "second", "\x00\x00\x00\x00\x00\x00", 1))
		s.Start()
		s.wantKeys("a")
		s.set("d")
		s.crash()
		s.wantKeys("a", "d")
		s.do("SAVE")
		if kept := s.Glob(part + ".kept-*"); len(kept) == 0 || !strings.Contains(s.ReadFile(kept[0]), "third") {
			s.t.Errorf("the damaged part is gone; the directory has %q", s.Glob("*"))
		}
	})
}

// A write must find the keys as they were when it ran, however long ago that is at the replay.
func TestKeysThatExpireAroundCrashes(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.do("SET gone 10 EX 5", "SET renewed 10 EX 100", "SET expiring 10 EX 100")
		s.Stop()
		time.Sleep(10 * time.Second)
		s.Start()
		s.do("INCR gone", "INCR renewed", "PERSIST renewed", "INCR expiring")
		s.Kill()
		time.Sleep(200 * time.Second)
		s.Start()
		s.Want("1", "GET", "gone")
		s.Want("11", "GET", "renewed")
		s.wantKeys("gone", "renewed")
	})
}

func TestCommandsThatChangeTheBase(t *testing.T) {
	for name, c := range map[string]struct {
		commands []string
		want     string
	}{
		"FLUSHALL":                  {[]string{"FLUSHALL"}, "1"},
		"FLUSHALL in a transaction": {[]string{"MULTI", "INCR n", "FLUSHALL", "INCR n", "EXEC"}, "2"},
		"DEBUG RELOAD":              {[]string{"DEBUG RELOAD"}, "3"},
		"DEBUG RELOAD NOSAVE":       {[]string{"DEBUG RELOAD NOSAVE"}, "2"},
		"DEBUG RELOAD MERGE":        {[]string{"DEBUG RELOAD NOSAVE NOFLUSH MERGE"}, "2"},
		"reload in a transaction":   {[]string{"MULTI", "INCR n", "DEBUG RELOAD", "INCR n", "EXEC"}, "5"},
		"save off and on":           {[]string{`CONFIG SET save ""`, "INCR n", "CONFIG SET journal no", "INCR n"}, "5"},
		"appendonly on and off":     {[]string{"CONFIG SET appendonly yes", "INCR n", "CONFIG SET appendonly no"}, "4"},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, "", func(s server, _ *world.World) {
				s.do("INCR n", "SAVE", "INCR n")
				s.do(c.commands...)
				time.Sleep(time.Second)
				s.Must("CONFIG", "SET", "save", "3600 1", "journal", "yes")
				s.AwaitInfo("journal_active", "1")
				s.Want(c.want, "INCR", "n")
				s.crash()
				s.Want(c.want, "GET", "n")
			})
		})
	}
}

func TestJournalFollowsDbfilename(t *testing.T) {
	play(t, "--enable-protected-configs yes", func(s server, _ *world.World) {
		s.do("SET a 1", "CONFIG SET dbfilename new.rdb")
		s.AwaitInfo("rdb_saves", "1")
		s.awaitSnapshots()
		s.set("b")
		s.wantFiles("dump.rdb*", 0)
		s.Kill()
		s.startWith("--dbfilename new.rdb")
		s.wantKeys("a", "b")
	})
}

func TestSaveUnderAnotherName(t *testing.T) {
	play(t, "--enable-protected-configs yes", func(s server, _ *world.World) {
		s.do("SET a 1", "SAVE", "CONFIG SET dbfilename copy.rdb", "SAVE", "CONFIG SET dbfilename dump.rdb")
		s.AwaitInfo("rdb_saves", "3")
		s.awaitSnapshots()
		s.set("b")
		s.wantFiles("copy.rdb*", 1)
		s.crash()
		s.wantKeys("a", "b")
	})
}

func TestJournalReplacesNoForeignFile(t *testing.T) {
	play(t, "--enable-protected-configs yes --auto-aof-rewrite-min-size 16kb", func(s server, _ *world.World) {
		s.WriteFile("backup.rdb", "precious")
		s.do("CONFIG SET dbfilename backup.rdb")
		s.fill(64 << 10)
		s.AwaitInfo("journal_last_write_status", "err")
		if got := s.ReadFile("backup.rdb"); got != "precious" {
			s.t.Errorf("the file has become %.20q", got)
		}
	})
}

func TestJournalStaysUntilTheAOFIsComplete(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.do("SET a 1", "CONFIG SET rdb-key-save-delay 10000000 appendonly yes")
		time.Sleep(time.Second)
		s.set("b")
		s.wantInfo("aof_rewrite_in_progress", "1")
		s.crash()
		s.wantKeys("a", "b")
		s.do("CONFIG SET appendonly yes")
		s.AwaitInfo("journal_active", "0")
		time.Sleep(time.Second)
		s.wantFiles("dump.rdb.journal*", 0)
	})
}

func TestAOFBeginsWithTheJournal(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.set("a")
		s.Kill()
		s.startWith("--appendonly yes")
		s.wantFiles("dump.rdb.journal*", 0)
		s.crash()
		s.wantKeys("a")
	})
}

func TestLargeJournalCausesASnapshot(t *testing.T) {
	play(t, "--auto-aof-rewrite-min-size 16kb", func(s server, _ *world.World) {
		s.fill(8 << 10)
		time.Sleep(time.Second)
		s.wantInfo("rdb_saves", "0")
		s.fill(16 << 10)
		s.AwaitInfo("rdb_saves", "1")
		s.awaitSnapshots()
		if part := s.wantFiles("dump.rdb.journal.?", 1)[0]; len(s.ReadFile(part)) > 16<<10 {
			s.t.Errorf("%s is still large", part)
		}
	})
}

// On Redis, a script that loads data and then saves never finds a snapshot in progress.
func TestSnapshotForTheJournalGivesWay(t *testing.T) {
	for _, command := range []string{"SAVE", "BGSAVE"} {
		t.Run(command, func(t *testing.T) {
			play(t, "--auto-aof-rewrite-min-size 16kb --rdb-key-save-delay 5000000", func(s server, _ *world.World) {
				s.set("a")
				s.fill(32 << 10)
				s.AwaitInfo("rdb_bgsave_in_progress", "1")
				s.do("SET b 1", command)
				s.awaitSnapshots()
				s.shutdown("NOSAVE")
				s.Start()
				s.wantKeys("a", "b", "filler")
			})
		})
	}
}

func TestCommandsThatAreHiddenFromClients(t *testing.T) {
	play(t, `--rename-command SELECT "" --rename-command DEL "" --rename-command INCR bump`, func(s server, _ *world.World) {
		s.do("BUMP a", "SET b 1 PX 10")
		time.Sleep(time.Second)
		s.crash()
		s.wantKeys("a")
	})
}

func TestWriteRenewsAJournalThatHasLostAFile(t *testing.T) {
	for pattern, status := range map[string]string{"dump.rdb": "err", "dump.rdb.state": "ok", "dump.rdb.journal.?": "err"} {
		t.Run(pattern, func(t *testing.T) {
			play(t, "", func(s server, _ *world.World) {
				s.do("SET a 1", "SAVE")
				time.Sleep(2 * time.Second)
				s.Remove(s.wantFiles(pattern, 1)[0])
				time.Sleep(2 * time.Second)
				s.wantInfo("journal_last_write_status", status)
				s.set("b")
				time.Sleep(time.Second)
				s.wantInfo("journal_active", "1")
				s.crash()
				s.wantKeys("a", "b")
			})
		})
	}
}

func TestFullDisk(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.do("SET a 1", "SAVE")
		s.LimitDisk(32 << 10)
		s.fill(64 << 10)
		s.AwaitInfo("journal_last_write_status", "err")
		time.Sleep(time.Second)
		s.wantFiles("dump.rdb.journal.*", 0)
		s.AwaitLog("Can't write the journal: No space left on device")
		s.AwaitInfo("journal_active", "1")
		s.wantInfo("journal_last_write_status", "ok")
		s.set("b")
		s.crash()
		s.wantKeys("a", "b", "filler")
	})
}

func TestStartOnAFullDiskKeepsTheJournal(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.set("a")
		s.Kill()
		s.FillDisk()
		s.Start()
		time.Sleep(time.Minute)
		s.wantInfo("journal_last_write_status", "err")
		s.crash()
		s.wantKeys("a")
	})
}

func TestJournalStaysIfNoSnapshotFitsWithoutIt(t *testing.T) {
	play(t, "--rdbcompression no", func(s server, _ *world.World) {
		s.Must("SET", "a", strings.Repeat("x", 32<<10))
		s.do("SAVE", "SET b 1")
		s.FillDisk()
		s.set("lost")
		s.AwaitInfo("journal_last_write_status", "err")
		if reply, err := s.Do("SAVE"); err != nil || !reply.IsError() {
			s.t.Fatalf("SAVE got %s, %v", reply, err)
		}
		s.crash()
		s.wantKeys("a", "b")
	})
}

func TestSnapshotForTheJournalSparesABackupThatArrivesMeanwhile(t *testing.T) {
	play(t, "--auto-aof-rewrite-min-size 16kb", func(s server, _ *world.World) {
		s.do("SET a 1", "SAVE", "CONFIG SET rdb-key-save-delay 5000000")
		b := s.backUp("dump.rdb")
		s.fill(32 << 10)
		s.AwaitInfo("rdb_bgsave_in_progress", "1")
		s.restore(b)
		s.awaitSnapshots()
		s.shutdown("NOSAVE")
		s.Start()
		s.wantKeys("a")
	})
}

func TestJournalYieldsItsSpaceToASnapshot(t *testing.T) {
	for _, command := range []string{"SAVE", "BGSAVE", "SHUTDOWN"} {
		t.Run(command, func(t *testing.T) {
			play(t, "--rdbcompression no", func(s server, _ *world.World) {
				s.LimitDisk(48 << 10)
				s.Must("SET", "a", strings.Repeat("x", 32<<10))
				if command == "SHUTDOWN" {
					s.shutdown()
				} else {
					s.do(command)
					s.awaitSnapshots()
					s.wantInfo("rdb_last_bgsave_status", "ok")
					s.Kill()
				}
				s.Start()
				s.wantKeys("a")
			})
		})
	}
}

func TestDirectoryThatCannotBeWritten(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.do("SET a 1", "SAVE", "SET b 1")
		s.Kill()
		s.Disk().SetReadOnly(true)
		s.Start()
		s.wantKeys("a", "b")
		time.Sleep(time.Minute) // the journal asks for snapshots, which must not stop writes
		s.set("c")
		s.wantInfo("journal_last_write_status", "err")
		s.Disk().SetReadOnly(false)
		s.AwaitInfo("journal_active", "1")
		s.crash()
		s.wantKeys("a", "b", "c")
	})
}

func TestFailedSyncEndsThePart(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.Disk().DropPagesOnFailedSync()
		s.OnDisk(func(op faulty.Op, name string) error {
			if op == faulty.Sync && strings.Contains(name, "journal") {
				return syscall.EIO
			}
			return nil
		})
		s.set("a")
		s.AwaitInfo("journal_last_write_status", "err")
		s.set("b")
		s.OnDisk(nil)
		s.AwaitInfo("journal_active", "1")
		s.PowerOff()
		s.Start()
		s.wantKeys("a", "b")
	})
}

func TestSlowSyncLosesNothingAndDelaysNobody(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.slowDown(time.Minute, faulty.Sync)
		var keys []string
		for i := range 50 {
			keys = append(keys, fmt.Sprint(i))
			began := time.Now()
			s.set(keys[i])
			if time.Since(began) > 10*time.Millisecond {
				s.t.Fatalf("a write took %v", time.Since(began))
			}
			time.Sleep(100 * time.Millisecond)
		}
		s.Kill()
		s.OnDisk(nil)
		s.Start()
		s.wantKeys(keys...)
	})
}

func TestDiskThatHangsDelaysClientsOnlyBriefly(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.slowDown(time.Minute, faulty.Sync)
		s.set("filler")
		time.Sleep(2 * time.Second)
		s.slowDown(time.Minute, faulty.Sync, faulty.Write)
		began := time.Now()
		s.fill(100 << 10)
		if time.Since(began) > time.Second {
			s.t.Fatalf("the writes took %v", time.Since(began))
		}
		s.set("a")
		s.AwaitInfo("journal_last_write_status", "err")
		s.OnDisk(nil)
		s.AwaitInfo("journal_active", "1")
		s.crash()
		s.wantKeys("a", "filler")
	})
}

func TestReplicaKeepsWhatItHasApplied(t *testing.T) {
	for _, mode := range []string{"disabled", "flushdb", "swapdb"} {
		t.Run(mode, func(t *testing.T) {
			play(t, "--repl-diskless-load "+mode, func(s server, w *world.World) {
				master := server{w.Start("master"), s.t}
				master.set("a")
				s.do("SET own 1", "REPLICAOF master 6379")
				s.AwaitInfo("master_link_status", "up")
				s.AwaitInfo("journal_active", "1")
				master.do("SET b 1", "WAIT 1 0")
				s.crash()
				s.wantKeys("a", "b")
			})
		})
	}
}

// Rollback protection must see that the master has all writes, so that nothing fails over and no copy is kept.
func TestMasterWithJournalDoesNotYield(t *testing.T) {
	play(t, "--repl-rollback-protection strict", func(s server, w *world.World) {
		s.do("REPLICAOF NO ONE")
		replica := server{w.Start("replica", "--replicaof", "server", "6379"), s.t}
		replica.AwaitInfo("master_link_status", "up")
		for _, key := range []string{"a", "b", "c"} {
			s.do("SET "+key+" 1", "WAIT 1 0")
			s.crash()
			s.AwaitInfo("repl_rollback_state", "settled")
			s.do("SET last 1", "WAIT 1 0")
		}
		replica.wantKeys("a", "b", "c", "last")
		replica.wantInfo("repl_kept_copies", "0")
	})
}

// As after rsync, the server would write to files that have lost their names.
func TestReplacedFileOfTheJournalIsNoticed(t *testing.T) {
	for _, pattern := range []string{"dump.rdb.journal.?", "dump.rdb.journal.?.ring"} {
		t.Run(pattern, func(t *testing.T) {
			play(t, "", func(s server, _ *world.World) {
				s.set("a")
				time.Sleep(time.Second)
				b := s.backUp(pattern)
				s.Remove(s.wantFiles(pattern, 1)[0])
				for name, content := range b {
					s.WriteFile(name, content)
				}
				time.Sleep(2 * time.Second)
				s.set("b")
				time.Sleep(time.Second)
				s.set("c")
				s.crash()
				s.wantKeys("a", "b", "c")
			})
		})
	}
}
