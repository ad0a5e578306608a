package server_test

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/config"
	"vermilion/internal/protocol/layout"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

func createRule(c *servertest.Client, source, destination string) {
	c.T.Helper()
	c.Want("TS.CREATE "+source+" DUPLICATE_POLICY sum", "OK")
	c.Want("TS.CREATE "+destination+" DUPLICATE_POLICY sum", "OK")
	c.Want("TS.CREATERULE "+source+" "+destination+" AGGREGATION sum 10", "OK")
}

func wantPrefix(c *servertest.Client, line, prefix string) {
	c.T.Helper()
	if got := servertest.Flat(c.Line(line)); !strings.HasPrefix(got, prefix) {
		c.T.Errorf("%s: got %s, want %s...", line, got, prefix)
	}
}

// Clients on several loops write sources and destinations in every way. The AOF must have their commands in an order
// that gives the same data, with either kind of base file.
func TestConcurrentCompactions(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	const pairs, clients, rounds = 8, 4, 150
	for _, preamble := range []bool{true, false} {
		s := servertest.StartConfigured(t, clients, func(cfg *config.Config) {
			cfg.Appendonly, cfg.AofUseRdbPreamble = true, preamble
		})
		admin := s.Dial()
		for i := range pairs {
			createRule(admin, fmt.Sprint("s", i), fmt.Sprint("d", i))
		}
		var wg sync.WaitGroup
		for id := range clients {
			c := s.Dial()
			wg.Go(func() {
				for round := range rounds {
					writeLinkedSeries(c, (round+id)%pairs, round)
				}
			})
		}
		admin.Line("BGREWRITEAOF")
		wg.Wait()
		admin.AwaitField("aof_rewrite_in_progress", "0")
		want := admin.Digest()
		admin.Want("CONFIG SET ts-duplicate-policy first ts-compaction-policy max:1s:0", "OK")
		admin.Want("DEBUG LOADAOF", "OK")
		if got := admin.Digest(); got != want {
			t.Errorf("preamble %v: the digest is %s after loading the AOF, want %s", preamble, got, want)
		}
	}
}

// writeLinkedSeries sends one pipeline of commands on the source and the destination with the number i.
func writeLinkedSeries(c *servertest.Client, i, round int) {
	source, destination, time := fmt.Sprint("s", i), fmt.Sprint("d", i), strconv.Itoa(3*round)
	commands := [][]string{
		{"TS.ADD", source, time, "1"}, {"TS.ADD", destination, strconv.Itoa(3 * round / 10 * 10), "100"},
		{"TS.MADD", source, strconv.Itoa(round), "2"}, {"TS.GET", destination, "LATEST"}, {"TS.ADD", "new" + time, "*", "1"},
	}
	if round%10 == 0 {
		commands = append(commands, []string{"MULTI"}, []string{"TS.DEL", source, time, "+"}, []string{"EXEC"},
			[]string{"EVAL", "return redis.call('TS.ADD', KEYS[1], ARGV[1], 3)", "1", source, time})
	}
	for _, command := range commands {
		c.Send(command...)
	}
	for _, command := range commands {
		if v := c.Receive(); v.IsError() && !strings.Contains(v.Str, "DUPLICATE_POLICY") {
			c.T.Errorf("%s: %s", command, v.Str)
		}
	}
}

func TestCompactionDoesNotCloseGate(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const pairs, samples = 16, 20
		s := servertest.Start(t, 2)
		c := s.Dial()
		for i := range pairs {
			createRule(c, fmt.Sprint("s", i), fmt.Sprint("d", i))
		}
		before := s.Space.GateClosures()
		for i := range pairs * samples {
			c.Line(fmt.Sprintf("TS.ADD s%d %d 1", i%pairs, 10*i))
		}
		if n := s.Space.GateClosures() - before; n > pairs*samples/4 { // background tasks close the gate too
			t.Errorf("the gate was closed %d times", n)
		}
	})
}

