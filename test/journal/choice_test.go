package journal

import (
	"strings"
	"testing"
	"time"

	"vermilion/test/world"
)

const withAOF, withoutAOF = "--appendonly yes", "--appendonly no"

// stops are the ways in which a server ends without being asked to discard anything.
var stops = map[string]func(server){
	"SIGTERM":            func(s server) { s.Stop() },
	"SIGKILL":            func(s server) { s.Kill() },
	"SIGKILL and a copy": server.copyDirectory,
}

// playStops plays a story for each of stops.
func playStops(t *testing.T, options string, story func(s server, w *world.World, stop func())) {
	t.Parallel()
	for name, stop := range stops {
		t.Run(name, func(t *testing.T) {
			play(t, options, func(s server, w *world.World) { story(s, w, func() { stop(s) }) })
		})
	}
}

func TestSnapshotIsLaterThanTheAOF(t *testing.T) {
	playStops(t, withAOF, func(s server, _ *world.World, stop func()) {
		s.do("SET early 1", "CONFIG SET appendonly no")
		s.AwaitInfo("journal_active", "1")
		s.set("late")
		stop()
		s.Start()
		s.wantKeys("early", "late")
		s.wantFiles("appendonlydir.kept-*", 1)
		s.set("new")
		s.crash()
		s.restart()
		s.wantKeys("early", "late", "new")
		s.wantFiles("*.kept-*", 1)
	})
}

func TestAOFIsLaterThanTheSnapshot(t *testing.T) {
	for _, options := range []string{"", `--save ""`} {
		t.Run(options, func(t *testing.T) {
			playStops(t, options, func(s server, _ *world.World, stop func()) {
				s.do("SET early 1", "SAVE", "CONFIG SET appendonly yes")
				s.awaitSnapshots()
				s.set("late")
				stop()
				s.Start()
				s.wantKeys("early", "late")
				s.set("new")
				if options != "" {
					s.do("SAVE")
				}
				s.crash()
				s.wantKeys("early", "late", "new")
				s.Stop()
				s.startWith(withAOF)
				s.wantKeys("early", "late", "new")
			})
		})
	}
}

func TestOlderSnapshotIsKeptForAnAOFThatIsOff(t *testing.T) {
	play(t, withAOF, func(s server, w *world.World) {
		s.do("SET early 1", "SAVE", "SET late 1")
		s.Kill()
		s.startWith(withoutAOF)
		s.wantKeys("early", "late")
		s.wantKept(w, "early")
	})
}

func TestOrdinaryRestartsKeepNoFile(t *testing.T) {
	playStops(t, withAOF, func(s server, _ *world.World, stop func()) {
		for _, command := range []string{"PING", "SAVE", "BGREWRITEAOF", "FLUSHALL", "SAVE"} {
			s.do(command, "SET a 1")
			s.awaitSnapshots()
			stop()
			s.Start()
			s.wantKeys("a")
		}
		s.Stop()
		s.startWith(withoutAOF)
		s.restart()
		s.wantFiles("*.kept-*", 0)
	})
}

func TestRestoredSnapshotWins(t *testing.T) {
	for _, options := range []string{withAOF, withoutAOF} {
		for name, stop := range map[string]func(server){"SIGTERM": stops["SIGTERM"], "SIGKILL": stops["SIGKILL"]} {
			t.Run(options+" after "+name, func(t *testing.T) {
				play(t, withAOF, func(s server, _ *world.World) {
					s.do("SET good 1", "SAVE")
					b := s.backUp("dump.rdb")
					s.do("DEL good", "SET bad 1", "SAVE", "SET worse 1")
					stop(s)
					s.restore(b)
					s.startWith(options)
					s.wantKeys("good")
					s.crash()
					s.wantKeys("good")
					s.wantFiles("appendonlydir.kept-*", strings.Count(options, "yes"))
				})
			})
		}
	}
}

