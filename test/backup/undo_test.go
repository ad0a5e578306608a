package backup

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"vermilion/internal/testutil/testclock"
	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// The tour's command brings back the lost keys while a client increments some of them, and loses no increment.
func TestUndoWhileClientWrites(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		const keys, written, old = 20_000, 5_000, 1_000_000
		tour, err := os.ReadFile("../../docs/getting-started/tour.md")
		check(t, err)
		tour = bytes.ReplaceAll(tour, []byte("\\\n"), nil)
		command := regexp.MustCompile(`redis-backup restore backups (.*)`).FindSubmatch(tour)[1]
		r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
		r.follow(v.Addr)
		r.awaitBase(1)
		v.c.Must(t, "EVAL", fmt.Sprintf("for i = 0, %d do redis.call('SET', i, %d) end", keys-1, old), "0")
		v.c.Must(t, "FLUSHALL")
		want := counters{"0": 1}
		r.record(v.Server, "INCR 0")
		var entry struct{ Position string }
		decode(t, r.must("log", "--command", "flushall", "--json"), &entry)
		command = regexp.MustCompile(`[0-9a-f]{40}:\d+`).ReplaceAll(command, []byte(entry.Position))
		command = regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAll(command, []byte(v.Addr))

		done := make(chan error, 1)
		go func() {
			_, err := r.do("restore", strings.Fields(string(command))...)
			done <- err
		}()
		for i := 0; len(done) == 0; i++ {
			key := fmt.Sprint(i % written)
			n, _ := v.c.Must(t, "INCR", key).Int()
			if previous, ok := want[key]; n != previous+1 && (ok || n != old+1) {
				t.Errorf("the counter %s goes from %d to %d", key, previous, n)
			}
			want[key] = n
		}
		check(t, <-done)
		all := []string{"MGET"}
		for i := range keys {
			all = append(all, fmt.Sprint(i))
		}
		for i, value := range v.c.Must(t, all...).Elems {
			if got, _ := value.Int(); got != cmp.Or(want[fmt.Sprint(i)], old) {
				t.Fatalf("the counter %d is %s; its last increment gave %d", i, value, want[fmt.Sprint(i)])
			}
		}
	})
}

func TestConflictsAndDryRun(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		commands := []string{"SET lost 1", "FT.CREATE index SCHEMA old TAG"}
		for i := range 30 {
			commands = append(commands, fmt.Sprint("SET ", i, " 1"))
			v.c.Must(t, "SET", fmt.Sprint(i), "2")
		}
		v.c.Must(t, "FT.CREATE", "index", "SCHEMA", "new", "TAG")
		s.log(format.Single, 1, commands...)
		for _, policy := range []string{"fail", "keep", "replace"} {
			out, err := s.do("restore", "--target", v.Addr, "--on-conflict", policy, "--dry-run", "--conflicts", "-")
			if bytes.Count(out, []byte("\n")) != 31 || (err != nil) != (policy == "fail") {
				t.Errorf("%s: got %v and the conflicts\n%s", policy, err, out)
			}
		}
		oracle.Want(t, v.c, "30", "DBSIZE")
		if r := s.into(v, "--on-conflict", "keep"); r.Keys != 31 || r.Conflicts != 30 {
			t.Errorf("got %+v", r)
		}
		oracle.Want(t, v.c, "1 2", "MGET", "lost", "7")
		v.c.Must(t, "FT.SEARCH", "index", "@new:{x}")
	})
}

// A restore fails in the middle of a large value. The next one must not keep the first half.
func TestInterruptedRestore(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		half := "RPUSH list" + strings.Repeat(" "+strings.Repeat("x", 1000), 3000)
		s.log(format.Single, 1, half, "RPUSH list middle-middle", half)
		admin := v.Client(t)
		forbid := func() { pipeline(admin, strings.Fields("ACL SETUSER default -@write")) }
		_, err := s.do("restore", "--target", interceptingRelay(t, v.Addr, "middle", forbid))
		wantRefusalWith(t, err, "only a part")
		oracle.Want(t, v.c, "0", "EXISTS", "list")
		v.c.Must(t, "ACL", "SETUSER", "default", "+@all", "-get")
		s.must("restore", "--on-conflict", "keep", "--target", v.Addr)
		oracle.Want(t, v.c, "6001", "LLEN", "list")
		oracle.Want(t, v.c, "1", "DBSIZE")
	})
}

