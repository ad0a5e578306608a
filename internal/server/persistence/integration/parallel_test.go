package integration_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/digest"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/server"
	"vermilion/internal/server/engine/dataset"
	"vermilion/internal/server/servertest"
	"vermilion/internal/storage/entry"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/faulty"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
)

// In the templates of writes, # stands for the number of a key, % for that of an element, and @ for a text.
var (
	coreWrites = []string{
		"set s# @", "set s# @ px 5", "append s# @", "incr n#", "setbit b# % 1", "pfadd p# %", "geoadd g# 1 2 %",
		"rpush l# @", "lpop l#", "sadd set# %", "sadd set# e%", "spop set#", "zadd z# % e%", "zpopmin z#",
		"hset h# f% @", "hdel h# f%", "hsetex h# ex 100000 fields 1 f% @", "arset a# % @",
		"xadd x# * f @", "xgroup create x# g 0", "xreadgroup group g c count 1 streams x# >",
		"pexpire l# 5", "expire h# 100000", "persist h#", "del z#", "unlink s#",
		"rename s# s#", "rename h# h#", "move set# 1", "copy l# l# replace",
		"set fill:% @", "pexpire fill:% 5", "rename fill:% fill:%",
	}
	largeWrites = []string{
		"setrange big:s# %0 @", "rpush big:l# @", "lpop big:l#", "hset big:h# f% @", "hdel big:h# f%",
		"zadd big:z# % e%", "zrem big:z# e%", "sadd big:set# x%", "srem big:set# e%", "xadd big:x# * f @",
	}
	largeRemovals = []string{"rename big:h# big:h#", "unlink big:z#", "pexpire big:l# 1", "move big:set# 1"}
	// Redis needs modules to load these, or would expire the elements at another time.
	otherWrites = []string{
		"json.set j# $ []", "json.arrappend j# $ %", "bf.add bf# %", "cf.add cf# %", "ts.add ts# % 1",
		"cms.initbydim cms# 9 2", "cms.incrby cms# % 1", "topk.reserve top# 3", "topk.add top# %",
		"tdigest.create td#", "tdigest.add td# %", "vadd v# values 2 1 % e%", "ft.sugadd sug# e% 1",
		"hpexpire h# 5 fields 1 f%", "spexpire set# 5 members 1 e%",
	}
)

const (
	parallelDBs   = 3
	fillKeys      = 6000 // in each database
	largeKeys     = 2    // of each type in each database
	largeElements = 1500
)

// expand returns the command for a template, on one of the given number of keys.
func expand(rng *rand.Rand, template string, keys int) []string {
	args := strings.Fields(template)
	for i := range args {
		text := strings.Repeat("compressible ", rng.IntN(20)) + strconv.Itoa(rng.Int())
		args[i] = strings.NewReplacer(
			"#", strconv.Itoa(rng.IntN(keys)), "%", strconv.Itoa(rng.IntN(fillKeys)), "@", text).Replace(args[i])
	}
	return args
}

// sendBatch runs commands and ignores their replies, because random writes often find the wrong type or no key.
func sendBatch(c *servertest.Client, commands [][]string) {
	for batch := range slices.Chunk(commands, 200) {
		c.SendAll(batch...)
		for range batch {
			c.Receive()
		}
	}
}

// digests returns the digest of each key. w must hold the gate exclusively.
func digests(w *keyspace.Worker) map[string]digest.Sum {
	defer w.SetScope(nil)() // the command that starts the snapshot has no keys
	all, space := map[string]digest.Sum{}, w.Space()
	for i := range parallelDBs {
		space.DB(i).Each(w, func(e entry.Entry) bool {
			all[fmt.Sprintf("%d/%s", i, e.Key())] = digest.OfKey(space.DB(i), space.Key(e.Key()))
			return true
		})
	}
	return all
}

// startObserver wraps a section of the dataset in order to run at the instant at which a snapshot starts.
type startObserver struct {
	dataset.Section
	observe func()
}

func (o startObserver) Save(info *rdb.Info) {
	o.observe()
	o.Section.Save(info)
}

// parallelSaver is a server that takes its snapshots with as many walkers as it would on 64 cores.
type parallelSaver struct {
	*servertest.Server
	t       *testing.T
	c       *servertest.Client
	files   *faulty.FS
	atStart chan map[string]digest.Sum // receives the digests at the start of each snapshot
}

func startParallelSaver(t *testing.T) *parallelSaver {
	files, data := onFaulty(t)
	s := &parallelSaver{t: t, files: files, atStart: make(chan map[string]digest.Sum, 1)}
	manyCores := func(cfg *config.Config) { cfg.AutoIoThreads = 64 }
	s.Server = servertest.StartConfigured(t, 2, manyCores, data, func(srv *server.Server) {
		srv.Cfg.Save = nil // with save rules, FLUSHALL would take a snapshot of its own
		observe := func() { s.atStart <- digests(srv.Space.GateHolder()) }
		srv.Hooks.Sections[0] = startObserver{srv.Hooks.Sections[0], observe}
	})
	s.c = s.Dial()
	return s
}

