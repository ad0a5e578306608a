package integration_test

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// dialMany opens n connections, which the server assigns to its event loops round-robin.
func dialMany(ts *servertest.Server, n int) (list []*servertest.Client) {
	for range n {
		list = append(list, ts.Dial())
	}
	return list
}

// words are the elements of a message.
func words(c *servertest.Client) (list []string) {
	c.T.Helper()
	v := c.Receive()
	for _, e := range v.Elems {
		if e.Type == resp.TypeInt {
			list = append(list, strconv.FormatInt(e.Int, 10))
		} else {
			list = append(list, e.Str)
		}
	}
	return list
}

func wantWords(c *servertest.Client, want ...string) {
	c.T.Helper()
	if got := words(c); !slices.Equal(got, want) {
		c.T.Errorf("got %q, want %q", got, want)
	}
}

func TestMessagesReachEveryLoop(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 3)
		subs := dialMany(ts, 9)
		for i, c := range subs {
			if i%2 == 1 {
				c.Do("HELLO", "3")
			}
			c.Send("SUBSCRIBE", "news", "other")
			wantWords(c, "subscribe", "news", "1")
			wantWords(c, "subscribe", "other", "2")
			c.Send("PSUBSCRIBE", "n*s")
			wantWords(c, "psubscribe", "n*s", "3")
			c.Send("SSUBSCRIBE", "news")
			wantWords(c, "ssubscribe", "news", "1")
		}
		p := ts.Dial()
		p.Want("pubsub numsub news nobody", "*[$news :9 $nobody :0 ]")
		p.Want("pubsub shardnumsub news", "*[$news :9 ]")
		p.Want("pubsub numpat", "1")
		const n = 200
		var batch []byte
		for i := range n {
			batch = resp.AppendCommand(batch, "PUBLISH", "news", strconv.Itoa(i))
			batch = resp.AppendCommand(batch, "SPUBLISH", "news", strconv.Itoa(i))
		}
		if _, err := p.Conn.Write(batch); err != nil {
			t.Fatal(err)
		}
		for range n {
			if a, b := p.Receive().Int, p.Receive().Int; a != 18 || b != 9 {
				t.Fatalf("%d and %d receivers, want 18 and 9", a, b)
			}
		}
		for _, c := range subs {
			for i := range n {
				wantWords(c, "message", "news", strconv.Itoa(i))
				wantWords(c, "pmessage", "n*s", "news", strconv.Itoa(i))
				wantWords(c, "smessage", "news", strconv.Itoa(i))
			}
		}
	})
}

// Several publishers on several loops, while other sessions come and go: each subscriber gets every message, those of
// one publisher in their order.
func TestPublishersKeepTheirOrder(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 4)
	const publishers, messages = 4, 60
	subs := dialMany(ts, 6)
	for i, c := range subs {
		if i%2 == 0 {
			c.Do("SUBSCRIBE", "c")
		} else {
			c.Do("PSUBSCRIBE", "?")
		}
	}
	var all sync.WaitGroup
	for i := range publishers {
		p := ts.Dial()
		all.Go(func() {
			for n := range messages {
				if got := p.Do("PUBLISH", "c", fmt.Sprintf("%d %d", i, n)).Int; got < int64(len(subs)) {
					t.Errorf("got %d receivers, want at least one per subscriber", got)
				}
			}
		})
	}
	for range 2 {
		visitor := ts.Dial()
		all.Go(func() {
			visitor.Do("HELLO", "3")
			for range messages {
				visitor.Send("SUBSCRIBE", "c")
				visitor.Send("PSUBSCRIBE", "c*")
				visitor.Send("RESET")
				for visitor.Receive().Str != "RESET" {
				}
				visitor.Do("HELLO", "3")
			}
		})
	}
	for _, c := range subs {
		all.Go(func() {
			var next [publishers]int
			for range publishers * messages {
				list := words(c)
				var from, n int
				if _, err := fmt.Sscan(list[len(list)-1], &from, &n); err != nil || n != next[from] {
					t.Errorf("got %q, want number %v", list, next)
					return
				}
				next[from]++
			}
		})
	}
	all.Wait()
}

