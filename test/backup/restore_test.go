package backup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
	format "vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/store"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// A script writes a repository by hand, to get logs and timings that servers produce only by chance. Its times are
// seconds after start, which is an hour ago.
type script struct {
	*repository
	writer  *format.Writer
	start   time.Time
	tips    map[string]format.TimedOffset
	samples map[string][]format.SlotSample

	sequence int64 // of the last sample
}

// newScript returns a repository in which each shard has an empty base at second 0.
func newScript(t *testing.T, shards ...string) *script {
	s := &script{repository: inDirectory(t), start: time.Now().Add(-time.Hour), tips: map[string]format.TimedOffset{}}
	s.writer, s.samples = format.NewWriter(store.NewDir(s.dir)), map[string][]format.SlotSample{}
	repo, err := format.Open(store.NewDir(s.dir))
	check(t, err)
	catalog, err := repo.Catalog(t.Context())
	check(t, err)
	_, err = catalog.PutConfig(t.Context(), format.Config{Sources: []string{"script:6379"}})
	check(t, err)
	for _, shard := range shards {
		s.base(shard, 0)
	}
	return s
}

// base adds a base at the shard's offset, in which the keys have the value 1. The log goes on from there.
func (s *script) base(shard string, second int, keys ...string) {
	var file bytes.Buffer
	w := rdb.NewWriter(&file, rdb.WriteOptions{Version: rdb.VersionMin}) // too old for TestDeadlines
	w.Header(rdb.Info{Version: "7.0.0"})
	for _, key := range keys {
		w.Key(rdb.NewKey([]byte(key), rdb.TypeString))
		w.Int(1)
	}
	check(s.t, w.End())
	tip := format.TimedOffset{Offset: s.tips[shard].Offset, Time: s.at(second)}
	base := format.Base{Shard: shard, Position: format.Position{ID: idOf(shard), Offset: tip.Offset}, Time: tip.Time}
	_, err := s.writer.PutBase(s.t.Context(), base, &file)
	check(s.t, err)
	s.tips[shard] = tip
}

func idOf(shard string) string { return fmt.Sprintf("%040x", shard) }

func (s *script) at(second int) time.Time { return s.start.Add(time.Duration(second) * time.Second) }

// deadline returns a time in Unix ms.
func (s *script) deadline(second int) string { return strconv.FormatInt(s.at(second).UnixMilli(), 10) }

// log adds a segment that ends at the given second.
func (s *script) log(shard string, second int, commands ...string) {
	var data []byte
	for _, command := range commands {
		args := strings.Fields(command)
		if strings.HasPrefix(args[0], "RESTORE") { // the value is given as a string
			args[3] = string(rdb.AppendFooter(append([]byte{0, byte(len(args[3]))}, args[3]...), 0, rdb.VersionMin))
		}
		data = oracle.AppendCommand(data, args...)
	}
	from := s.tips[shard]
	to := format.TimedOffset{Offset: from.Offset + int64(len(data)), Time: s.at(second)}
	segment := format.Segment{
		Shard: shard, ID: idOf(shard), Start: from.Offset, End: to.Offset, From: from.Time, To: to.Time,
		SlotSamples: s.samples[shard],
	}
	_, err := s.writer.PutSegment(s.t.Context(), segment, bytes.NewReader(data))
	check(s.t, err)
	s.tips[shard] = to
}

// sample records that a shard has a range of slots at the end of its log. Each sample of new slots needs a higher
// epoch.
func (s *script) sample(shard string, epoch uint64, first, last int, imports ...format.Import) {
	s.queueSample(shard, epoch, first, last, imports...)
	s.log(shard, int(s.tips[shard].Time.Sub(s.start).Seconds())+1)
}

// queueSample is like sample, but leaves it to the next segment to store the sample.
func (s *script) queueSample(shard string, epoch uint64, first, last int, imports ...format.Import) {
	tip := s.tips[shard]
	s.sequence++
	s.samples[shard] = append(s.samples[shard], format.SlotSample{
		Start: tip.Offset, End: tip.Offset, Period: format.Period{From: tip.Time, To: tip.Time}, Sequence: s.sequence,
		Node: shard, Peers: []string{"a", "b"}, Epoch: epoch, Slots: format.SlotRanges{{first, last}}, Imports: imports,
	})
}