func TestCompactionNeedsRightToDestination(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 2)
		admin, c := s.Dial(), s.Dial()
		createRule(admin, "mine", "other")
		createRule(admin, "secret", "mine:sum")
		admin.Want("TS.ADD secret 1 5", "1")
		admin.Want("ACL SETUSER user on nopass +@all ~mine*", "OK")
		c.Want("AUTH user any", "OK")
		for _, line := range []string{
			"TS.ADD mine 1 1", "TS.MADD mine 1 1", "TS.INCRBY mine 1", "TS.DEL mine - +", "RENAME mine mine2",
			"RENAME mine:sum mine2",
		} {
			wantPrefix(c, line, "-NOPERM")
		}
		wantPrefix(c, "TS.GET mine:sum LATEST", "*[]")
		admin.Want("DEL other", "1")
		c.Want("TS.ADD mine 1 1", "1")
		admin.Want("CONFIG SET ts-compaction-policy max:1s:0", "OK")
		admin.Want("ACL SETUSER user ~new", "OK")
		wantPrefix(c, "TS.ADD new 1 1", "-NOPERM")
		admin.Want("EXISTS new", "0")
	})
}

func TestCompactionTouchesDestination(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 2)
		c, watcher, reader := s.Dial(), s.Dial(), s.Dial()
		createRule(c, "s", "d")
		watcher.Want("WATCH d", "OK")
		reader.Send("TS.READ", "d", "$", "BLOCK", "0", "1")
		c.AwaitField("blocked_clients", "1")
		wantPrefix(c, "TS.MADD s 1 5 s 10 1", "*[:1 :10 ]")
		if got := servertest.Flat(reader.Receive()); got != "*[*[:0 +5 ] ]" {
			t.Errorf("the blocked client got %s", got)
		}
		watcher.Want("MULTI", "OK")
		wantPrefix(watcher, "EXEC", "null")
	})
}

// While a slot is migrated key by key, a missing destination may be on the other node.
func TestCompactionInOpenSlot(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.StartNode(t, 1)
		c := s.Dial()
		createRule(c, "{a}s", "{a}d")
		c.Want("TS.ADD {a}s 1 1", "1")
		c.Want("DEL {a}d", "1")
		slot := int(crc.Slot([]byte("a")))
		s.EditSlotMap(func(m *engine.SlotMap) {
			m.Served[slot] = false
			m.Moves = map[int]engine.SlotMove{slot: {To: &layout.Endpoint{IP: "10.0.0.2", Port: 2}}}
		})
		c.Want("TS.ADD {a}s 2 1", "2")
		wantPrefix(c, "TS.ADD {a}s 10 1", "-TRYAGAIN")
		s.EditSlotMap(func(m *engine.SlotMap) { m.Served[slot], m.Moves = true, nil })
		c.Want("TS.ADD {a}s 10 1", "10")
	})
}

func TestBlockingSeriesRead(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 2)
		c, reader := s.Dial(), s.Dial()
		for _, test := range []struct {
			read   string
			writes []string
			want   string
		}{
			{"TS.READ t $ BLOCK 0 2", []string{"TS.ADD t 1 1", "TS.MADD t 2 2 t 3 3"},
				"*[*[:1 +1 ] *[:2 +2 ] *[:3 +3 ] ]"},
			{"TS.READ t $ BLOCK 0 1 MAX_COUNT 1", []string{"TS.ADD t 0 0", "TS.MADD t 4 4 t 5 5"}, "*[*[:4 +4 ] ]"},
			{"TS.READ t + BLOCK 0 9", []string{"DEL t"}, "*[]"},
		} {
			reader.Send(strings.Fields(test.read)...)
			c.AwaitField("blocked_clients", "1")
			for _, line := range test.writes {
				c.Line(line)
			}
			if got := servertest.Flat(reader.Receive()); got != test.want {
				t.Errorf("%s: got %s, want %s", test.read, got, test.want)
			}
		}
		c.Line("TS.ADD t 1 1")
		wantPrefix(reader, "TS.READ t - BLOCK 5 2", "*[*[:1 +1 ] ]")
	})
}

