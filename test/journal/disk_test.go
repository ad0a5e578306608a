package journal

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/testutil/faulty"
	"vermilion/test/world"
)

// onJournal calls hook before the given operations on the files of the journal.
func (s server) onJournal(hook func() error, ops ...faulty.Op) {
	s.OnDisk(func(op faulty.Op, name string) error {
		if slices.Contains(ops, op) && strings.Contains(name, "journal") {
			return hook()
		}
		return nil
	})
}

// slowDown makes some operations on the journal take longer.
func (s server) slowDown(delay time.Duration, ops ...faulty.Op) {
	s.onJournal(func() error {
		time.Sleep(delay)
		return nil
	}, ops...)
}

// writeMeanwhile overwrites a key with values of a size, until stop is called.
func (s server) writeMeanwhile(size int) (stop func()) {
	var stopped atomic.Bool
	c, done := s.Client(), make(chan struct{})
	go func() {
		defer close(done)
		defer c.Close()
		for value := strings.Repeat("x", size); !stopped.Load(); time.Sleep(10 * time.Millisecond) {
			if reply, err := c.Do("SET", "filler", value); err != nil || reply.IsError() {
				s.t.Errorf("a write got %s, %v", reply, err)
				return
			}
		}
	}()
	return func() {
		stopped.Store(true)
		<-done
	}
}

// readDelays reads and pings for three seconds, and returns the replies' delays beyond the pauses of the simulation.
func (s server) readDelays() (delays []time.Duration) {
	c := s.Client()
	defer c.Close()
	for i, end := 0, time.Now().Add(3*time.Second); time.Now().Before(end); i++ {
		began := time.Now()
		c.Must(s.t, [][]string{{"GET", "a"}, {"PING"}, {"DBSIZE"}, {"EVAL", "return 1", "0"}}[i%4]...)
		if took := time.Since(began); took > 15*time.Millisecond {
			delays = append(delays, took)
		}
		time.Sleep(20 * time.Millisecond)
	}
	return delays
}

func TestRepliesWaitForNoWrite(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.set("a")
		s.slowDown(200*time.Millisecond, faulty.Write, faulty.Sync)
		keys := []string{"a"}
		for i := range 50 {
			keys = append(keys, fmt.Sprint(i))
			began := time.Now()
			if s.set(fmt.Sprint(i)); time.Since(began) > 15*time.Millisecond {
				s.t.Fatalf("a write took %v", time.Since(began))
			}
			time.Sleep(30 * time.Millisecond)
		}
		s.Kill()
		s.OnDisk(nil)
		s.Start()
		s.wantKeys(keys...)
	})
}

// The writer outpaces the disk, so the ring is full.
func TestSlowDiskDelaysNoReader(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.set("a")
		s.slowDown(200*time.Millisecond, faulty.Write)
		defer s.writeMeanwhile(200 << 10)()
		if delays := s.readDelays(); len(delays) != 0 {
			s.t.Errorf("reads took %v", delays)
		}
		s.wantInfo("journal_active", "1")
	})
}

// Readers wait once, until another goroutine has taken over from the one that is in the ring.
func TestFrozenDiskStopsNoReader(t *testing.T) {
	play(t, "--io-threads 1", func(s server, _ *world.World) {
		s.set("a")
		s.slowDown(time.Minute, faulty.Store, faulty.Write, faulty.Sync)
		stop := s.writeMeanwhile(10)
		if delays := s.readDelays(); len(delays) > 1 || (len(delays) == 1 && delays[0] > 600*time.Millisecond) {
			s.t.Errorf("reads took %v", delays)
		}
		stop()
		s.set("b")
		s.wantInfo("journal_last_write_status", "err")
		s.OnDisk(nil)
		s.AwaitInfo("journal_active", "1")
		s.crash()
		s.wantKeys("a", "b", "filler")
	})
}

// A long reply does not pass through the buffers of the turn, and takes the acknowledgment before it along.
func TestAcknowledgmentBeforeALongReplyWaits(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.Must("SET", "long", strings.Repeat("x", 1<<20))
		time.Sleep(time.Second)
		s.OnDisk(func(op faulty.Op, _ string) error {
			if op == faulty.Write {
				time.Sleep(100 * time.Millisecond)
			} else if op == faulty.Store {
				return syscall.EIO
			}
			return nil
		})
		c := s.Client()
		defer c.Close()
		if err := c.Write([]byte("*2\r\n$4\r\nINCR\r\n$1\r\na\r\n*2\r\n$3\r\nGET\r\n$4\r\nlong\r\n")); err != nil {
			s.t.Fatal(err)
		}
		if _, err := c.Read(); err != nil {
			s.t.Fatal(err)
		}
		s.crash()
		s.wantKeys("a", "long")
	})
}

func TestKillLosesNothingWithoutARing(t *testing.T) {
	for _, failing := range []faulty.Op{faulty.Allocate, faulty.Store} {
		t.Run(string(failing), func(t *testing.T) {
			play(t, "", func(s server, _ *world.World) {
				s.onJournal(func() error { return syscall.ENOSPC }, failing)
				s.do("SAVE", "SET a 1", "SAVE", "SET b 1", "SET c 1")
				s.wantInfo("journal_active", "1")
				s.crash()
				s.wantKeys("a", "b", "c")
			})
		})
	}
}

func TestAlwaysBeginsBesideTheJournal(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.onJournal(func() error { return syscall.ENOSPC }, faulty.Store)
		s.set("a")
		stop := s.writeMeanwhile(10)
		s.do("CONFIG SET rdb-key-save-delay 10000000 appendfsync always appendonly yes")
		time.Sleep(time.Second)
		stop()
		s.set("b")
		s.crash()
		s.wantKeys("a", "b", "filler")
	})
}

// setMany is a script that sets 200 keys to its argument, padded to 10 KB.
const setMany = "for i = 1, 200 do redis.call('SET', i, string.rep(ARGV[1], 10000)) end"

func TestKillInALargeScriptLeavesAllOrNothing(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.Must("EVAL", setMany, "0", "a")
		time.Sleep(time.Second)
		c := s.Client()
		defer c.Close()
		crashAt(s.Node, 4, (*world.Node).Kill, func() { go c.Do("EVAL", setMany, "0", "b") })
		s.Start()
		for range 2 {
			first, last := s.Must("GETRANGE", "1", "0", "0"), s.Must("GETRANGE", "200", "0", "0")
			if first.String() != last.String() {
				s.t.Fatalf("the first key has %s, and the last %s", first, last)
			}
			s.Must("EVAL", setMany, "0", "c")
			s.crash()
			s.Want("c", "GETRANGE", "1", "0", "0")
		}
	})
}