// start starts a snapshot with the given command, and returns once the main walker is blocked in its nth write. n must
// be at least 2. The first write is slow enough for the helpers to start after it.
func (s *parallelSaver) start(command string, n int32) (want map[string]digest.Sum, resume func()) {
	blocked, resumed := make(chan struct{}), make(chan struct{})
	resume = sync.OnceFunc(func() { close(resumed) })
	s.t.Cleanup(resume)
	var writes atomic.Int32
	s.files.SetHook(func(op faulty.Op, name string) error {
		if op != faulty.Write || !strings.Contains(name, "bg-") {
			return nil
		}
		switch writes.Add(1) {
		case 1:
			time.Sleep(25 * time.Millisecond)
		case n:
			close(blocked)
			<-resumed
		}
		return nil
	})
	if reply := s.c.Line(command); !strings.HasSuffix(reply.Str, "started") {
		s.t.Fatalf("%s: %s", command, reply.Str)
	}
	servertest.Await(s.t, "the write of the snapshot", blocked)
	return <-s.atStart, resume
}

// finish waits for the end of the snapshot that command has started, and returns the latest file of that command.
func (s *parallelSaver) finish(command string) []byte {
	s.c.AwaitField("rdb_bgsave_in_progress", "0")
	s.c.AwaitField("aof_rewrite_in_progress", "0")
	path := filepath.Join(dataDir, "dump.rdb")
	if command == "bgrewriteaof" {
		base := fmt.Sprintf("appendonly.aof.%s.base.rdb", s.c.InfoField("aof_rewrites"))
		path = filepath.Join(dataDir, "appendonlydir", base)
	}
	file, err := fsys.ReadFile(s.files, path)
	if err != nil {
		s.t.Fatal(err)
	}
	return file
}

// expectKeys checks that a file has exactly the given keys, including those that have expired.
func expectKeys(t *testing.T, file []byte, want map[string]digest.Sum) {
	t.Helper()
	cfg := config.Defaults()
	space, err := keyspace.New(keyspace.Options{Databases: parallelDBs, Stripes: 1, Config: cfg})
	if err != nil {
		t.Fatal(err)
	}
	defer space.Discard()
	w := space.NewWorker()
	w.CloseGate()
	defer w.OpenAndLeave()
	space.SetExpiryMode(keyspace.ExpireKeep)
	options := snapshot.LoadOptions{Cfg: cfg, Workers: []*keyspace.Worker{w}}
	if _, err := snapshot.Load(space, bytes.NewReader(file), options); err != nil {
		t.Fatal(err)
	}
	got := digests(w)
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if got[name] != want[name] {
			t.Fatalf("%s has the digest %v in the file, but had %v at the start", name, got[name], want[name])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("the file has %d keys, but there were %d at the start", len(got), len(want))
	}
}

// fill adds small and large values to the databases that have been flushed.
func (s *parallelSaver) fill(rng *rand.Rand, writes []string) {
	for db := range parallelDBs {
		s.c.Do("select", strconv.Itoa(db))
		if s.c.Line("dbsize").Int >= fillKeys/2 {
			continue
		}
		var commands [][]string
		for i := range fillKeys {
			commands = append(commands, expand(rng, fmt.Sprintf("set fill:%d @", i), 1))
		}
		for i := range 20 * len(writes) {
			commands = append(commands, expand(rng, writes[i%len(writes)], 10))
		}
		for i := range largeKeys {
			commands = append(commands, largeValues(strconv.Itoa(i))...)
		}
		sendBatch(s.c, commands)
	}
}

// largeValues returns the commands that create values which a snapshot has to freeze.
func largeValues(suffix string) [][]string {
	list, set := []string{"rpush", "big:l" + suffix}, []string{"sadd", "big:set" + suffix}
	hash, zset := []string{"hset", "big:h" + suffix}, []string{"zadd", "big:z" + suffix}
	for i := range largeElements {
		n := strconv.Itoa(i)
		list = append(list, strings.Repeat(n, 30))
		set = append(set, "e"+n)
		hash = append(hash, "f"+n, n)
		zset = append(zset, n, "e"+n)
	}
	commands := [][]string{list, set, hash, zset, {"set", "big:s" + suffix, strings.Repeat("long ", 30_000)}}
	for range 40 {
		commands = append(commands, []string{"xadd", "big:x" + suffix, "*", "f", strings.Repeat("entry ", 400)})
	}
	return commands
}

// startWriters changes the data from several connections until the test ends.
func (s *parallelSaver) startWriters(seed uint64, writes []string) (batches *atomic.Int64) {
	batches = new(atomic.Int64)
	var stop atomic.Bool
	var writers sync.WaitGroup
	for db := range parallelDBs {
		c, rng := s.Dial(), rand.New(rand.NewPCG(seed, uint64(db)))
		c.Do("select", strconv.Itoa(db))
		writers.Go(func() {
			for !stop.Load() {
				commands := [][]string{expand(rng, largeWrites[rng.IntN(len(largeWrites))], largeKeys)}
				if rng.IntN(300) == 0 {
					commands = append(commands, expand(rng, largeRemovals[rng.IntN(len(largeRemovals))], largeKeys))
				}
				for range 10 {
					commands = append(commands, expand(rng, writes[rng.IntN(len(writes))], 50))
				}
				sendBatch(c, commands)
				batches.Add(1)
			}
		})
	}
	s.t.Cleanup(func() {
		stop.Store(true)
		writers.Wait()
	})
	return batches
}