// newClusterScript returns a repository in which shard a has the slots below split, and b the others.
func newClusterScript(t *testing.T, split int) *script {
	s := newScript(t, "a", "b")
	s.sample("a", 1, 0, split-1)
	s.sample("b", 2, split, crc.Slots-1)
	return s
}

type restoreResult struct {
	Keys, Expired, Conflicts int
	Warnings                 []string
}

// into restores with --json into a server.
func (s *script) into(v *viewer, flags ...string) (r restoreResult) {
	s.t.Helper()
	decode(s.t, s.must("restore", append(flags, "--json", "--target", v.Addr)...), &r)
	return r
}

func (v *viewer) wantCounters(t *testing.T, want counters) {
	t.Helper()
	if got := (counters{}).read(t, v.c); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestFailedCommandFailsRestore(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		v := newViewer(t, tooltest.Ours(t))
		for want, commands := range map[string][]string{
			"WRONGTYPE":       {"SET k 1", "MULTI", "LPUSH k 1", "EXEC", "SET later 1"},
			"unknown command": {"MODULE.WRITE k"},
		} {
			s := newScript(t, format.Single)
			s.log(format.Single, 1, commands...)
			if err := v.restore(s.repository); !isRefusal(err) || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: got %v", commands, err)
			}
			_, err := s.do("verify")
			wantRefusal(t, "verify", err)
		}
	})
}

// The log shows where a transaction starts, and a restore to a position inside it has none of it.
func TestPositionInTransaction(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1, "SET a 1", "PING")
		start := position{idOf(format.Single), s.tips[format.Single].Offset}
		s.log(format.Single, 2, "MULTI", "INCR a", "SELECT 3", "RENAMENX x y", "EXEC")
		s.log(format.Single, 3, "SET y 1")
		var entry struct {
			Time                  time.Time
			Position, Transaction position
			DB                    int
		}
		check(t, json.Unmarshal(s.must("log", "--key", "y", "--until", s.at(2).Format(time.RFC3339Nano), "--json"),
			&entry))
		if entry.Transaction != start || entry.DB != 3 || !entry.Time.Equal(s.at(2)) {
			t.Errorf("got %+v, want the transaction at %s", entry, start)
		}
		for range 2 {
			check(t, v.restore(s.repository, "--before", entry.Position.String()))
			v.wantCounters(t, counters{"a": 1})
			entry.Position.offset += 5
		}
	})
}

func TestManyDatabases(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1, "SET moved 1", "SET stays 1", "MOVE moved 100", "SELECT 100", "SET other 2")
		_, err := s.do("restore", "--target", v.Addr)
		wantRefusal(t, "restore to a server with 16 databases", err)
		v.wantCounters(t, counters{})
		s.into(v, "--db", "100:0")
		v.wantCounters(t, counters{"moved": 1, "other": 2})
	})
}

