package integration_test

import (
	"slices"
	"strings"
	"testing"

	"vermilion/internal/keyspace"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// listener records the events that affect whole databases.
type listener struct{ events []string }

func (l *listener) Changed(*keyspace.Worker, *keyspace.DB, keyspace.Key, bool) {}
func (l *listener) Flushed(*keyspace.Worker, []*keyspace.DB)                   { l.events = append(l.events, "emptied") }
func (l *listener) Swapped(*keyspace.Worker, *keyspace.DB, *keyspace.DB) {
	l.events = append(l.events, "swapped")
}

func (l *listener) Loaded(w *keyspace.Worker) {
	n := w.Space().DB(0).Len()
	l.events = append(l.events, strings.Repeat("key ", n)+"loaded")
}

// TestListenersNotifiedAfterLoading checks that the loaded keys are present when keyspace listeners are notified.
func TestListenersNotifiedAfterLoading(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		_, data := onFaulty(t)
		ts := servertest.Start(t, 2, data)
		l, w := &listener{}, ts.Space.NewWorker()
		w.Exclusively(func() { ts.Space.Listen(l, true) })
		c := ts.Dial()
		c.Want("set a 1", "OK")
		c.Want("set b 2", "OK")
		c.Want("debug reload", "OK")
		w.Exclusively(func() {
			if want := []string{"emptied", "key key loaded"}; !slices.Equal(l.events, want) {
				t.Errorf("got %q, want %q", l.events, want)
			}
		})
	})
}

// The memory of a long argument may be released while the AOF is replayed, but only after its last use.
func TestReplayOfLongArguments(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.StartWithAOF(t, faulty.New(1)).Dial()
		long := strings.Repeat("0123456789", 500_000)
		c.Want("config set rdbcompression no", "OK")
		c.Do("set", "string", long)
		c.Do("hset", "hash", long, long)
		c.Do("zadd", "zset", "1", long+"b", "1", long+"a", "1", long+"c")
		c.Do("json.set", "json", "$", `{"`+long+`":"`+long+`"}`)
		for _, key := range []string{"string", "hash", "zset", "json"} {
			c.Do("restore", "restored "+key, "0", c.Do("dump", key).Str)
		}
		c.Want("dbsize", "8")
		want := c.Digest()
		c.Want("debug loadaof", "OK")
		if got := c.Digest(); got != want {
			t.Errorf("the digest is %s after the replay, want %s", got, want)
		}
		if rank := c.Do("zrank", "zset", long+"c").Int; rank != 2 {
			t.Errorf("the rank of the last member is %d, want 2", rank)
		}
	})
}