// A second restore begins while the first one is in the middle of a large value, and ends after it.
func TestSimultaneousRestores(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		third := "RPUSH list" + strings.Repeat(" "+strings.Repeat("x", 1000), 2000)
		s.log(format.Single, 1, third, "RPUSH list early-early", third, "RPUSH list later-later", third)
		startUntil := func(text string) (finish func() error) {
			reached, resume, result := make(chan bool), make(chan bool), make(chan error, 1)
			target := interceptingRelay(t, v.Addr, text, func() {
				close(reached)
				<-resume
			})
			go func() {
				_, err := s.do("restore", "--replace", "--target", target)
				result <- err
			}()
			select {
			case <-reached:
			case err := <-result:
				t.Fatalf("the restore has ended early: %v", err)
			}
			return func() error {
				close(resume)
				return <-result
			}
		}
		finishFirst := startUntil("later")
		finishSecond := startUntil("early")
		wantRefusalWith(t, finishFirst(), "another restore")
		oracle.Want(t, v.c, "0", "EXISTS", "list")
		check(t, finishSecond())
		oracle.Want(t, v.c, "6002", "LLEN", "list")
		oracle.Want(t, v.c, "1", "DBSIZE")
	})
}

// A key or a field that was created again after a skipped deletion does not expire with the old one.
func TestSkipKeepsRecreatedKeys(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		next := func() string { return position{idOf(format.Single), s.tips[format.Single].Offset}.String() }
		s.log(format.Single, 1, "SET again 10 PXAT 1000", "SET gone 1 PXAT 1000", "SET sum 10", "HSET h n 10 old 1",
			"HPEXPIREAT h 1000 FIELDS 1 n", "SELECT 1", "SET extended 1 PXAT 1000", "SET deleted 10 PXAT 1000",
			"SELECT 0")
		mistakes := next()
		s.log(format.Single, 2, "FLUSHDB", "INCR again", "INCR sum", "HINCRBY h n 1")
		mistakes += "," + next()
		s.log(format.Single, 3, "MULTI", "SELECT 1", "DEL deleted", "INCR extended", "EXEC", "INCR deleted",
			"PERSIST extended", "MOVE deleted 0", "MOVE extended 0")
		s.into(v, "--skip", mistakes)
		oracle.Want(t, v.c, "1", "HINCRBY", "h", "n", "0")
		oracle.Want(t, v.c, "2", "HDEL", "h", "n", "old")
		v.wantCounters(t, counters{"again": 1, "sum": 11, "deleted": 1, "extended": 1})
	})
}

func TestSkippedCommands(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		var positions []string
		for i, commands := range []string{"INCR a", "FLUSHALL", "MULTI,DEL a,INCR b,EXEC", "INCR a,MODULE.WRITE k"} {
			positions = append(positions, position{idOf(format.Single), s.tips[format.Single].Offset}.String())
			s.log(format.Single, i+1, strings.Split(commands, ",")...)
		}
		end := format.Position{ID: idOf(format.Single), Offset: s.tips[format.Single].Offset}
		_, err := s.writer.PutBase(t.Context(), format.Base{Shard: format.Single, Position: end, Time: s.at(5)},
			bytes.NewReader(s.must("restore", "--skip-command", "module.write", "--output", "-")))
		check(t, err)
		check(t, v.restore(s.repository, "--skip-command", "module.write", "--skip", positions[1]+","+positions[2]))
		v.wantCounters(t, counters{"a": 2})
		wantRefusalWith(t, v.restore(s.repository, "--before", positions[3], "--skip", end.ID+":1"), "no write starts")
		wantRefusalWith(t, v.restore(s.repository, "--before", positions[1], "--skip", positions[1]),
			"does not precede")
	})
}

func TestPatternsAndEmptyResults(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1, "MSET cart:1 1 order:1 1 other 1")
		s.log(format.Single, 2, "FLUSHDB")
		_, err := s.do("restore", "--target", v.Addr)
		wantRefusalWith(t, err, "no selected keys")
		s.into(v, append(timeFlag(s.at(1)), "--match", "cart:*", "--match", "order:*")...)
		v.wantCounters(t, counters{"cart:1": 1, "order:1": 1})
	})
}

// A full cache database is no reason to refuse or to fail a restore, for which it makes room.
func TestRestoreBesideACacheDatabase(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		var commands []string
		for i := range 300 {
			commands = append(commands, fmt.Sprint("SETRANGE old:", i, " 10000 x"))
		}
		s.log(format.Single, 1, commands...)
		v.c.Must(t, "SELECT", "1")
		v.c.Must(t, "DEBUG", "POPULATE", "2000", "cached", "10000")
		v.c.Must(t, strings.Fields("CONFIG SET maxmemory 20mb cache-databases 1")...)
		s.must("restore", "--target", v.Addr)
		v.c.Must(t, "SELECT", "0")
		oracle.Want(t, v.c, "300", "DBSIZE")
	})
}

