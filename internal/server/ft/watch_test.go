package ft_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// event reads the next watch event, and returns it without the name of the watch.
func event(c *servertest.Client) string {
	c.T.Helper()
	v := c.Receive()
	if len(v.Elems) != 3 {
		c.T.Fatalf("got %s, want a three-element event", v)
	}
	return v.Elems[0].Str + " " + v.Elems[2].Str
}

// eventsUntilEnd reads events until the watch ends.
func eventsUntilEnd(c *servertest.Client) (all []string) {
	c.T.Helper()
	for {
		all = append(all, event(c))
		if strings.HasPrefix(all[len(all)-1], "unwatch") {
			return all
		}
	}
}

// A client receives an event exactly when a document starts or stops matching, whatever the cause.
func TestWatch(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const dropped = "unwatch The index was dropped"
		s := servertest.Start(t, 2)
		c := s.Dial()
		for _, test := range []struct{ before, query, script, want string }{
			{"", "fox", "hset d:1 t fox|hset d:1 t dog|hset d:1 t foxes|del d:1",
				"match d:1,unmatch d:1,match d:1,unmatch d:1"},
			{"hset d:1 t fox", "fox", "hset d:1 n 1|hset d:1 t foxes", ""},
			{"hset d:1 t fox", "fox", "hset d:2 t fox|hset d:1 t cat", "match d:2,unmatch d:1"},
			{"", "@g:{x} @n:[1 5]", "hset d:1 g x n 3|hset d:1 n 7|hincrby d:1 n -3",
				"match d:1,unmatch d:1,match d:1"},
			{"hset d:1 t cat", "-fox", "hset d:1 t fox|hset d:1 t dog", "unmatch d:1,match d:1"},
			{"hset d:1 t fox", "fox", "rename d:1 e:1|rename e:1 d:2", "unmatch d:1,match d:2"},
			{"hset d:1 t fox", "fox", "pexpire d:1 1|debug sleep 0.01|exists d:1", "unmatch d:1"},
			{"hset d:1 t fox", "fox", "hdel d:1 t|hset d:1 t fox|set d:1 x", "unmatch d:1,match d:1,unmatch d:1"},
			{"hset d:1 t fox", "fox", "move d:1 1|select 1|move d:1 0|select 0", "unmatch d:1,match d:1"},
			{"", "fox", "multi|hset d:1 t fox|hset d:1 t cat|exec", "match d:1,unmatch d:1"},
			{"", "fox", "hset e:1 t fox|ft.alter i schema add m numeric|hset d:1 t fox", "match d:1"},
			{"hset d:1 t fox", "fox", "flushall", ""},
			{"hset d:1 t fox", "fox", "swapdb 0 1", "unwatch The data was replaced"},
			{"hset d:1 t fox", "*", "debug reload", dropped},
			{"hset d:1 t fox", "fox", "ft.create i replace prefix 1 d: schema t text",
				"unwatch The index was replaced"},
		} {
			for line := range strings.SplitSeq("flushall|ft.create i prefix 1 d: schema t text g tag n numeric", "|") {
				c.Want(line, "OK")
			}
			if test.before != "" {
				c.Line(test.before)
			}
			watcher := s.Dial()
			if r := watcher.Do("FT.WATCH", "i", test.query); !strings.HasPrefix(r.Str, "i:") {
				t.Fatalf("FT.WATCH: %s", r)
			}
			for line := range strings.SplitSeq(test.script, "|") {
				if r := c.Line(line); r.Type == resp.TypeError {
					t.Fatalf("%s: %s", line, r.Str)
				}
			}
			if !strings.HasPrefix(test.want, "unwatch") {
				c.Line("ft.dropindex i")
				test.want = strings.TrimPrefix(test.want+","+dropped, ",")
			}
			if got := strings.Join(eventsUntilEnd(watcher), ","); got != test.want {
				t.Errorf("%s: %s: got events %s, want %s", test.query, test.script, got, test.want)
			}
			watcher.Conn.Close()
		}
	})
}

// A watch can test whether documents are within a vector range.
func TestWatchVectorRange(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 1)
		c, watcher := s.Dial(), s.Dial()
		vector := func(x, y float32) string {
			b := binary.LittleEndian.AppendUint32(nil, math.Float32bits(x))
			return string(binary.LittleEndian.AppendUint32(b, math.Float32bits(y)))
		}
		c.Want("ft.create i schema v vector hnsw 6 type float32 dim 2 distance_metric l2", "OK")
		watch := func(query string) resp.Value {
			return watcher.Do("FT.WATCH", "i", query, "PARAMS", "2", "v", vector(1, 1), "DIALECT", "2")
		}
		if r := watch("*=>[KNN 3 @v $v]"); !strings.HasPrefix(r.Str, "SEARCH_VECTOR_NOT_ALLOWED KNN can't be watched") {
			t.Errorf("KNN: %s", r)
		}
		if r := watch("@v:[VECTOR_RANGE 0.5 $v]"); r.Str != "i:1" {
			t.Fatalf("VECTOR_RANGE: %s", r)
		}
		for _, at := range [][2]float32{{5, 5}, {1, 1.5}, {1, 1.25}, {1, 3}} {
			c.Do("HSET", "d", "v", vector(at[0], at[1]))
		}
		c.Want("ft.dropindex i", "OK")
		if got := strings.Join(eventsUntilEnd(watcher), ","); got != "match d,unmatch d,unwatch The index was dropped" {
			t.Errorf("got unexpected events %s", got)
		}
	})
}