// takeParallelSnapshots takes snapshots beside writers, and disturbs each in another way. It checks that every file
// holds the dataset as of its start, and then passes the file to check.
func takeParallelSnapshots(t *testing.T, seed uint64, writes []string, check func(file []byte)) {
	s := startParallelSaver(t)
	rng := rand.New(rand.NewPCG(seed, 100))
	s.fill(rng, writes)
	batches := s.startWriters(seed, writes)
	var saved map[string]digest.Sum // the content of dump.rdb
	for _, round := range []struct {
		command, during string
		cancels         bool
	}{
		{"bgsave", "swapdb 0 1", false},
		{"bgsave", "bgsave cancel", true},
		{"bgsave", "flushdb async", false},
		{"bgrewriteaof", "flushdb sync", false},
		{"bgrewriteaof", "flushall", false},
		{"bgsave", "flushall async", true},
		{"bgsave", "ping", false},
	} {
		t.Logf("%s with %s", round.command, round.during)
		s.fill(rng, writes)
		s.c.Do("select", strconv.Itoa(rng.IntN(parallelDBs)))
		want, resume := s.start(round.command, 2+rng.Int32N(8))
		if reply := servertest.Flat(s.c.Line(round.during)); strings.HasPrefix(reply, "-") {
			t.Fatalf("%s: %s", round.during, reply)
		}
		enough := batches.Load() + rng.Int64N(30)
		s.c.Await("more writes", func() bool { return batches.Load() >= enough })
		resume()
		file := s.finish(round.command)
		if round.cancels {
			expectKeys(t, file, saved)
			continue
		}
		expectKeys(t, file, want)
		check(file)
		if round.command == "bgsave" {
			saved = want
		}
	}
}

// TestParallelSnapshots checks that snapshots with several walkers equal the dataset at their start.
func TestParallelSnapshots(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	if testing.Short() {
		t.Skip("takes seconds")
	}
	for seed := range campaign.Seeds(t, 5) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			takeParallelSnapshots(t, seed, slices.Concat(coreWrites, otherWrites), func([]byte) {})
		})
	}
}

// TestParallelSnapshotsAgainstRedis checks that Redis finds the same data in such snapshots.
func TestParallelSnapshotsAgainstRedis(t *testing.T) {
	dir := t.TempDir()
	redis := oracletest.StartReal(t, oracletest.Redis88, "--dir", dir, "--enable-debug-command", "yes")
	ours := servertest.StartConfigured(t, 1, func(cfg *config.Config) {
		cfg.Host.Getwd = func() (string, error) { return dir, nil }
	}).Dial()
	takeParallelSnapshots(t, campaign.Seed(t), coreWrites, func(file []byte) {
		if err := os.WriteFile(filepath.Join(dir, "dump.rdb"), file, 0o644); err != nil {
			t.Fatal(err)
		}
		// The short TTLs have run out during the first write of the snapshot, so both servers skip the same keys.
		if reply := redis.Do("DEBUG", "RELOAD", "NOSAVE"); reply.Text != "OK" {
			t.Fatalf("Redis does not load the file: %s", reply.Text)
		}
		ours.Want("debug reload nosave", "OK")
		if got, want := redis.Do("DEBUG", "DIGEST").Text, ours.Digest(); got != want {
			t.Fatalf("the digest of the file is %s in Redis, want %s", got, want)
		}
	})
}

// TestHelpersStopForStalledDisk checks that helpers work while the main walker waits for the disk, but encode only a
// small part of the dataset meanwhile.
func TestHelpersStopForStalledDisk(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const keys, size = 30_000, 1000
		s := startParallelSaver(t)
		s.c.Want("config set rdbcompression no", "OK")
		s.c.Want(fmt.Sprintf("debug populate %d key %d", keys, size), "OK")
		want, resume := s.start("bgsave", 2)
		encoded := func() int {
			n, _ := strconv.Atoi(s.c.InfoField("current_save_keys_processed"))
			return n * size
		}
		s.c.Await("the helpers to encode 1 MB", func() bool { return encoded() > 1<<20 })
		for range 200 {
			if n := encoded(); n > 5<<20 {
				t.Fatalf("%d bytes are waiting for the disk", n)
			}
			time.Sleep(time.Millisecond)
		}
		s.c.Want("dbsize", strconv.Itoa(keys))
		if copied := s.c.InfoField("current_cow_size"); copied != "0" {
			t.Errorf("current_cow_size is %s without writers", copied)
		}
		resume()
		expectKeys(t, s.finish("bgsave"), want)
	})
}
