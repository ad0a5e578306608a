package integration_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
	"vermilion/internal/testutil/testclock"
)

// startSyncingAlways returns a server with appendfsync always, and a client for diagnostic commands.
func startSyncingAlways(t *testing.T, disk *faulty.FS) (*servertest.Server, *servertest.Client) {
	ts := servertest.StartWithAOF(t, disk, func(cfg *config.Config) { cfg.Appendfsync = config.FsyncAlways })
	for range ts.Loops { // a loop holds replies from its second turn on
		ts.Dial().Want("PING", "PONG")
	}
	return ts, ts.Dial()
}

// sendAndAwait sends commands from a new client, and waits until the server has run the last one.
func sendAndAwait(ts *servertest.Server, monitor *servertest.Client, commands string) *servertest.Client {
	c := ts.Dial()
	id := strings.TrimPrefix(servertest.Flat(c.Line("CLIENT ID")), ":")
	var name string
	for line := range strings.SplitSeq(commands, "; ") {
		c.Send(servertest.Words(line)...)
		name, _, _ = strings.Cut(strings.ToLower(line), " ")
	}
	monitor.Await(commands+" has run", func() bool {
		last := servertest.ClientFields(monitor.Do("CLIENT", "LIST", "ID", id).Str)["cmd"]
		return last == name || strings.HasPrefix(last, name+"|")
	})
	return c
}

// hasReceived reports whether output arrives for c that contains text. If the server is slow, the result may be false
// when it should be true.
func hasReceived(c *servertest.Client, text string) bool {
	_ = c.Conn.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
	received, err := io.ReadAll(c.Conn)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		c.T.Fatalf("the connection has ended: %v", err)
	}
	return strings.Contains(string(received), text)
}

// awaitText reads from c until its output contains text.
func awaitText(c *servertest.Client, text string) {
	c.T.Helper()
	_ = c.Conn.SetReadDeadline(time.Now().Add(servertest.Timeout))
	var received []byte
	for buf := make([]byte, 4096); !strings.Contains(string(received), text); {
		n, err := c.Conn.Read(buf)
		if err != nil {
			c.T.Fatalf("got %.200q and %v, want %q", received, err, text)
		}
		received = append(received, buf[:n]...)
	}
}

// TestRepliesWaitForWhatTheyReveal stalls the disk during a write. A command that reveals the write must get its reply
// only when the disk continues. The commands in before are sent before the write.
func TestRepliesWaitForWhatTheyReveal(t *testing.T) {
	const loadFunction = "FUNCTION LOAD \"#!lua name=l\nredis.register_function('f', function() return 'new' end)\""
	for _, test := range []struct{ before, write, after, reply string }{
		{"", "SET k new", "SET other x", "+OK"},
		{"", "SET k new", "GET k", "new"},
		{"", "SET k new", "MGET other k", "new"},
		{"", "SET absent new", "SETNX absent x", ":0"},
		{"", "SET k new", "MULTI; GET k; EXEC", "new"},
		{"", "SET k new", `EVAL "return redis.call('get', 'k')" 0`, "new"},
		{"", "SETRANGE large 0 new", "GET large", "new"},
		{"", "SET new x", "KEYS *", "new"},
		{"", "SET new x", "DBSIZE", ":3"},
		{"", "DEL k", "EXISTS k", ":0"},
		{"", "FLUSHDB", "EXISTS k", ":0"},
		{"", "SWAPDB 0 1", "EXISTS k", ":0"},
		{"", `EVAL "redis.call('set', 'k', 'new')" 0`, "GET k", "new"},
		{"", "XGROUP CREATE s new 0 MKSTREAM", "XPENDING s new", ":0"},
		{"", loadFunction, "FCALL f 0", "new"},
		{"", loadFunction, "FUNCTION LIST WITHCODE", "new"},
		{"", "SET k new", "PUBLISH channel x", ":0"},
		{"BLPOP list 0", "RPUSH list new", "", "new"},
		{"BLMOVE list moved LEFT LEFT 0", "RPUSH list new", "LRANGE moved 0 -1", "new"},
		{"SUBSCRIBE __keyevent@0__:set", "SET new x", "", "new"},
		{"HELLO 3; CLIENT TRACKING on; GET k", "SET k x", "", "invalidate"},
	} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				disk := &stalledDisk{FS: faulty.New(1), stalled: make(chan struct{}, 1000)}
				ts, monitor := startSyncingAlways(t, disk.FS)
				monitor.Want("CONFIG SET notify-keyspace-events E$", "OK")
				monitor.Want("SET k old", "OK")
				monitor.Want("SETRANGE large 200000 x", "200001")
				var reader *servertest.Client
				if test.before != "" {
					reader = sendAndAwait(ts, monitor, test.before)
				}
				disk.stall(t)
				ts.Dial().Send(servertest.Words(test.write)...)
				servertest.Await(t, "the sync of the write", disk.stalled)
				if test.after != "" {
					reader = sendAndAwait(ts, monitor, test.after)
				}
				if hasReceived(reader, test.reply) {
					t.Fatal("the reply was sent before the write was durable")
				}
				disk.release()
				awaitText(reader, test.reply)
			})
		})
	}
}