// Messages of several publishers reach a subscriber in the order in which they were published, even from different
// loops.
func TestMessagesKeepCausalOrder(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 2)
	clients := dialMany(ts, 3)
	a, b, sub := clients[0], clients[1], clients[2]
	sub.Do("SUBSCRIBE", "c")
	for i := range 60 {
		a.Do("PUBLISH", "c", fmt.Sprint("a", i))
		b.Do("PUBLISH", "c", fmt.Sprint("b", i))
		wantWords(sub, "message", "c", fmt.Sprint("a", i))
		wantWords(sub, "message", "c", fmt.Sprint("b", i))
	}
}

func TestEventsOfAKeyKeepTheirOrder(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 2)
	clients := dialMany(ts, 4)
	clients[2].Want("config set notify-keyspace-events K$g", "OK")
	for _, c := range clients[2:] {
		c.Do("SUBSCRIBE", "__keyspace@0__:k")
	}
	var all sync.WaitGroup
	const turns = 200
	for i, command := range []string{"set k v nx", "del k"} {
		all.Go(func() {
			for range turns {
				clients[i].Line(command)
			}
		})
	}
	all.Wait()
	clients[0].Want("publish __keyspace@0__:k end", "2")
	for _, c := range clients[2:] {
		for i := 0; ; i++ {
			got := words(c)[2]
			if got == "end" {
				break
			}
			if want := []string{"set", "del"}[i%2]; got != want {
				t.Fatalf("event %d is %s, want %s", i, got, want)
			}
		}
	}
}

func TestPushesToOneself(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		c.Want("config set notify-keyspace-events KEAmn", "OK")
		c.Do("HELLO", "3")
		c.Do("PSUBSCRIBE", "*")
		c.Send("PUBLISH", "x", "1")
		if n := c.Receive().Int; n != 1 {
			t.Errorf("got %d receivers, want 1", n)
		}
		wantWords(c, "pmessage", "*", "x", "1")
		// Messages published while the array reply is written must not end up inside it.
		c.Send("MGET", "a", "b")
		if v := c.Receive(); len(v.Elems) != 2 {
			t.Errorf("MGET replied %v", v)
		}
		for _, key := range []string{"a", "b"} {
			wantWords(c, "pmessage", "*", "__keyspace@0__:"+key, "keymiss")
			wantWords(c, "pmessage", "*", "__keyevent@0__:keymiss", key)
		}
		c.Send("SET", "a", "1")
		if v := c.Receive(); v.Str != "OK" {
			t.Errorf("SET replied %v", v)
		}
		for _, event := range []string{"new", "set"} {
			wantWords(c, "pmessage", "*", "__keyspace@0__:a", event)
			wantWords(c, "pmessage", "*", "__keyevent@0__:"+event, "a")
		}
	})
}

func TestClientReplyDropsNoMessages(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c, p := ts.Dial(), ts.Dial()
		c.Send("CLIENT", "REPLY", "OFF")
		c.Send("SUBSCRIBE", "a")
		wantWords(c, "subscribe", "a", "1")
		p.Want("publish a 1", "1")
		wantWords(c, "message", "a", "1")
		c.Send("PING")
		c.Send("UNSUBSCRIBE")
		wantWords(c, "unsubscribe", "a", "0")
	})
}

func TestSubscriptionsEnd(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		clients := dialMany(ts, 4)
		p := clients[0]
		for _, c := range clients[1:] {
			c.Do("SUBSCRIBE", "a")
			c.Do("PSUBSCRIBE", "b")
			c.Do("SSUBSCRIBE", "c")
		}
		f := servertest.ClientFields(p.Do("CLIENT", "LIST", "TYPE", "pubsub").Str)
		if f["flags"] != "P" || f["sub"] != "1" || f["psub"] != "1" || f["ssub"] != "1" {
			t.Errorf("CLIENT LIST shows %v", f)
		}
		p.Want("pubsub channels", "*[$a ]")
		p.Want("pubsub shardchannels ?", "*[$c ]")
		clients[1].Conn.Close()
		for p.Do("PUBSUB", "NUMSUB", "a").Elems[1].Int == 3 {
			// The server has not noticed yet.
		}
		clients[2].Want("reset", "RESET")
		clients[2].Want("get x", "null")
		p.Want("client kill type pubsub", "1")
		p.Want("pubsub channels", "*[]")
		p.Want("pubsub numpat", "0")
		p.Want("publish b 1", "0")
		p.Want("spublish c 1", "0")
	})
}

