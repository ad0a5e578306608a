package backup

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/testutil/oracletest"
	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

func stamp(at time.Time) string { return at.UTC().Format(time.RFC3339Nano) }

// skipping returns the options that leave out the writes of the segments that end at the given seconds.
func (s *script) skipping(first, last int, flags ...string) []string {
	since := s.at(first).Add(-time.Second / 2)
	return append([]string{"--skip-since", stamp(since), "--skip-until", stamp(s.at(last))}, flags...)
}

func TestSkipPeriod(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		before, during, after, flags string
		want                         counters
	}{
		"by pattern": {"MSET a:1 5 a:2 5 b 5", "MSET a:1 0 b 7,DEL a:2 c,SET a:3 1", "INCR a:1,INCR a:2,INCR b",
			"--skip-key a:*", counters{"a:1": 6, "a:2": 6, "b": 8}},
		"by command": {"SET a 5", "MULTI,SET a 0,INCR a,EXEC", "INCR a", "--skip-command set", counters{"a": 7}},
		"by argument": {"SET a 5", "INCRBY a 1000,INCRBY a 1", "INCRBY a 1000", "--skip-argument 1000",
			counters{"a": 1006}},
		"linked keys": {"SET old 5,RENAME old a,SET other 1", "SET a 0", "RENAME a b,COPY b c,RENAME other a", "",
			counters{"a": 1, "b": 5, "c": 5}},
		"another database": {"SELECT 20,SET a 5,SELECT 0", "SELECT 20,SET a 0,MOVE a 0,SELECT 0", "INCR a",
			"--skip-command set", counters{"a": 6}},
		"a later flush":       {"SET a 5", "SET a 0", "FLUSHALL,INCR a", "", counters{"a": 1}},
		"a wrong deadline":    {"SET a 5", "PEXPIREAT a SOON", "DEL a,INCR a", "", counters{"a": 6}},
		"an early clock":      {"SET a 5", "PEXPIREAT a ALMOST", "DEL a,INCR a", "", counters{"a": 6}},
		"a removed deadline":  {"SET a 5 PXAT SOON", "PERSIST a", "INCR a", "", counters{"a": 1}},
		"an expiry meanwhile": {"SET a 5 PXAT 1000,SET b 1", "DEL a,SET b 0", "INCR a", "", counters{"a": 1, "b": 1}},
	} {
		tooltest.Case(t, name, func(t *testing.T) {
			v := newViewer(t, tooltest.Ours(t))
			s := newMistakeScript(t, c.before, c.during, c.after)
			check(t, v.restore(s.repository, s.skipping(20, 20, strings.Fields(c.flags)...)...))
			v.wantCounters(t, c.want)
		})
	}
}

// Each case has good writes that a literal replay would lose, or damage that it would keep.
func TestSkipPeriodKeepsIntent(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, during, after, flags, query, want string }{
		"other fields": {"HSET p price 5 stock 10", "HSET p price 0 stock 9,HSETEX p KEEPTTL FIELDS 2 sold 1 price 1",
			"PING", "--skip-argument price", "HMGET p price stock sold", "5 9 1"},
		"other members": {"PING", "ZADD z GT CH 1 junk 2 good", "PING", "--skip-argument junk", "ZRANGE z 0 -1",
			"good"},
		"other keys": {"PING", "MSETEX 2 a 1 b 2 KEEPTTL", "PING", "--skip-key a", "MGET a b", oracle.Null + " 2"},
		"a junk job": {"RPUSH q a", "RPUSH q junk", "RPUSH q b c,LPOP q 2", "", "LRANGE q 0 -1", "b c"},
		"a lost job": {"RPUSH q a b c d", "RPOP q", "RPOPLPUSH q busy,LMOVE q busy LEFT RIGHT", "", "LRANGE q 0 -1",
			"b d"},
		"a moved job": {"RPUSH q a b c d", "RPOP q", "RPOPLPUSH q busy,LMOVE q busy LEFT RIGHT", "",
			"LRANGE busy 0 -1", "c a"},
		"a wrong priority": {"ZADD z 1 a 2 b 3 c", "ZADD z 0 b", "ZPOPMIN z,ZPOPMAX z 1", "", "ZRANGE z 0 -1",
			"a"},
		"a wrong field deadline": {"HSET h f 5 g 5", "HPEXPIREAT h SOON FIELDS 1 f", "HDEL h f g,HINCRBY h f 1", "",
			"HGETALL h", "f 6"},
		"a removed field deadline": {"HSETEX h PXAT SOON FIELDS 1 f 5", "HPERSIST h FIELDS 1 f", "HINCRBY h f 1", "",
			"HGETALL h", "f 1"},
		"a wrong member deadline": {"SADD s a", "SPEXPIREAT s SOON MEMBERS 1 a", "SREM s a", "", "SMEMBERS s",
			"a"},
	} {
		tooltest.Case(t, name, func(t *testing.T) {
			v := newViewer(t, tooltest.Ours(t))
			s := newMistakeScript(t, c.before+",SET other 1", c.during, c.after)
			check(t, v.restore(s.repository, s.skipping(20, 20, strings.Fields(c.flags)...)...))
			oracle.Want(t, v.c, c.want, strings.Fields(c.query)...)
		})
	}
}