func TestRestoredAOFWins(t *testing.T) {
	for _, options := range []string{withAOF, withoutAOF} {
		t.Run(options, func(t *testing.T) {
			play(t, withAOF, func(s server, w *world.World) {
				s.set("good")
				b := s.backUp("appendonlydir/*")
				s.do("CONFIG SET appendonly no", "DEL good", "SET bad 1")
				s.Stop()
				s.restore(b)
				s.startWith(options)
				s.wantKeys("good")
				s.crash()
				s.restart()
				s.wantKeys("good")
				s.wantKept(w, "bad")
			})
		})
	}
}

// For example, redis-cli --rdb has downloaded it into the server's directory.
func TestSnapshotThatAppearsUnderARunningAOFIsNoRestore(t *testing.T) {
	playStops(t, withAOF+` --save ""`, func(s server, _ *world.World, stop func()) {
		s.do("SET early 1", "SAVE")
		s.restore(s.backUp("dump.rdb"))
		time.Sleep(time.Second)
		s.set("late")
		stop()
		s.Start()
		s.wantKeys("early", "late")
	})
}

func TestTouchedSnapshotIsNoRestore(t *testing.T) {
	play(t, withAOF, func(s server, _ *world.World) {
		s.do("SET early 1", "SAVE", "SET late 1")
		s.Kill()
		time.Sleep(time.Second)
		if err := s.Disk().Chtimes(world.Dir+"/dump.rdb", time.Now(), time.Now()); err != nil {
			s.t.Fatal(err)
		}
		s.Start()
		s.wantKeys("early", "late")
	})
}

// As with "cp -r backup/* dir", the files are overwritten instead of being replaced.
func TestWholeDirectoryIsCopiedBack(t *testing.T) {
	for _, options := range []string{withAOF, withoutAOF} {
		t.Run(options, func(t *testing.T) {
			play(t, options, func(s server, _ *world.World) {
				s.do("SET early 1", "SAVE", "SET late 1")
				b := s.backUp("dump.rdb*", "appendonlydir/*")
				s.do("DEL early", "SAVE")
				s.Kill()
				s.restore(b)
				s.Start()
				s.wantKeys("early", "late")
			})
		})
	}
}

// The files come from Redis, or are of different histories.
func TestAppendonlyDecidesBetweenUnknownFiles(t *testing.T) {
	play(t, withAOF, func(s server, w *world.World) {
		other := server{w.Start("other"), s.t}
		other.do("SET snapshot 1", "SAVE")
		s.set("log")
		s.Stop()
		files := s.backUp("appendonlydir/*")
		files["dump.rdb"] = other.ReadFile("dump.rdb")
		s.Wipe()
		s.restore(files)

		s.startWith(withoutAOF) // by mistake
		s.wantKeys("snapshot")
		s.Stop()
		s.startWith(withAOF)
		s.wantKeys("log")
		s.crash()
		s.restart()
		s.wantKeys("log")
		s.wantKept(w, "snapshot")
	})
}

func TestRemovedSnapshotDoesNotBringBackAnOldAOF(t *testing.T) {
	play(t, withAOF, func(s server, _ *world.World) {
		s.set("a")
		s.Stop()
		s.Remove("dump.rdb")
		s.startWith(withoutAOF)
		s.wantKeys()
	})
}

func TestCacheDoesNotLoadAnOldAOFForever(t *testing.T) {
	play(t, withAOF+` --save ""`, func(s server, _ *world.World) {
		s.set("a")
		s.Stop()
		s.startWith(`--save ""`)
		s.restart()
		s.wantKeys("a")
		s.do("FLUSHALL")
		s.restart()
		s.wantKeys()
	})
}

// This is how the AOF was turned on before CONFIG SET could do it.
func TestRewriteAndThenTurnOnTheAOF(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.do("SAVE", "SET a 1", "BGREWRITEAOF")
		s.awaitSnapshots()
		s.shutdown("NOSAVE")
		s.startWith(withAOF)
		s.wantKeys("a")
	})
}