func TestSlowSubscriberIsDropped(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, loops := range []int{1, 2} {
			ts := servertest.Start(t, loops)
			clients := dialMany(ts, 2)
			p, c := clients[0], clients[1]
			p.Do("CONFIG", "SET", "client-output-buffer-limit", "pubsub 300kb 0 0")
			c.Do("SUBSCRIBE", "a")
			text := strings.Repeat("x", 10000)
			for p.Do("PUBLISH", "a", text).Int != 0 {
			}
			if text, err := os.ReadFile(ts.LogFile); err != nil || strings.Count(string(text), "overcoming of output buffer limits") != 1 {
				t.Errorf("%d loops: the log says %s", loops, text)
			}
		}
	})
}

// A pipeline that publishes a large amount of data runs in chunks, to bound memory use.
func TestLargeFanOut(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 2)
	const messages, size = 300, 16 << 10
	var all sync.WaitGroup
	for _, c := range dialMany(ts, 8) {
		c.Do("SUBSCRIBE", "a")
		all.Go(func() {
			for i := range messages {
				if list := words(c); len(list[2]) != size || !strings.HasPrefix(list[2], fmt.Sprint(i, ".")) {
					t.Errorf("message %d is wrong: %.20s", i, list[2])
					return
				}
			}
		})
	}
	p := ts.Dial()
	all.Go(func() {
		for range messages {
			if n := p.Receive().Int; n != 8 {
				t.Errorf("got %d receivers, want 8", n)
			}
		}
	})
	fill := strings.Repeat("x", size)
	for i := range messages {
		p.Send("PUBLISH", "a", (fmt.Sprint(i, ".") + fill)[:size])
	}
	all.Wait()
}

func BenchmarkPublish(b *testing.B) {
	for _, subscribers := range []int{0, 1, 100} {
		b.Run(strconv.Itoa(subscribers), func(b *testing.B) {
			ts := servertest.Start(b, 1)
			var readers sync.WaitGroup
			for _, c := range dialMany(ts, subscribers) {
				c.Do("SUBSCRIBE", "channel")
				readers.Go(func() {
					buf := make([]byte, 64<<10)
					for {
						if _, err := c.Conn.Read(buf); err != nil {
							return
						}
					}
				})
			}
			p := ts.Dial()
			for b.Loop() {
				p.Do("PUBLISH", "channel", "a message of ordinary length")
			}
			ts.Stop()
			readers.Wait()
		})
	}
}

func TestOnlyAdministratorsSpeakForSentinels(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Do("ACL", "SETUSER", "app", "on", "nopass", "allchannels", "+@all", "-@admin")
		c.Do("ACL", "SETUSER", "sentinel", "on", "nopass", "allchannels", "+publish", "+slaveof")
		c.Do("ACL", "SETUSER", "newer", "on", "nopass", "allchannels", "+publish", "+replicaof")
		c.Do("AUTH", "app", "any")
		for _, line := range []string{
			"PUBLISH __sentinel__:hello forged",
			"EVAL return(redis.call('PUBLISH','__sentinel__:hello','forged')) 0",
		} {
			if v := c.Line(line); !strings.Contains(v.Str, "NOPERM") {
				t.Errorf("%s: got %v", line, v)
			}
		}
		for user, channel := range map[string]string{
			"app": "news", "sentinel": "__sentinel__:hello", "newer": "__sentinel__:hello",
		} {
			c.Do("AUTH", user, "any")
			if v := c.Do("PUBLISH", channel, "genuine"); v.Type != resp.TypeInt {
				t.Errorf("%s on %s: got %v", user, channel, v)
			}
		}
	})
}