// newMistakeScript logs lists of commands at the seconds 10, 20 and so on. The deadline SOON is at second 25, and
// ALMOST just after second 30.
func newMistakeScript(t *testing.T, lists ...string) *script {
	s := newScript(t, format.Single)
	deadlines := strings.NewReplacer("SOON", s.deadline(25), "ALMOST", fmt.Sprint(s.at(30).UnixMilli()+50))
	for i, commands := range lists {
		s.log(format.Single, 10*i+9)
		s.log(format.Single, 10*i+10, strings.Split(deadlines.Replace(commands), ",")...)
	}
	return s
}

// The log has a gap after the mistake, in which the key lost is deleted and the key written is changed.
func TestSkipPeriodAcrossGap(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		v := newViewer(t, tooltest.Ours(t))
		s := newMistakeScript(t, "MSET quiet 5 written 5 lost 5", "MSET quiet 0 written 0 lost 0", "INCR quiet")
		s.tips[format.Single] = format.TimedOffset{Offset: 10_000}
		s.base(format.Single, 40, "quiet", "written")
		s.log(format.Single, 50, "INCR quiet")
		check(t, v.restore(s.repository, s.skipping(20, 20, "--skip-key", "quiet")...))
		v.wantCounters(t, counters{"quiet": 7, "written": 1})
		for _, key := range []string{"written", "lost"} {
			wantRefusalWith(t, v.restore(s.repository, s.skipping(20, 20, "--skip-key", key)...), "do not lead to its")
		}
	})
}

// A good write from before the mistake reaches the backup during it.
func TestRepairRefusesUnknownTimes(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
		p := r.follow(v.Addr)
		r.awaitBase(1)
		r.record(v.Server, "SET price 1")
		p.stop()
		v.c.Must(t, "SET", "price", "2")
		since := time.Now()
		v.c.Must(t, "SET", "price", "0")
		p.start()
		r.awaitStored(positionOf(t, v.c))
		_, err := r.do("restore", "--skip-since", stamp(since), "--target", v.Addr)
		wantRefusalWith(t, err, "at an unknown time")
		oracle.Want(t, v.c, "0", "GET", "price")
	})
}

// The first undo leaves out too little.
func TestRepairCorrectsEarlierRepair(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
		v.c.Must(t, strings.Fields("HSET p price 5 name a")...)
		r.follow(v.Addr)
		r.awaitBase(1)
		flags := append(r.makeMistake(v.Server, "HSET p price 0", "HDEL p name"), "--target", v.Addr)
		r.must("restore", append(flags, "--skip-command", "hset")...)
		v.c.Must(t, "HINCRBY", "p", "sold", "1")
		r.awaitStored(positionOf(t, v.c))
		_, err := r.do("restore", flags...)
		wantRefusalWith(t, err, "--on-conflict replace")
		r.must("restore", append(flags, "--on-conflict", "keep")...)
		oracle.Want(t, v.c, "5 "+oracle.Null+" 1", "HMGET", "p", "price", "name", "sold")
		r.must("restore", append(flags, "--on-conflict", "replace")...)
		oracle.Want(t, v.c, "5 a 1", "HMGET", "p", "price", "name", "sold")
	})
}