func TestStalledSyncDoesNotDelayOtherKeys(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := &stalledDisk{FS: faulty.New(1), stalled: make(chan struct{}, 1000)}
		ts, c := startSyncingAlways(t, disk.FS)
		c.Want("SET other old", "OK")
		const collisionMask = 1<<14 - 1 // the keys must not share an entry in the table of offsets
		key, other := "k", ts.Space.Key([]byte("other"))
		for ts.Space.Key([]byte(key)).Hash&collisionMask == other.Hash&collisionMask {
			key += "k"
		}
		disk.stall(t)
		writer := sendAndAwait(ts, c, "INCR "+key)
		servertest.Await(t, "the sync", disk.stalled)
		for range ts.Loops {
			c := ts.Dial()
			c.Want("GET other", "old")
			c.Want("SETNX other new", "0")
			c.Want(`EVAL "return redis.call('get', KEYS[1])" 1 other`, "old")
			c.Want("PING", "PONG")
			c.AwaitField("aof_enabled", "1")
		}
		disk.release()
		awaitText(writer, ":1")
	})
}

// TestHeldRepliesSurviveChanges checks that a held reply still waits, and still arrives, after each event.
func TestHeldRepliesSurviveChanges(t *testing.T) {
	for _, event := range []string{"CONFIG SET appendonly no", "BGREWRITEAOF", "half-close", "idle timeout"} {
		t.Run(event, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				disk := &stalledDisk{FS: faulty.New(1), stalled: make(chan struct{}, 1000)}
				ts, monitor := startSyncingAlways(t, disk.FS)
				disk.stall(t)
				writer := sendAndAwait(ts, monitor, "INCR k")
				switch event {
				case "half-close":
					_ = writer.Conn.(interface{ CloseWrite() error }).CloseWrite()
				case "idle timeout":
					var later []*servertest.Client // one on each loop
					for range ts.Loops {
						later = append(later, ts.Dial())
					}
					monitor.Send("CONFIG", "SET", "timeout", "1")
					for _, c := range later {
						c.Closed()
					}
				default:
					ts.Dial().Send(servertest.Words(event)...)
				}
				if hasReceived(writer, ":1") {
					t.Fatal("the reply was sent before the write was durable")
				}
				disk.release()
				awaitText(writer, ":1")
			})
		})
	}
}

// TestNoClientIsAheadOfTheDisk lets clients observe a counter in several ways while others increment it.
func TestNoClientIsAheadOfTheDisk(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	disk := faulty.New(1)
	ts, c := startSyncingAlways(t, disk)
	c.Want("CONFIG SET notify-keyspace-events K$", "OK")
	var durable atomic.Int64 // the number of increments that have been synced, or are being synced
	disk.SetHook(func(op faulty.Op, name string) error {
		if op == faulty.Sync {
			f, err := disk.OpenFile(name, os.O_RDONLY, 0)
			if err != nil {
				return err
			}
			defer f.Close()
			content, _ := io.ReadAll(f)
			time.Sleep(200 * time.Microsecond) // gives early replies time to arrive
			durable.Store(int64(strings.Count(string(content), "SETRANGE")))
		}
		return nil
	})
	check := func(how string, seen int64) {
		if synced := durable.Load(); seen > synced {
			t.Errorf("%s has revealed write %d, but only %d are durable", how, seen, synced)
		}
	}
	const writes = 300
	subscriber := ts.Dial()
	subscriber.Line("SUBSCRIBE __keyspace@0__:k")
	var wg sync.WaitGroup
	wg.Go(func() {
		for n := range int64(writes) {
			subscriber.Receive()
			check("an event", n+1)
		}
	})
	for _, line := range []string{"STRLEN k", "STRLEN k", `EVAL "return redis.call('strlen', 'k')" 0`} {
		reader := ts.Dial()
		wg.Go(func() {
			for n := int64(0); n < writes; {
				n = reader.Line(line).Int
				check(line, n)
			}
		})
	}
	for i := range writes {
		check("SETRANGE", c.Line(fmt.Sprintf("SETRANGE k %d x", i)).Int)
	}
	wg.Wait()
}