// A watching client has the same restrictions as a Pub/Sub subscriber, and unsubscribes in the same ways.
func TestWatchSubscriptionLifecycle(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 2)
		c, watcher := s.Dial(), s.Dial()
		c.Want("ft.create i schema t text", "OK")
		for _, test := range []struct{ line, want string }{
			{"ft.watch i", "-ERR wrong number of arguments for 'FT.WATCH' command"},
			{"ft.watch j *", "-SEARCH_INDEX_NOT_FOUND Index not found: j"},
			{"ft.watch i * limit 0 1",
				"-SEARCH_ARG_UNRECOGNIZED Unknown argument `limit`: a watch has PARAMS and DIALECT"},
			{"ft.unwatch", "0"},
			{"ft.watch i *", "i:1"}, {"ft.watch i *", "i:1"}, {"ft.watch i fox", "i:2"},
			{"get x", "-ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are " +
				"allowed in this context"},
			{"ft.unwatch i:9 i:1", "1"}, {"ft.unwatch", "1"}, {"get x", "null"},
			{"ft.watch i *", "i:1"}, {"reset", "RESET"}, {"get x", "null"},
		} {
			if test.want == "i:1" || test.want == "i:2" { // the cron may have removed the previous watch
				if r := watcher.Line(test.line); !strings.HasPrefix(r.Str, "i:") {
					t.Errorf("%s: %s", test.line, r)
				}
				continue
			}
			watcher.Want(test.line, test.want)
		}
		watcher.Do("HELLO", "3")
		watcher.Do("FT.WATCH", "i", "fox")
		watcher.Want("hset d t fox", "1")
		if v := watcher.Receive(); v.Type != resp.TypePush || v.Elems[0].Str != "match" || v.Elems[2].Str != "d" {
			t.Errorf("RESP3: %s", v)
		}
		c.Want("client kill type pubsub", "1")
		if !watcher.Closed() {
			t.Error("the watcher's connection is still open, want it closed")
		}
	})
}

// A client receives no events for keys that it may not read.
func TestWatchACL(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 2)
		c, watcher := s.Dial(), s.Dial()
		c.Want("ft.create i prefix 1 d: schema t text", "OK")
		c.Want("acl setuser u on nopass %R~d:* +@all", "OK")
		c.Want("acl setuser other on nopass ~e:* +@all", "OK")
		watcher.Want("auth other x", "OK")
		watcher.Want("ft.watch i *", "-NOPERM User does not have the required permissions to query the index")
		watcher.Want("auth u x", "OK")
		watcher.Want("ft.watch i *", "i:1")
		c.Want("acl setuser u %R~e:*", "OK") // the user may still read d:*
		c.Want("hset d:1 t fox", "1")
		if got := event(watcher); got != "match d:1" {
			t.Errorf("got unexpected events %s", got)
		}
		c.Want("acl setuser u resetkeys %R~e:*", "OK")
		if !watcher.Closed() {
			t.Error("the watcher's connection is still open, want it closed")
		}
	})
}

// The output buffer limit of subscribers applies to a watching client that does not read.
func TestSlowWatcherIsDropped(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 2)
		c, watcher := s.Dial(), s.Dial()
		c.Do("CONFIG", "SET", "client-output-buffer-limit", "pubsub 300kb 0 0")
		c.Want("ft.create i schema t text", "OK")
		watcher.Want("ft.watch i *", "i:1")
		name := strings.Repeat("x", 10000)
		for i := 0; c.Do("CLIENT", "LIST", "TYPE", "pubsub").Str != ""; i++ {
			c.Do("HSET", name+fmt.Sprint(i), "t", "fox")
		}
	})
}

// Clients that start to watch during concurrent writes receive alternating match and unmatch events for each document.
// The last event for each document reflects its final state.
func TestWatchWithConcurrentWriters(t *testing.T) {
	testclock.Real(t)               // its clients must run in parallel
	const keys, changes = 1500, 600 // enough keys for the initial search to run in the background
	s := servertest.Start(t, 3)
	c := s.Dial()
	c.Want("ft.create i prefix 1 d: schema n numeric", "OK")
	fillKeys(c, keys)
	var writers, watchers sync.WaitGroup
	for i := range uint64(3) {
		writer := s.Dial()
		writers.Go(func() {
			rng := rand.New(rand.NewPCG(i, 1))
			for range changes {
				writer.Line(fmt.Sprintf("hset d:%d n %d", rng.IntN(100), rng.IntN(2)*5000))
			}
		})
	}
	last := make([]map[string]string, 4)
	for i := range last {
		watcher := s.Dial()
		watchers.Go(func() {
			query := fmt.Sprintf("@n:[%d 9000]", 4000+i%2) // some clients share a watch
			if r := watcher.Do("FT.WATCH", "i", query); r.Type == resp.TypeError {
				t.Error(r.Str)
				return
			}
			last[i] = map[string]string{}
			for {
				word, key, _ := strings.Cut(event(watcher), " ")
				if word == "unwatch" {
					return
				}
				if last[i][key] == word {
					t.Errorf("%s %s twice", word, key)
				}
				last[i][key] = word
			}
		})
	}
	writers.Wait()
	matching := found(c, "i", "@n:[4000 9000]") + " "
	// Wait until every watch has started, so that each receives the event for the dropped index.
	c.Await("all watch", func() bool {
		return strings.Count(c.Do("CLIENT", "LIST", "TYPE", "pubsub").Str, "\n") == len(last)
	})
	c.Want("ft.dropindex i", "OK")
	watchers.Wait()
	for i := range last {
		for key, word := range last[i] {
			if strings.Contains(matching, key+" ") != (word == "match") {
				t.Errorf("watcher %d: last event %s %s disagrees with the search result", i, word, key)
			}
		}
	}
}