func TestSkipPeriodRefusals(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1, "SET a 1", "TS.CREATE raw", "TS.CREATE sum", "TS.CREATERULE raw sum AGGREGATION sum 10")
		s.log(format.Single, 2, "RPUSH junk 1", "FLUSHDB", "RPUSH junk 1", "SET a 2")
		dependent := position{idOf(format.Single), s.tips[format.Single].Offset}.String()
		s.log(format.Single, 3, "LSET junk 0 2")
		wantRefusalWith(t, v.restore(s.repository, s.skipping(2, 2)...), "FLUSHDB at position")
		wantRefusalWith(t, v.restore(s.repository, s.skipping(2, 2, "--skip-command", "hset")...), "no recorded write")
		wantRefusalWith(t, v.restore(s.repository, s.skipping(1, 1, "--skip-key", "raw")...), "compaction rule")
		wantRefusalWith(t, v.restore(s.repository, s.skipping(2, 2, "--skip-command", "rpush")...), dependent)
		check(t, v.restore(s.repository, s.skipping(2, 2, "--skip-command", "rpush", "--skip", dependent)...))
		v.wantCounters(t, counters{"a": 2})
		for _, flags := range [][]string{{"--delete-created"}, {"--skip-command", "set"}, s.skipping(2, 1)} {
			_, err := s.do("restore", append(flags, "--target", v.Addr)...)
			if !strings.Contains(fmt.Sprint(err), "status 2") {
				t.Errorf("%q: got %v", flags, err)
			}
		}
	})
}

// The mistake sets x to 0 and deletes y in shard a. Their slot then moves, and each key is incremented twice.
func TestSkipPeriodAcrossMigrations(t *testing.T) {
	t.Parallel()
	const last = crc.Slots - 1
	x, y := "{"+crc.SlotTag(99)+"}x", "{"+crc.SlotTag(99)+"}y"
	imported := "REPLCONF capa vermilion:" + string(replication.ImportNote) + ":99"
	for name, move := range map[string]func(*script){
		"atomic": func(s *script) {
			s.log("b", 12, "RESTORE "+x+" 0 0")
			s.log("a", 13, "INCR "+x)
			s.log("b", 14, "INCR "+x, imported)
			s.log("a", 15, "UNLINK "+x)
		},
		"the source's log is late": func(s *script) {
			s.log("b", 12, "RESTORE "+x+" 0 0", "INCR "+x, imported)
			s.log("a", 25, "INCR "+x, "TRIMSLOTS RANGES 1 99 99")
		},
		"after a failed import": func(s *script) {
			s.log("b", 11, "RESTORE "+x+" 0 0", "UNLINK "+x)
			s.sample("b", 2, 100, last)
			s.log("a", 13, "INCR "+x)
			s.log("b", 14, "RESTORE "+x+" 0 1", imported)
			s.log("a", 15, "UNLINK "+x)
		},
		"by key, which shifts a deadline": func(s *script) {
			s.log("a", 12, "PEXPIREAT "+x+" "+s.deadline(100_000), "DEL "+x)
			s.log("b", 13, fmt.Sprint("RESTORE-ASKING ", x, " ", s.at(100_000).UnixMilli()+2, " 0 ABSTTL"), "INCR "+x)
		},
		"by key": func(s *script) {
			s.log("b", 12, "RESTORE-ASKING "+x+" 0 0", "INCR "+x)
			s.log("a", 13, "DEL "+x)
		},
	} {
		tooltest.Case(t, name, func(t *testing.T) {
			v := newViewer(t, tooltest.Ours(t))
			s := newClusterScript(t, 100)
			s.log("a", 5, "MSET "+x+" 5 "+y+" 5")
			s.log("b", 9)
			s.log("a", 9)
			s.log("a", 10, "SET "+x+" 0", "DEL "+y)
			s.sample("a", 1, 0, 99)
			s.sample("b", 2, 100, last)
			move(s)
			s.sample("a", 1, 0, 98)
			s.sample("b", 3, 99, last)
			s.log("b", 30, "INCR "+x, "INCRBY "+y+" 2")
			s.sample("b", 3, 99, last)
			s.log("a", 31)
			check(t, v.restore(s.repository, s.skipping(10, 10)...))
			v.wantCounters(t, counters{x: 7, y: 7})
		})
	}
}

