package journal

import (
	"testing"
	"time"

	"vermilion/test/world"
)

// This file tests the snapshots that only the journal needs. They must leave dump.rdb as Redis would have it.

const smallJournal = "--auto-aof-rewrite-min-size 16kb"

// outgrowJournal writes until the journal has had a snapshot of its own.
func (s server) outgrowJournal() {
	s.t.Helper()
	s.fill(32 << 10)
	time.Sleep(time.Second)
	s.awaitSnapshots()
}

func TestMistakeCanBeDiscardedAfterSnapshotForTheJournal(t *testing.T) {
	causes := map[string]func(server){
		"many writes": server.outgrowJournal,
		"appendonly no": func(s server) {
			s.do("CONFIG SET appendonly yes")
			s.awaitSnapshots()
			s.do("CONFIG SET appendonly no", "SET filler 1")
			s.AwaitInfo("journal_active", "1")
		},
	}
	ways := map[string]func(s server, saved backup){
		"SHUTDOWN NOSAVE": func(s server, _ backup) { s.shutdown("NOSAVE") },
		"SHUTDOWN NOSAVE after a crash": func(s server, _ backup) {
			s.crash()
			s.wantKeys("filler")
			s.shutdown("NOSAVE")
		},
		"a restore": func(s server, saved backup) {
			s.Kill()
			s.restore(saved)
		},
		"a copy of dump.rdb": func(s server, _ backup) {
			b := s.backUp("dump.rdb")
			s.Kill()
			s.Wipe()
			s.restore(b)
		},
	}
	for cause, begin := range causes {
		for way, discard := range ways {
			t.Run(cause+"/"+way, func(t *testing.T) {
				play(t, smallJournal, func(s server, _ *world.World) {
					s.do("SET a 1", "SAVE", "DEL a")
					saved := s.backUp("dump.rdb")
					begin(s)
					discard(s, saved)
					s.Start()
					s.wantKeys("a")
				})
			})
		}
	}
}

func TestRemovingTheJournalRemovesItsBase(t *testing.T) {
	play(t, smallJournal, func(s server, _ *world.World) {
		s.do("SET a 1", "SAVE", "DEL a")
		s.outgrowJournal()
		s.Kill()
		for _, name := range s.wantFiles("dump.rdb.journal.*", 3) {
			s.Remove(name)
		}
		s.Start()
		s.wantKeys("a")
	})
}

// The parts alone would give a dataset that has never existed.
func TestJournalWithoutItsBaseIsSetAside(t *testing.T) {
	play(t, smallJournal, func(s server, _ *world.World) {
		s.do("SET a 1", "SAVE", "DEL a")
		s.outgrowJournal()
		s.set("b")
		s.Remove(s.wantFiles("dump.rdb.journal.*.rdb", 1)[0])
		s.AwaitInfo("journal_last_write_status", "err")
		s.crash()
		s.wantKeys("a")
		s.wantFiles("dump.rdb.journal.*.kept-*", 1)
	})
}

func TestRestoreKeepsTheBaseOfTheJournal(t *testing.T) {
	play(t, smallJournal, func(s server, w *world.World) {
		s.do("SET a 1", "SAVE", "SET b 1")
		saved := s.backUp("dump.rdb")
		s.outgrowJournal()
		s.Kill()
		s.restore(saved)
		s.Start()
		s.restart()

		reader := server{w.NewNode("reader"), s.t}
		reader.WriteFile("dump.rdb", s.ReadFile(s.wantFiles("dump.rdb.journal.*.rdb.kept-*", 1)[0]))
		reader.Start()
		reader.wantKeys("a", "b", "filler")
	})
}

func TestBaseOfTheJournalSurvivesCrashesAndCopies(t *testing.T) {
	for name, commands := range map[string][]string{"saved": {"SET a 1", "SAVE"}, "never saved": {"SET a 1"}} {
		t.Run(name, func(t *testing.T) {
			play(t, smallJournal, func(s server, _ *world.World) {
				s.do(commands...)
				s.outgrowJournal()
				s.crash()
				s.set("b")
				s.copyDirectory()
				s.startWith(`--save ""`)
				s.Stop()
				s.startWith(smallJournal)
				s.set("c")
				s.outgrowJournal()
				s.wantFiles("dump.rdb.journal.*.rdb", 1)
				s.crash()
				s.wantKeys("a", "b", "c", "filler")
				s.Stop()
				s.wantFiles("*", 1)
			})
		})
	}
}

// Otherwise a busy server would never replace dump.rdb.
func TestSaveRulesIgnoreSnapshotsForTheJournal(t *testing.T) {
	for name, then := range map[string]func(server){"running": func(server) {}, "after a crash": server.crash} {
		t.Run(name, func(t *testing.T) {
			play(t, smallJournal+" --save 10 1", func(s server, _ *world.World) {
				s.outgrowJournal()
				then(s)
				s.wantFiles("dump.rdb", 0)
				time.Sleep(12 * time.Second)
				s.wantFiles("dump.rdb", 1)
				s.wantFiles("dump.rdb.journal.*.rdb", 0)
			})
		})
	}
}