func TestDeadlines(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		soon, long := s.deadline(1000), strings.Repeat("x", 100)
		s.log(format.Single, 10, "SET key 1 PXAT "+soon, "SET renewed 1 PXAT "+s.deadline(20), "INCR renewed",
			"PERSIST renewed", "HSET small f 1 kept 1", "HPEXPIREAT small "+soon+" FIELDS 1 f", "HSET large f "+long,
			"HPEXPIREAT large "+soon+" FIELDS 1 f", "SADD set m kept", "SPEXPIREAT set "+soon+" MEMBERS 1 m")
		if r := s.into(v); r.Keys != 5 || r.Expired != 2 {
			t.Errorf("got %+v, want 5 keys of which 2 have expired", r)
		}
		oracle.Want(t, v.c, "0", "EXISTS", "key", "large")
		oracle.Want(t, v.c, "3", "INCR", "renewed")
		oracle.Want(t, v.c, "0", "HEXISTS", "small", "f")

		wantShifted := func() {
			t.Helper()
			for _, command := range []string{
				"TTL key", "HTTL small FIELDS 1 f", "HTTL large FIELDS 1 f", "STTL set MEMBERS 1 m",
			} {
				reply := v.c.Must(t, strings.Fields(command)...)
				if len(reply.Elems) > 0 {
					reply = reply.Elems[0]
				}
				if ttl, _ := reply.Int(); ttl < 600 || ttl > 990 {
					t.Errorf("%s: got %d, want nearly 990", command, ttl)
				}
			}
			oracle.Want(t, v.c, "-1", "HPERSIST", "small", "FIELDS", "1", "kept")
			oracle.Want(t, v.c, "2", "SCARD", "set")
		}
		if r := s.into(v, "--shift-ttl", "--replace"); r.Expired != 0 {
			t.Errorf("got %+v", r)
		}
		wantShifted()
		check(t, v.restore(s.repository, "--shift-ttl"))
		wantShifted()
	})
}

// A restore has the entries of its time, and the server that loads it reports the keys that have expired since.
func TestExpiryStreams(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 10, "XGROUP CREATE __expired__:k g 0 MKSTREAM", "SET k1 a PXAT "+s.deadline(15),
			"SET k2 b PXAT "+s.deadline(1000))
		s.log(format.Single, 20, "MULTI", "DEL k1", "XADD __expired__:k 1-1 key k1 type string value a", "EXEC")
		v.c.Must(t, "DEBUG", "SET-ACTIVE-EXPIRE", "0")
		check(t, v.restore(s.repository))
		oracle.Want(t, v.c, "1", "XLEN", "__expired__:k")
		oracle.Want(t, v.c, "0", "EXISTS", "k1", "k2")
		oracle.Want(t, v.c, "2", "XLEN", "__expired__:k")
	})
}

// Slots that a Redis or Valkey master has deleted as a whole do not come back with the slot.
func TestSlotsDeletedAsAWhole(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newClusterScript(t, 100), newViewer(t, tooltest.Ours(t))
		tag := func(slot int) string { return "{" + crc.SlotTag(slot) + "}" }
		s.log("a", 1, "SET "+tag(1)+"old 1", "SET "+tag(2)+"old 1", "SET "+tag(3)+"old 1", "SET "+tag(4)+"kept 1",
			"CLUSTER SYNCSLOTS CONF ASM-TASK x", "TRIMSLOTS RANGES 1 1 1", "MULTI", "CLUSTER FLUSHSLOT 2",
			"INCR "+tag(2)+"old", "EXEC", "SFLUSH 3 3 SYNC", "SET "+tag(100)+"partial 1")
		s.sample("a", 1, 0, 99)
		check(t, v.restore(s.repository))
		v.wantCounters(t, counters{tag(2) + "old": 1, tag(4) + "kept": 1})
	})
}

// A FLUSHALL that was sent to each shard is undone with one position for each.
func TestPositionsOfShards(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newClusterScript(t, 8192), newViewer(t, tooltest.Ours(t))
		var flags []string
		for shard, key := range map[string]string{"a": "b", "b": "a"} {
			s.log(shard, 1, "SET "+key+" 1")
			flags = append(flags, "--before", position{idOf(shard), s.tips[shard].Offset}.String())
			s.log(shard, 2, "FLUSHALL")
		}
		for _, n := range []int{2, 4} {
			check(t, v.restore(s.repository, flags[:n]...))
			v.wantCounters(t, counters{"a": 1, "b": 1})
		}
	})
}