// A running backup merges its segments every minute. Here that happens once the undo has listed them.
func TestSkipPeriodWhileSegmentsMerge(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newClusterScript(t, 100), newViewer(t, tooltest.Ours(t))
		x := "{" + crc.SlotTag(99) + "}x"
		s.log("a", 5, "SET "+x+" 5")
		s.log("a", 9)
		s.log("a", 10, "SET "+x+" 0")
		for i := range 100 { // too many segments for the program to remember their samples
			s.samples["a"] = nil
			s.queueSample("a", 1, 0, 99)
			s.log("a", 20+i, "INCR "+x)
		}
		s.sample("a", 1, 0, 99)
		s.log("b", 119)
		s.sample("b", 2, 100, crc.Slots-1)
		s.beforeServer = func() {
			if _, err := s.do("prune"); err != nil {
				t.Error(err)
			}
		}
		check(t, v.restore(s.repository, s.skipping(10, 10)...))
		v.wantCounters(t, counters{x: 105})
	})
}

// makeMistake runs commands in a server that is backed up, and returns the options that leave them out.
func (r *repository) makeMistake(s *tooltest.Server, commands ...string) []string {
	r.record(s, "SET mark before")
	since, c := time.Now().Add(time.Millisecond), s.Client(r.t)
	tooltest.Eventually(r.t, "the next millisecond", func() bool { return time.Now().After(since) })
	for _, command := range commands {
		c.Must(r.t, strings.Fields(command)...)
	}
	r.awaitStored(positionOf(r.t, c))
	return []string{"--skip-since", stamp(since), "--skip-until", stamp(time.Now())}
}

// Clients write just before the transaction that would replace a key.
func TestRepairKeepsLateWrites(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, []string{"ours", oracletest.Redis88}, func(t *testing.T, bin oracle.Binary) {
		r, v := inDirectory(t), newViewer(t, bin)
		v.c.Must(t, strings.Fields("MSET counter 100 renamed 100 same 100 outsider 7")...)
		v.c.Must(t, "RPUSH", "queue", "old")
		r.follow(v.Addr)
		r.awaitBase(1)
		flags := r.makeMistake(v.Server, "MSET counter 0 renamed 0 same 0 junk 1 adopted 1", "DEL queue")
		client := v.Client(t)
		write := func() {
			pipeline(client, []string{"INCR", "counter"}, []string{"RPUSH", "queue", "new"},
				[]string{"SET", "same", "0"}, []string{"RENAME", "outsider", "renamed"},
				[]string{"SET", "adopted", "2"})
		}
		r.must("restore", append(flags, "--target", interceptingRelay(t, v.Addr, "MULTI", write))...)
		oracle.Want(t, v.c, "101 7 0 1 2", "MGET", "counter", "renamed", "same", "junk", "adopted")
		oracle.Want(t, v.c, "old new", "LRANGE", "queue", "0", "-1")
		r.must("restore", append(flags, "--target", v.Addr, "--delete-created")...)
		oracle.Want(t, v.c, "0", "EXISTS", "junk")
		oracle.Want(t, v.c, "101 2", "MGET", "counter", "adopted")
	})
}

// A slot moves by key after the mistake, and atomically while the repair runs.
func TestRepairWhileSlotMoves(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r := inDirectory(t)
		a, b := startMember(t, tooltest.Ours(t)), startMember(t, tooltest.Ours(t))
		tooltest.FormCluster(t, []string{a.Addr, b.Addr}, nil)
		key := tagOf(1) + "a"
		a.do(t, "SET", key, "100")
		r.follow(a.Addr).awaitLog("following", 2)
		b.do(t, "SET", tagOf(accounts-1), "1")
		r.awaitStored(positionOf(t, b.c))
		a.do(t, "INCR", key)
		r.awaitStored(positionOf(t, a.c))
		since := time.Now()
		a.do(t, "INCRBY", key, "1000")
		a.moveByKey(t, 1, b)
		b.do(t, "INCR", key)
		r.awaitStored(positionOf(t, b.c))

		// The restore starts its temporary servers once it has read the repository, and follows the masters.
		var isWaiting atomic.Bool
		moved, done := make(chan struct{}), make(chan error, 1)
		r.beforeServer = func() {
			isWaiting.Store(true)
			<-moved
		}
		go func() {
			_, err := r.do("restore", "--skip-since", stamp(since), "--skip-command", "incrby", "--target", a.Addr)
			done <- err
		}()
		tooltest.Eventually(t, "the replay", func() bool { return isWaiting.Load() || len(done) > 0 })
		b.moveAtomically(t, 1, a)
		a.do(t, "INCR", key)
		close(moved)
		check(t, <-done)
		if got := a.do(t, "GET", key).String(); got != `$"103"` {
			t.Errorf("got %s, want 103", got)
		}
	})
}

