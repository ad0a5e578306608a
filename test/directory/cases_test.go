package directory

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/faulty"
	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

// This file has the cases that the generated sequences do not reach.

func story(t *testing.T, tell func(s *simulated, w *world.World)) {
	t.Helper()
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) { tell(&simulated{Node: w.NewNode("server"), t: t}, w) })
}

func (s *simulated) write(values ...string) {
	s.Must(append([]string{"RPUSH", "writes"}, values...)...)
}

func (s *simulated) want(d data) {
	s.t.Helper()
	if got := s.read(); got != d {
		s.t.Fatalf("the server has the writes %q, want %q", got, d)
	}
}

func (s *simulated) wantFiles(pattern string, count int) []string {
	s.t.Helper()
	names := s.Glob(pattern)
	if len(names) != count {
		s.t.Fatalf("want %d files like %s, but the directory has %q", count, pattern, s.Glob("*"))
	}
	return names
}

// The server is killed before it can record the file.
func TestFileThatAppearsJustBeforeACrash(t *testing.T) {
	for name, isChmodded := range map[string]bool{"is no restore": false, "needs a choice after chmod": true} {
		t.Run(name, func(t *testing.T) {
			story(t, func(s *simulated, _ *world.World) {
				s.start("--appendonly", "yes")
				s.write("old")
				s.Must("SAVE")
				s.changeFiles(backUp)
				s.write("saved")
				s.Must("SAVE")
				time.Sleep(10 * time.Millisecond)
				s.changeFiles(copyBackup)
				time.Sleep(10 * time.Millisecond)
				s.write("last")
				s.Kill()
				s.pause()
				if isChmodded {
					s.changeFiles(chmod)
				}
				if s.start("--appendonly", "yes") == isChmodded {
					s.t.Fatalf("the server's log:\n%s", s.Log())
				}
				if !isChmodded {
					s.want("old saved last ")
				}
			})
		})
	}
}

func TestFirstUnloggedWriteOutdatesTheAOF(t *testing.T) {
	story(t, func(s *simulated, _ *world.World) {
		s.start("--appendonly", "yes", "--save", "")
		s.write("session")
		s.Must("CONFIG", "SET", "appendonly", "no")
		s.Kill()
		s.start("--save", "")
		s.want("session ")
		s.Must("DEL", "writes")
		s.Kill()
		s.Start()
		s.want("")
	})
}

func TestRestoreOfTheSameSnapshotIsNotUndoneByAFailover(t *testing.T) {
	for name, restore := range map[string]func(s *simulated){
		"rm and cp -p": func(s *simulated) {
			s.changeFiles(removeSnapshot)
			s.changeFiles(copyWithTimes)
		},
		"rm of the journal": func(s *simulated) {
			for _, name := range s.Glob("dump.rdb.journal.*") {
				s.Remove(name)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			world.Run(t, func(t *testing.T, w *world.World) {
				set := replicated.Start(t, w, 1, "save 3600 1")
				set.StartSentinels(3)
				s := &simulated{Node: set.Servers[0], t: t}
				s.write("good")
				s.Must("SAVE")
				s.changeFiles(backUp)
				s.write("junk")
				s.pause()
				s.Kill()
				restore(s)
				s.Start()
				time.Sleep(time.Minute)
				(&simulated{Node: set.AwaitEqualData(), t: t}).want("good ")
			})
		})
	}
}

func TestStartSparesTheAOFOfANeighbor(t *testing.T) {
	story(t, func(s *simulated, _ *world.World) {
		first := []string{"--appendonly", "yes", "--appendfilename", "a.aof", "--dbfilename", "a.rdb"}
		neighbor := []string{"--appendonly", "yes", "--appendfilename", "a.aof.2", "--dbfilename", "b.rdb", "--save", ""}
		s.start(neighbor...)
		s.write("neighbor")
		s.Stop()
		s.start(first...)
		s.Must("CONFIG", "SET", "appendonly", "no")
		s.write("first")
		s.Stop()
		s.Start()
		s.want("first ")
		s.AwaitInfo("repl_kept_copies", "1")
		s.Stop()
		s.start(neighbor...)
		s.want("neighbor ")
		s.pause()
		s.AwaitInfo("repl_kept_copies", "0")
	})
}

func TestKeptFilesAreCountedAndBounded(t *testing.T) {
	story(t, func(s *simulated, _ *world.World) {
		s.start()
		s.Must("SAVE")
		s.changeFiles(backUp)
		restoreAfter := func(value string) {
			s.write(value)
			s.Kill()
			s.pause()
			s.changeFiles(copyBackup)
			s.Start()
		}
		restoreAfter(strings.Repeat("large", 10_000))
		for range 5 {
			restoreAfter("small")
		}
		s.AwaitInfo("repl_kept_copies", fmt.Sprint(len(s.Glob("*.kept-*"))))
		if oldest := s.wantFiles("dump.rdb.journal.[0-9].kept-*", 6)[0]; !strings.Contains(s.ReadFile(oldest), "large") {
			s.t.Error("small files have pushed out the large one")
		}
		for i := range 6 {
			restoreAfter(strings.Repeat(fmt.Sprint("next", i), 10_000))
		}
		kept := s.Glob("dump.rdb.journal.[0-9].kept-*")
		if len(kept) > 2 || !strings.Contains(s.ReadFile(kept[0]), "large") ||
			!strings.Contains(s.ReadFile(kept[len(kept)-1]), "next5") {
			s.t.Errorf("the files are %q, want the first and the last", kept)
		}
	})
}