// A function or an index that differs in the target keeps the restore from writing anything.
func TestTargetHasOtherDefinitions(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, source, v := inDirectory(t), serve(t, tooltest.Ours(t)), newViewer(t, tooltest.Ours(t))
		define := func(c *oracle.Client, name string) {
			c.Must(t, "FUNCTION", "LOAD",
				"#!lua name=f\nredis.register_function('f', function() return '"+name+"' end)")
			c.Must(t, "FT.CREATE", "index", "TEMPORARY", "9000", "SCHEMA", name, "TAG")
		}
		define(source.Client(t), "old")
		define(v.c, "new")
		p := r.follow(source.Addr)
		r.awaitBase(1)
		r.record(source, "SET key 1")
		p.stop()
		_, err := r.do("restore", "--target", v.Addr)
		if !isRefusal(err) || !strings.Contains(err.Error(), `library "f"`) ||
			!strings.Contains(err.Error(), `index "index"`) {
			t.Errorf("got %v", err)
		}
		oracle.Want(t, v.c, "0", "DBSIZE")
		r.must("restore", "--target", v.Addr, "--replace")
		oracle.Want(t, v.c, "1", "DBSIZE")
		v.c.Must(t, "DEL", "key")
		r.must("restore", "--target", v.Addr) // now they are equal
	})
}

// Redis and Valkey load the file that is restored from their backup.
func TestOutputLoadsInSource(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	for _, server := range []string{oracletest.Redis8, oracletest.Valkey9} {
		t.Run(server, func(t *testing.T) {
			r, s := inDirectory(t), serve(t, oracle.Newer(t, server))
			c := s.Client(t)
			p := r.follow(s.Addr)
			r.awaitBase(1)
			for _, command := range []string{
				"HSET hash f 1 g 2", "HEXPIRE hash 9000 FIELDS 1 f", "SADD set a b", "ZADD zset 1 a", "RPUSH list a",
				"XADD stream * f 1", "XGROUP CREATE stream g 0", "XREADGROUP GROUP g c STREAMS stream >",
				"SET s 1 EX 9000",
			} {
				c.Must(t, strings.Fields(command)...)
			}
			r.awaitStored(positionOf(t, c))
			p.stop()
			digest, path := c.Digest(t), s.Export("dump.rdb")
			for _, flags := range [][]string{nil, {"--shift-ttl"}} {
				os.Remove(path)
				r.must("restore", slices.Concat(flags, []string{"--output", path})...)
				c.Must(t, "DEBUG", "RELOAD", "NOSAVE")
				if got := c.Digest(t); flags == nil && got != digest {
					t.Errorf("got the digest %s, want %s", got, digest)
				}
				if ttl, _ := c.Must(t, "HTTL", "hash", "FIELDS", "1", "f").Elems[0].Int(); ttl < 8000 || ttl > 9000 {
					t.Errorf("%q: the field has the TTL %d", flags, ttl)
				}
			}
		})
	}
}

func TestOutputToStdout(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1, "SET a 1")
		file := s.must("restore", "--output", "-")
		if !bytes.HasPrefix(file, []byte("REDIS")) || bytes.Contains(file, []byte("Restored")) {
			t.Fatalf("got %q, want only an RDB file", file)
		}
		v.load(t, file)
		v.wantCounters(t, counters{"a": 1})

		s.log(format.Single, 2, "LPUSH a 1")
		if out, err := s.do("restore", "--output", "-"); !isRefusal(err) || len(out) > 0 {
			t.Errorf("a restore that must fail has written %q: %v", out, err)
		}
	})
}

func TestRestoreAdoptsCompressionFromTheLog(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		bin := tooltest.Ours(t)
		bin.Compresses = false
		s, v, value := newScript(t, format.Single), newViewer(t, bin), strings.Repeat("compressible", 20)
		s.log(format.Single, 1, "REPLCONF capa vermilion:value-compression:yes", "SET k "+value)
		if file := s.must("restore", "--output", "-"); rdb.PeekAux(file)[rdb.AuxCompression] == "" {
			t.Error("the file does not record value-compression")
		}
		s.into(v)
		oracle.Want(t, v.c, value, "GET", "k")
		if setting := v.c.Must(t, "CONFIG", "GET", "value-compression"); string(setting.Elems[1].Text) != "yes" {
			t.Errorf("the target has %s", setting)
		}
	})
}