// Without the replication stream, a repair could miss a write, so it changes nothing.
func TestRepairNeedsStream(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
		v.c.Must(t, strings.Fields("ACL SETUSER app on >secret ~* +@all -replread -psync -replconf")...)
		r.follow(v.Addr)
		r.awaitBase(1)
		flags := r.makeMistake(v.Server, "SET junk 1")
		_, err := r.do("restore", append(flags, "--delete-created", "--target", "redis://app:secret@"+v.Addr)...)
		wantRefusalWith(t, err, "+replread")
		oracle.Want(t, v.c, "1", "EXISTS", "junk")
	})
}

func TestOnlyDifferentKeysAreConflicts(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		large, later := strings.Repeat("x", 2<<20), s.deadline(100_000)
		commands := []string{"MSET a 1 b 1 c 1", "HSET h f 1 g 2", "PEXPIREAT h " + later,
			"RPUSH l " + large, "RPUSH m " + large}
		s.log(format.Single, 1, append(commands, "SET lost 1")...)
		for _, command := range commands {
			v.c.Must(t, strings.Fields(command)...)
		}
		if r := s.into(v); r.Conflicts != 0 {
			t.Errorf("got %+v", r)
		}
		oracle.Want(t, v.c, "1", "GET", "lost")
		v.c.Must(t, "INCR", "a")
		v.c.Must(t, "PEXPIREAT", "b", later)
		v.c.Must(t, "RPUSH", "m", "x")
		out := s.must("restore", "--target", v.Addr, "--replace", "--dry-run", "--conflicts", "-")
		got := slices.Sorted(strings.Lines(string(out)))
		if strings.Join(got, "") != "key 0 \"a\"\nkey 0 \"b\"\nkey 0 \"m\"\n" {
			t.Errorf("the conflicts are %q", got)
		}
	})
}

// Expiry streams and the destinations of compaction rules reach the target before any other key.
func TestPrerequisitesComeFirst(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		commands := []string{"XADD __expired__:timer: 1 f 1", "TS.CREATE raw", "TS.CREATE sum",
			"TS.CREATERULE raw sum AGGREGATION sum 10"}
		for i := range 5000 {
			commands = append(commands, fmt.Sprint("SET timer:", i, " 1 PXAT ", s.deadline(100_000)))
		}
		s.log(format.Single, 1, commands...)
		observer, exists := v.Client(t), make(chan string, 1)
		look := func() {
			reply, _ := observer.Do("EXISTS", "__expired__:timer:", "sum")
			exists <- reply.String()
		}
		s.must("restore", "--target", interceptingRelay(t, v.Addr, "ABSTTL", look))
		if got := <-exists; got != ":2" {
			t.Errorf("EXISTS returns %s when the first timer is written", got)
		}
		oracle.Want(t, v.c, "5003", "DBSIZE")
		v.c.Must(t, strings.Fields("TS.MADD raw 1 7 raw 11 1")...)
		oracle.Want(t, v.c, "1", "TS.DEL", "sum", "0", "5")
	})
}

// fillLarge adds 200 MB of values to a log.
func (s *script) fillLarge(second int) {
	var commands []string
	for i := range 10_000 {
		commands = append(commands, fmt.Sprint("SETRANGE large:", i, " 20000 x"))
	}
	s.log(format.Single, second, commands...)
}

func TestRestoreUsesTier(t *testing.T) {
	t.Parallel()
	s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
	s.fillLarge(1)
	// These keys are also too many for the program to keep between the check and the writing.
	s.into(v, "--match", "large:1*", "--max-memory", "130mb", "--tier-dir", t.TempDir())
	oracle.Want(t, v.c, "1111", "DBSIZE")
	oracle.Want(t, v.c, "x", "GETRANGE", "large:1999", "20000", "-1")
	_, err := s.do("restore", "--dry-run", "--max-memory", "130mb", "--tier-dir", os.DevNull)
	wantRefusalWith(t, err, "another --tier-dir")
}

// The affected keys outgrow the memory only after the start of the mistake.
func TestSkipPeriodUsesTier(t *testing.T) {
	t.Parallel()
	s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
	s.log(format.Single, 19)
	s.fillLarge(20)
	s.log(format.Single, 21, "FLUSHALL", "SET other 1")
	check(t, v.restore(s.repository, s.skipping(20, 20, "--max-memory", "130mb", "--tier-dir", t.TempDir())...))
	v.wantCounters(t, counters{"other": 1})
}