// A long query gives the same reply as a task and under the locks of a transaction. A large series survives being saved
// in steps.
func TestLargeSeries(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2).Dial()
		c.Want("TS.CREATE t CHUNK_SIZE 256", "OK")
		c.Do("EVAL", "for i = 1, 30000 do redis.call('TS.ADD', KEYS[1], i, i / 7) end", "1", "t")
		for _, line := range []string{"TS.RANGE t - +", "TS.NREVRANGE 2 t t 5 + AGGREGATION twa min 3", "TS.READ t 9"} {
			got := c.Line(line)
			c.Want("MULTI", "OK")
			c.Want(line, "QUEUED")
			want := c.Line("EXEC").Elems[0]
			if len(got.Elems) < 9000 || fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%s: got %d rows, which differ from the %d in a transaction", line, len(got.Elems), len(want.Elems))
			}
		}
		want := c.Digest()
		c.Want("BGSAVE", "Background saving started")
		c.Want("TS.DEL t 100 29000", "28901")
		c.AwaitField("rdb_bgsave_in_progress", "0")
		c.Want("DEBUG RELOAD NOSAVE", "OK")
		if got := c.Digest(); got != want {
			t.Errorf("the digest is %s after loading, want %s", got, want)
		}
	})
}

// No command reveals the state of a key at the other end of a rule to a user who may not read it.
func TestLinkedSeriesNeedReadAccess(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 1)
		admin, c := s.Dial(), s.Dial()
		createRule(admin, "secret", "mine:sum")
		createRule(admin, "mine", "secret:sum")
		admin.Want("TS.ALTER mine:sum LABELS a b", "OK")
		admin.Want("TS.ADD secret 1 31337", "1")
		admin.Want("ACL SETUSER user on nopass +@all ~mine* %W~secret*", "OK")
		c.Want("AUTH user any", "OK")
		reveals := func(c *servertest.Client, line string) bool {
			return strings.Contains(servertest.Flat(c.Line(line)), "31337")
		}
		for _, line := range []string{
			"TS.GET mine:sum LATEST", "TS.RANGE mine:sum - + LATEST", "TS.NREVRANGE 1 mine:sum - + LATEST",
			"TS.MGET LATEST FILTER a=b", "TS.MRANGE - + LATEST FILTER a=b",
			"TS.MREVRANGE - + LATEST FILTER a=b GROUPBY a REDUCE max",
		} {
			if !reveals(admin, line) || reveals(c, line) {
				t.Errorf("%s: the user gets %s", line, servertest.Flat(c.Line(line)))
			}
		}
		info := func() string {
			return servertest.Flat(c.Line("TS.INFO mine")) + servertest.Flat(c.Line("TS.INFO mine:sum"))
		}
		before := info()
		admin.Want("DEL secret secret:sum", "2")
		if after := info(); after != before {
			t.Errorf("TS.INFO shows that the linked keys are gone: got %s, want %s", after, before)
		}
	})
}

func TestLabelsAreNotOptions(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, create := range []string{
			"TS.CREATE s LABELS retention 30 encoding utf8 ignore me", "TS.CREATE s LABELS RETENTION 30",
			"TS.ADD s 5 1 LABELS a RETENTION retention 30", "TS.INCRBY s 1 TIMESTAMP 5 LABELS a b chunk_size big",
		} {
			c.Line("DEL s")
			c.Line(create)
			c.Want("TS.ALTER s LABELS retention 30 count 1", "OK")
			c.Want("TS.ADD s 100 1", "100")
			c.Want("TS.ADD s 1 1", "1")
		}
		wantPrefix(c, "TS.ADD s 1 1 LABELS on_duplicate last", "-ERR TSDB: Error at upsert")
		wantPrefix(c, "TS.CREATE odd LABELS a b c DUPLICATE_POLICY none", "-ERR TSDB: Unknown DUPLICATE_POLICY")
		wantPrefix(c, "TS.INCRBY new 1 LABELS timestamp iso", ":")
		wantPrefix(c, "TS.MRANGE - + FILTER count=1 GROUPBY count REDUCE sum", "*[")
		c.Want("TS.ADD s 1 2 LABELS a b ON_DUPLICATE last", "1") // as client libraries send it
	})
}