// A restore leaves the policy of a cache alone, and needs no key of its own there.
func TestRestoreEvictsNothing(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		var commands []string
		for i := range 3000 {
			commands = append(commands, fmt.Sprint("SETRANGE old:", i, " 10000 x"))
		}
		s.log(format.Single, 1, commands...)
		v.c.Must(t, "DEBUG", "POPULATE", "1000")
		v.c.Must(t, strings.Fields("CONFIG SET maxmemory 20mb maxmemory-policy allkeys-lru")...)
		_, err := s.do("restore", "--target", v.Addr)
		wantRefusalWith(t, err, "nothing was written")
		wantRefusalWith(t, err, "CONFIG SET maxmemory-policy noeviction")
		wantRefusalWith(t, err, "--allow-eviction")
		wantInfo(t, v.Server, "maxmemory_policy", "allkeys-lru")
		oracle.Want(t, v.c, "1000", "DBSIZE")

		v.c.Must(t, "CONFIG", "SET", "maxmemory-policy", "noeviction")
		_, err = s.do("restore", "--target", v.Addr)
		wantRefusalWith(t, err, "out of memory")

		v.c.Must(t, strings.Fields("CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru")...)
		s.must("restore", "--allow-eviction", "--on-conflict", "keep", "--target", v.Addr)
		wantInfo(t, v.Server, "evicted_keys", "0")
		oracle.Want(t, v.c, "4000", "DBSIZE")

		v.c.Must(t, "FLUSHALL")
		v.c.Must(t, strings.Fields("ACL SETUSER limited on >secret ~[^r]* +@all -config")...)
		s.must("restore", "--target", "redis://limited:secret@"+v.Addr)
		oracle.Want(t, v.c, "3000", "DBSIZE")
	})
}

func TestRestoreWarnsOfImportMode(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1, "SET k 1")
		v.c.Must(t, "CONFIG", "SET", "import-mode", "yes")
		args := []string{"restore", s.readFrom, "--server", tooltest.Ours(t).Path, "--target", v.Addr}
		out, err := run(t, tooltest.Command{Program: "redis-backup", Args: args})
		if err != nil || !strings.Contains(string(out), "CONFIG SET import-mode no") {
			t.Errorf("got %s", out)
		}
	})
}

func TestMachineLacksMemory(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	s := newScript(t, format.Single)
	s.log(format.Single, 1, "SETRANGE k 200000000 x")
	_, err := s.do("restore", "--dry-run", "--max-memory", "1mb")
	wantRefusalWith(t, err, "lacks the memory")
}

// Large values reach a user who is limited to their prefix, and a stream keeps the pending entry of a trimmed message.
// A value that is flushed on the way does not appear.
func TestLargeValues(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v, text := newScript(t, format.Single), newViewer(t, tooltest.Ours(t)), strings.Repeat("x", 1<<20)
		s.log(format.Single, 1, "RPUSH app:list "+text+" "+text+" middle "+text, "XADD app:s 1 f 1",
			"XGROUP CREATE app:s g 0", "XCLAIM app:s g c 0 1 FORCE", "XADD app:s MAXLEN 1 2 f "+text+text)
		v.c.Must(t, strings.Fields("ACL SETUSER app on >secret ~app:* +@all -@admin -memory")...)
		for range 2 {
			s.must("restore", "--replace", "--target", "redis://app:secret@"+v.Addr)
		}
		oracle.Want(t, v.c, "1", "XACK", "app:s", "g", "1")
		oracle.Want(t, v.c, "4", "LLEN", "app:list")

		admin := v.Client(t)
		flush := func() { pipeline(admin, []string{"FLUSHALL"}) }
		const deleteStaged = `redis.call('DEL', unpack(redis.call('KEYS', 'app:list:redis-migrate:staged*')))`
		evict := func() { pipeline(admin, []string{"EVAL", deleteStaged, "0"}) }
		_, err := s.do("restore", "--replace", "--target", interceptingRelay(t, v.Addr, "}\r\n$8\r\napp:list\r", evict))
		wantRefusalWith(t, err, "evicted on the way")
		_, err = s.do("restore", "--replace", "--target", interceptingRelay(t, v.Addr, "RENAME", flush))
		wantRefusalWith(t, err, "was not copied")
		oracle.Want(t, v.c, "0", "EXISTS", "app:list")
	})
}