func TestKeptFilesLeaveSpaceForASave(t *testing.T) {
	story(t, func(s *simulated, _ *world.World) {
		s.start("--rdbcompression", "no", "--journal", "no")
		s.write(strings.Repeat("x", 100_000))
		s.LimitDisk(350_000)
		for i := range 4 {
			s.Remove("dump.rdb")
			s.WriteFile("dump.rdb", strings.Repeat(fmt.Sprint(i), 100_000))
			s.Must("SAVE")
		}
		s.Must("SAVE")
		s.wantFiles("dump.rdb.kept-*", 1)
	})
}

func TestForeignSnapshotIsKeptWhateverItsSize(t *testing.T) {
	story(t, func(s *simulated, _ *world.World) {
		s.start()
		s.write("own")
		s.WriteFile("dump.rdb", "x")
		s.Must("SAVE")
		s.Must("SAVE")
		s.wantFiles("dump.rdb.kept-*", 1)
	})
}

func TestTemporaryFilesOfDeadProcessesAreRemoved(t *testing.T) {
	story(t, func(s *simulated, _ *world.World) {
		const dead = 1<<31 - 1
		for _, pattern := range []string{"temp-%d.rdb", "temp-bg-%d.rdb", "temp-rewriteaof-bg-%d.aof", "temp-17.%d.rdb"} {
			s.WriteFile(fmt.Sprintf(pattern, dead), "partial")
			s.WriteFile(fmt.Sprintf(pattern, os.Getppid()), "in use")
		}
		s.WriteFile("temp-notes.rdb", "not the server's")
		s.WriteFile("appendonlydir/temp-appendonly.aof.incr", "partial")
		s.start()
		s.wantFiles(fmt.Sprint("*", dead, "*"), 0)
		s.wantFiles("temp-*", 5)
		s.wantFiles("appendonlydir/*", 0)
	})
}

func TestFailedLockIsReported(t *testing.T) {
	story(t, func(s *simulated, _ *world.World) {
		s.OnDisk(func(op faulty.Op, _ string) error {
			if op == faulty.Lock {
				return errors.ErrUnsupported
			}
			return nil
		})
		s.start()
		s.AwaitLog("Can't lock /data/dump.rdb.state")
		s.AwaitInfo("journal_active", "1")
	})
}

// The neighbor has the default names for its AOF. The server has none, and arrives as a copy.
func TestCopyDoesNotAdoptTheAOFOfANeighbor(t *testing.T) {
	story(t, func(s *simulated, _ *world.World) {
		neighbor := []string{"--appendonly", "yes", "--dbfilename", "neighbor.rdb"}
		s.start()
		s.write("own")
		s.Must("SAVE")
		s.changeFiles(pack)
		s.Kill()
		for range 2 {
			s.start(neighbor...)
			s.write("neighbor")
			s.Stop()
			s.pause()
			s.changeFiles(unpack)
			s.archive = nil
			s.start()
			s.want("own ")
			s.Kill()
		}
	})
}

func TestGroupSparesTheAOFOfANeighbor(t *testing.T) {
	story(t, func(s *simulated, _ *world.World) {
		neighbor := []string{"--appendonly", "yes", "--dbfilename", "neighbor.rdb", "--save", ""}
		s.start(neighbor...)
		s.write("neighbor")
		s.Stop()
		s.start("--raft-group", "g", "--raft-nodes", s.Addr(), "--raft-dir", "own", "--protected-mode", "no")
		s.AwaitInfo("raft_is_leader", "1")
		s.write("group")
		s.Stop()
		s.start(neighbor...)
		s.want("neighbor ")
	})
}

// Root has downloaded the file, and later gives it to the server's account.
func TestFileThatBecomesReadableIsNoRestore(t *testing.T) {
	story(t, func(s *simulated, _ *world.World) {
		s.start("--appendonly", "yes", "--save", "")
		s.write("early")
		s.WriteFile("download", "a snapshot")
		s.OnDisk(func(op faulty.Op, name string) error {
			if op == faulty.Open && strings.HasSuffix(name, "/dump.rdb") {
				return os.ErrPermission
			}
			return nil
		})
		s.check(s.Disk().Rename(world.Dir+"/download", rdbPath))
		s.Stop()
		s.OnDisk(nil)
		s.Start()
		s.want("early ")
	})
}

func TestTidyingAnOutdatedAOFIsNoRestore(t *testing.T) {
	story(t, func(s *simulated, _ *world.World) {
		s.start("--appendonly", "yes")
		s.write("early")
		s.Must("CONFIG", "SET", "appendonly", "no")
		s.write("late")
		s.Stop()
		s.pause()
		s.WriteFile(s.wantFiles("appendonlydir/*.incr.aof", 1)[0], "")
		s.start()
		s.want("early late ")
	})
}

func TestPreloadedAOFOutlastsTheRecord(t *testing.T) {
	story(t, func(s *simulated, _ *world.World) {
		s.start()
		s.write("backup")
		s.Must("SAVE")
		s.changeFiles(backUp)
		s.Stop()
		s.start("--appendonly", "yes", "--preload-file", "rdb:"+backupPath)
		s.write("later")
		s.Stop()
		s.Remove("dump.rdb.state")
		s.Start()
		s.want("backup later ")
	})
}