// Redis 7.0 cannot RESTORE a small set of a newer version, so it gets ordinary commands.
func TestKeepInOlderServer(t *testing.T) {
	t.Parallel()
	r, s, v := inDirectory(t), serve(t, tooltest.Ours(t)), newViewer(t, oracle.Real(t))
	s.Client(t).Must(t, "SADD", "contested", "old")
	s.Client(t).Must(t, "SADD", "other{", "old")
	r.follow(s.Addr)
	r.awaitBase(1)
	writer := v.Client(t)
	create := func() { pipeline(writer, []string{"SADD", "contested", "new"}) }
	r.must("restore", "--on-conflict", "keep", "--target", interceptingRelay(t, v.Addr, "old", create))
	oracle.Want(t, v.c, "new", "SMEMBERS", "contested")
	oracle.Want(t, v.c, "old", "SMEMBERS", "other{")
	oracle.Want(t, v.c, "2", "DBSIZE")
}

// Replacing keys with the result of --skip must not lose the writes that the backup has not stored yet.
func TestSkipWaitsForBackup(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
		r.follow(v.Addr, "--upload-interval", "5s")
		r.awaitBase(1)
		v.c.Must(t, "RPUSH", "jobs", "old")
		r.record(v.Server, "FLUSHALL")
		var entry struct{ Position string }
		decode(t, r.must("log", "--command", "flushall", "--json"), &entry)
		v.c.Must(t, "RPUSH", "jobs", "new")
		r.must("restore", "--skip", entry.Position, "--replace", "--target", v.Addr)
		oracle.Want(t, v.c, "old new", "LRANGE", "jobs", "0", "-1")
	})
}

// The first chunks of a large hash create no key, because their fields have expired.
func TestLargeHashWithExpiredFields(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		commands := []string{"HSET h kept 1"}
		for i := range 200 {
			commands = append(commands, fmt.Sprint("HSET h ", i, " ", strings.Repeat("x", 100_000)),
				fmt.Sprint("HPEXPIREAT h ", s.deadline(10), " FIELDS 1 ", i))
		}
		s.log(format.Single, 1, commands...)
		s.into(v)
		oracle.Want(t, v.c, "kept", "HKEYS", "h")
	})
}

// Until a large value is complete, the target also holds the one that it replaces.
func TestReplacingNeedsMemoryForBoth(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1, "SETRANGE k 30000000 x")
		v.c.Must(t, "SETRANGE", "k", "30000000", "y")
		v.c.Must(t, "CONFIG", "SET", "maxmemory", "40mb")
		_, err := s.do("restore", "--replace", "--target", v.Addr)
		wantRefusalWith(t, err, "out of memory")
		oracle.Want(t, v.c, "y", "GETRANGE", "k", "-1", "-1")
		oracle.Want(t, v.c, "1", "DBSIZE")
	})
}

// The log has the writes of an earlier undo, whose names are taken if the mistake is skipped.
func TestSkipAfterUndo(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
		v.c.Must(t, "SET", "small", "1")
		v.c.Must(t, "RPUSH", "jobs", "old")
		v.c.Must(t, "XADD", "large", "1", "f", strings.Repeat("x", 2<<20))
		v.c.Must(t, strings.Fields("FT.CREATE i SCHEMA t TAG")...)
		v.c.Must(t, "FT.ALIASADD", "alias", "i")
		r.follow(v.Addr)
		r.awaitBase(1)
		v.c.Must(t, "FLUSHALL")
		r.record(v.Server, "RPUSH jobs new")
		var entry struct{ Position string }
		decode(t, r.must("log", "--command", "flushall", "--json"), &entry)
		r.must("restore", "--before", entry.Position, "--on-conflict", "keep", "--target", v.Addr)
		r.must("restore", "--skip", entry.Position, "--replace", "--target", v.Addr)
		oracle.Want(t, v.c, "old new", "LRANGE", "jobs", "0", "-1")
		oracle.Want(t, v.c, "2", "INCR", "small")
		oracle.Want(t, v.c, "1", "XLEN", "large")
		oracle.Want(t, v.c, "3", "DBSIZE")
		v.c.Must(t, "FT.SEARCH", "alias", "*")
	})
}

// A queue was empty again when an undo put its old value in place. With the mistake skipped, it has other content then.
func TestSkipAfterUndoOfLargeValue(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1, "RPUSH jobs old")
		mistake := position{idOf(format.Single), s.tips[format.Single].Offset}.String()
		s.log(format.Single, 2, "DEL jobs", "RPUSH jobs done", "LPOP jobs", "RPUSH staged old", "RENAMENX staged jobs")
		s.into(v, "--skip", mistake)
		oracle.Want(t, v.c, "old", "LRANGE", "jobs", "0", "-1")
		oracle.Want(t, v.c, "1", "DBSIZE")
	})
}
