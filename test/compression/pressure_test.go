package compression

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/tools/remote"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// A shape is a way to store records. It is given the name of a key, and the index of a record in that key.
type shape struct {
	name   string
	perKey int
	write  func(key string, i int, record string) []string
	read   func(key string, i int) []string
}

var shapes = []shape{
	{"hash", 1,
		func(k string, _ int, r string) []string { return []string{"HSET", k, "text", r, "kind", "order"} },
		func(k string, _ int) []string { return []string{"HGET", k, "text"} }},
	{"list", 500,
		func(k string, _ int, r string) []string { return []string{"RPUSH", k, r} },
		func(k string, i int) []string { return []string{"LINDEX", k, strconv.Itoa(i)} }},
	{"string", 1,
		func(k string, _ int, r string) []string { return []string{"SET", k, r} },
		func(k string, _ int) []string { return []string{"GET", k} }},
	{"stream", 500,
		func(k string, i int, r string) []string { return []string{"XADD", k, strconv.Itoa(i + 1), "text", r} },
		func(k string, i int) []string { return []string{"XRANGE", k, strconv.Itoa(i + 1), "+", "COUNT", "1"} }},
	{"JSON", 1,
		func(k string, _ int, r string) []string { return []string{"JSON.SET", k, "$", `{"text":"` + r + `"}`} },
		func(k string, _ int) []string { return []string{"JSON.GET", k, "text"} }},
}

const recordSize = 800

// record returns a text that shrinks to about a fifth.
func record(n int) string {
	rng := rand.New(rand.NewPCG(uint64(n), 0))
	text := fmt.Appendf(nil, "order %016x", rng.Uint64())
	for len(text) < recordSize {
		text = fmt.Appendf(text, "; item %d was taken from the main warehouse and sent by mail", rng.IntN(100_000))
	}
	return string(text[:recordSize])
}

// exchange sends the commands in batches, and passes each reply to check.
func exchange(t *testing.T, c *oracle.Client, commands [][]string, check func(i int, reply oracle.Reply)) {
	t.Helper()
	done := 0
	for batch := range slices.Chunk(commands, 500) {
		var request []byte
		for _, argv := range batch {
			request = oracle.AppendCommand(request, argv...)
		}
		if err := c.Write(request); err != nil {
			t.Fatal(err)
		}
		for _, argv := range batch {
			reply, err := c.Read()
			if err != nil || reply.IsError() {
				t.Fatalf("%s %s: %s, %v", argv[0], argv[1], reply, err)
			}
			check(done, reply)
			done++
		}
	}
}

func (s shape) key(n int) string { return s.name + strconv.Itoa(n/s.perKey) }

// store writes the first records, in place of any earlier copies.
func (s shape) store(t *testing.T, c *oracle.Client, records int) {
	t.Helper()
	var commands [][]string
	for n := range records {
		if s.perKey > 1 && n%s.perKey == 0 {
			commands = append(commands, []string{"DEL", s.key(n)})
		}
		commands = append(commands, s.write(s.key(n), n%s.perKey, record(n)))
	}
	exchange(t, c, commands, func(int, oracle.Reply) {})
}

// check reads all records in random order, and makes sure that the server accepts writes and has evicted nothing.
func (s shape) check(t *testing.T, c *oracle.Client, records int) {
	t.Helper()
	c.Must(t, "SET", "probe", "1")
	order := rand.New(rand.NewPCG(1, 2)).Perm(records)
	var commands [][]string
	for _, n := range order {
		commands = append(commands, s.read(s.key(n), n%s.perKey))
	}
	exchange(t, c, commands, func(i int, reply oracle.Reply) {
		if !strings.Contains(string(reply.Raw), record(order[i])) {
			t.Fatalf("%q: got %.100s", commands[i], reply)
		}
	})
	c.Must(t, "DEL", "probe")
	wantInfo(t, c, "evicted_keys", 0)
}

func wantInfo(t *testing.T, c *oracle.Client, field string, want int64) {
	t.Helper()
	if got := c.InfoInt(t, field); got != want {
		t.Errorf("%s is %d, want %d", field, got, want)
	}
}

const (
	tightMaxmemory = 16 << 20
	twiceAsMany    = 2 * tightMaxmemory / recordSize
)

func tightArgs(policy string) []string {
	return []string{
		"--maxmemory", strconv.Itoa(tightMaxmemory), "--maxmemory-policy", policy, "--repl-diskless-sync-delay", "0",
		"--io-threads", "2", "--value-compression-idle-seconds", "3600",
	}
}

// Data of twice maxmemory is rewritten, read, failed over and restarted, although no value ever becomes idle.
func TestTwiceMaxmemory(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, "too slow, and memory is not comparable")
	skipIfEager(t)
	isFull := campaign.Size(t, len(shapes)) >= len(shapes)
	for i, s := range shapes {
		policies := []string{"allkeys-lru", "noeviction"}
		if isFull || i < 2 {
			t.Run(s.name, func(t *testing.T) { s.testWithReplica(t, policies[i%2]) })
		}
		if isFull {
			t.Run(s.name+" in a group", func(t *testing.T) { s.testInGroup(t, policies[1-i%2]) })
		}
	}
}

func (s shape) rewrite(t *testing.T, c *oracle.Client) {
	t.Helper()
	setCompression(t, c, "yes")
	for range 1 + 3 {
		s.store(t, c, twiceAsMany)
	}
	s.check(t, c, twiceAsMany)
}

func (s shape) testWithReplica(t *testing.T, policy string) {
	master := start(t, tightArgs(policy)...)
	replica := start(t, append(tightArgs(policy), "--replicaof", master.HostPort())...)
	c := replica.Client(t)
	awaitInfo(t, c, "master_link_status", "up")
	s.rewrite(t, master.Client(t))
	awaitReplicas(t, master.Client(t), c)
	c.Must(t, "REPLICAOF", "NO", "ONE")
	s.check(t, c, twiceAsMany)
	c.Must(t, "SAVE")
	dir := t.TempDir()
	if err := os.Link(filepath.Join(replica.Dir, "dump.rdb"), filepath.Join(dir, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	s.check(t, startIn(t, dir, tightArgs(policy)...).Client(t), twiceAsMany)
}

func (s shape) testInGroup(t *testing.T, policy string) {
	g := grouptest.Start(t, grouptest.Options{Args: tightArgs(policy), ElectionTimeout: 2 * grouptest.SteadyTimeout})
	first := g.AwaitLeader(t)
	s.rewrite(t, first.Client(t))
	first.Kill(t)
	s.check(t, g.AwaitLeader(t).Client(t), twiceAsMany)
	first.Start(t)
	g.AwaitHealthy(t)
	g.Transfer(t, first)
	s.check(t, first.Client(t), twiceAsMany)
}

// A lower limit is met by compression, even if most keys have nothing to compress. Eviction begins only afterwards.
func TestCompressionPrecedesEviction(t *testing.T) {
	skipIfEager(t)
	c := start(t, "--value-compression", "yes", "--maxmemory-policy", "allkeys-random",
		"--value-compression-idle-seconds", "3600").Client(t)
	c.Must(t, "DEBUG", "POPULATE", "50000")
	noise := make([]byte, 50_000)
	for i := range 400 {
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(noise)
		c.Must(t, "SET", fmt.Sprint("noise", i), string(noise))
	}
	c.Must(t, "SELECT", "1")
	const records = 10_000
	shapes[0].store(t, c, records)
	limit := countedMemory(t, c) - records*recordSize/2
	c.Must(t, "CONFIG", "SET", "maxmemory", fmt.Sprint(limit))
	oracle.Eventually(t, "the data fits", func() bool { return countedMemory(t, c) <= limit })
	shapes[0].check(t, c, records)
	c.Must(t, "CONFIG", "SET", "maxmemory", fmt.Sprint(limit-records*recordSize))
	oracle.Eventually(t, "keys are evicted", func() bool { return c.InfoInt(t, "evicted_keys") > 0 })
}

func TestListCompressDepth(t *testing.T) {
	skipIfEager(t)
	c := start(t, "--list-compress-depth", "2", "--list-max-listpack-size", "5").Client(t)
	list := shapes[1]
	shapes[0].store(t, c, 10)
	list.store(t, c, 50)
	wantInfo(t, c, "compressed_values", 10-2*2)
	c.Must(t, "DEBUG", "RELOAD")
	wantInfo(t, c, "compressed_values", 10-2*2)
	c.Must(t, "CONFIG", "RESETSTAT")
	for _, command := range []string{"LPOP list0 7", "RPOP list0", "LPUSH list0 x", "LRANGE list0 -5 -1"} {
		c.Must(t, strings.Fields(command)...)
	}
	wantInfo(t, c, "total_decompressions", 0)
	c.Must(t, "LREM", "list0", "0", record(22))
	wantInfo(t, c, "compressed_values", 10-2*2)
	c.Must(t, "DEL", "list0")
	wantInfo(t, c, "compressed_values", 0)
}

// Lists of up to two nodes have nothing to compress, so only their spare capacity makes the difference.
func TestShortListsAreNoLargerThanInRedis(t *testing.T) {
	skipIfEager(t)
	const records = 6000
	growth := func(bin oracle.Binary, perKey int) int64 {
		s := oracle.Start(t, bin, oracle.Options{Args: []string{"--list-compress-depth", "1"}})
		c, list := s.Client(t), shapes[1]
		list.perKey = perKey
		before := c.InfoInt(t, "used_memory")
		list.store(t, c, records)
		return c.InfoInt(t, "used_memory") - before
	}
	for _, perKey := range []int{5, 8, 12, 15, 18} {
		ours, theirs := growth(oracle.Ours(t), perKey), growth(oracle.Named(t, oracletest.Redis88), perKey)
		if ours > theirs {
			t.Errorf("lists of %d records take %d bytes, and %d in Redis", perKey, ours, theirs)
		}
	}
}

// Long elements and LSET both make nodes larger than any value that is compressed as a whole.
func TestListCompressDepthWithLargeNodes(t *testing.T) {
	skipIfEager(t)
	c := start(t, "--list-compress-depth", "1").Client(t)
	long := func(i int) string { return strings.Repeat(record(i), 100<<(i%3)) }
	for i := range 10 {
		c.Must(t, "RPUSH", "long", long(i))
	}
	wantInfo(t, c, "compressed_values", 8)
	c.Must(t, "EVAL", "for i = 1, 2500 do redis.call('RPUSH', 'grown', 'pending') end", "0")
	for i := 1000; i < 1100; i++ {
		c.Must(t, "LSET", "grown", strconv.Itoa(i), record(i))
	}
	wantInfo(t, c, "compressed_values", 9)
	digest := digestOf(t, c)
	c.Must(t, "DEBUG", "RELOAD")
	wantInfo(t, c, "compressed_values", 9)
	if digestOf(t, c) != digest || string(c.Must(t, "LINDEX", "grown", "1099").Text) != record(1099) {
		t.Error("the data has changed")
	}
	for i := range 10 {
		if string(c.Must(t, "LPOP", "long").Text) != long(i) {
			t.Errorf("element %d has changed", i)
		}
	}

	c.Must(t, "EVAL", "for i = 1, 20 do redis.call('RPUSH', 'long', string.rep('x', 3e6)) end", "0")
	c.Must(t, "CONFIG", "SET", "maxmemory", "20mb")
	if reply, _ := c.Do("LRANGE", "long", "0", "-1"); !strings.Contains(string(reply.Text), "too much memory") {
		t.Errorf("LRANGE: got %.40s", reply)
	}
}

// A pop expands the next node, for which a full stripe has no room.
func TestLargeNodesInAFullStripe(t *testing.T) {
	skipIfEager(t)
	c := start(t, append(clusterArgs(t), "--list-compress-depth", "1", "--stripe-max-size", "32mb")...).Client(t)
	c.Must(t, "CLUSTER", "ADDSLOTSRANGE", "0", "16383") // the keys of a slot share a stripe
	oracle.Eventually(t, "the cluster is up", func() bool {
		return strings.Contains(c.Must(t, "CLUSTER", "INFO").String(), "cluster_state:ok")
	})
	const lists = 20
	for i := range lists {
		c.Must(t, "RPUSH", fmt.Sprint("{l}", i), "first", strings.Repeat("x", 4_000_000), "last")
	}
	for i := range lists {
		if reply, err := c.Do("LPOP", fmt.Sprint("{l}", i)); err != nil {
			t.Fatalf("LPOP %d: %s, %v", i, reply, err)
		}
	}
}

// startCompressed starts a server whose values are compressed after the commands, and stay plain once they are expanded.
func startCompressed(t *testing.T, commands ...[]string) *oracle.Client {
	skipIfEager(t)
	c := start(t, "--value-compression", "yes", "--value-compression-idle-seconds", "3600").Client(t)
	for _, argv := range commands {
		c.Must(t, argv...)
	}
	c.Must(t, "DEBUG", "RELOAD")
	return c
}

func TestHotValueWithoutFreeMemory(t *testing.T) {
	for _, s := range shapes {
		c := startCompressed(t)
		s.store(t, c, s.perKey)
		c.Must(t, "DEBUG", "RELOAD")
		c.Must(t, "CONFIG", "SET", "maxmemory", "1")
		c.Must(t, "CONFIG", "RESETSTAT")
		script := []string{"EVAL", "for i = 1, 1000 do redis.call(unpack(ARGV)) end", "0"}
		c.Must(t, append(script, s.read(s.key(0), s.perKey/2)...)...)
		if n := c.InfoInt(t, "total_decompressions"); n > 50 || c.InfoInt(t, "compressed_values") == 0 {
			t.Errorf("%s: %d decompressions of %s values", s.name, n, c.Info(t, "compressed_values"))
		}
	}
}

func TestCompressedHashKeepsWorking(t *testing.T) {
	c := startCompressed(t, []string{"HSET", "h", "text", record(1), "brief", "x"},
		strings.Fields("HEXPIRE h 1000 FIELDS 1 brief"), strings.Fields("CONFIG SET search-timeout 0"))
	c.Must(t, "FT.CREATE", "i", "SCHEMA", "text", "TEXT")
	oracle.Eventually(t, "the search finds the text", func() bool {
		return strings.Contains(string(c.Must(t, "FT.SEARCH", "i", "warehouse").Raw), record(1))
	})
	c.Must(t, "EXPIRE", "h", "100000")
	c.Must(t, "RENAME", "h", "g")
	if encoding := c.Must(t, "OBJECT", "ENCODING", "g"); string(encoding.Text) != "hashtable" {
		t.Errorf("got the encoding %s", encoding)
	}
	wantInfo(t, c, "compressed_values", 1)
	c.Must(t, "DEBUG", "SET-ACTIVE-EXPIRE", "0")
	c.Must(t, strings.Fields("HPEXPIRE g 100 FIELDS 1 brief")...)
	c.Must(t, "DEBUG", "RELOAD")
	setCompression(t, c, "no")
	c.Must(t, "DEBUG", "SET-ACTIVE-EXPIRE", "1")
	awaitInfo(t, c, "expired_subkeys", "1")
	wantInfo(t, c, "compressed_values", 1)
}

// The decompressed copies that one command holds may not exceed its memory budget, which is 32 MB here.
func TestDecompressionIsBounded(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, "its stripes are too small for the list and the stream, which may share one")
	c := startCompressed(t, []string{"EVAL", `local text = string.rep('x', 60000)
		for i = 1, 600 do
			redis.call('SET', 's' .. i, text)
			redis.call('HSET', 'h' .. i, 'f', text)
			redis.call('RPUSH', 'texts', text)
			redis.call('RPUSH', 'numbers', i)
			redis.call('XADD', 'stream', i, 'f', text)
		end
		redis.call('XGROUP', 'CREATE', 'stream', 'group', 0)
		redis.call('XREADGROUP', 'GROUP', 'group', 'consumer', 'STREAMS', 'stream', '>')`, "0"})
	c.Must(t, "CONFIG", "SET", "maxmemory", "20mb")
	keys := ""
	for i := range 600 {
		keys += fmt.Sprint(" s", i+1)
	}
	for _, command := range []string{
		"MGET" + keys, "BITOP OR result" + keys, "SORT texts ALPHA LIMIT 0 1", "SORT numbers BY s* ALPHA",
		"SORT numbers GET h*->f STORE result", "LRANGE texts 0 -1", "LPOP texts 600", "XRANGE stream - +",
		"DUMP texts", "MIGRATE 127.0.0.1 1 stream 0 1000", "XCLAIM stream group other 0" + strings.ReplaceAll(keys, "s", ""),
		"XINFO STREAM stream FULL COUNT 0",
	} {
		if reply, _ := c.Do(strings.Fields(command)...); !strings.Contains(string(reply.Text), "too much memory") {
			t.Errorf("%.40s: got %.40s", command, reply)
		}
	}
	for _, script := range []string{
		"return #redis.call('XREAD', 'STREAMS', 'stream', 0)[1][2]",
		"return #redis.call('XAUTOCLAIM', 'stream', 'group', 'other', 0, 0, 'COUNT', 1000)[2]",
	} {
		if n, _ := c.Must(t, "EVAL", script, "0").Int(); n == 0 || n == 600 {
			t.Errorf("%s: %d entries", script, n)
		}
	}
	info := c.Must(t, "EVAL", `#!lua flags=allow-oom
		for i = 1, 600 do
			redis.call('HSET', 'h' .. i, 'g', 1)
			redis.call('RPOPLPUSH', 'texts', 'texts')
		end
		return redis.call('INFO', 'memory')`, "0")
	if left := remote.ParseInfo(string(info.Text)).Int("compressed_values"); left < 2000 {
		t.Errorf("a script has expanded all but %d of 2400 values", left)
	}
}

// A hash becomes hot between two reads of a script.
func TestFieldsKeepTheirOrder(t *testing.T) {
	c := startCompressed(t, []string{"EVAL", `for i = 1, 600 do
		redis.call('HSET', 'h', 'field' .. i, 'field' .. i)
		redis.call('HEXPIRE', 'h', 10000 + i, 'FIELDS', 1, 'field' .. i)
	end`, "0"})
	oracle.Eventually(t, "the hash is expanded", func() bool {
		c.Must(t, "EVAL", `local fields = table.concat(redis.call('HKEYS', 'h'))
			for i = 1, 20 do assert(table.concat(redis.call('HVALS', 'h')) == fields) end`, "0")
		return c.InfoInt(t, "compressed_values") == 0
	})
}

// A scan begins on a compressed hash, and goes on after a write has expanded it.
func TestScanContinuesAfterExpansion(t *testing.T) {
	const fields = 600
	c := startCompressed(t, []string{"EVAL", `for i = 1, ARGV[1] do redis.call('HSET', 'h', i, 'the same value') end`,
		"0", strconv.Itoa(fields)})
	wantInfo(t, c, "compressed_values", 1)
	seen := map[string]bool{}
	pages := 0
	for cursor := "0"; pages == 0 || cursor != "0"; pages++ {
		page := c.Must(t, "HSCAN", "h", cursor, "COUNT", "200", "NOVALUES")
		cursor = string(page.Elems[0].Text)
		for _, field := range page.Elems[1].Elems {
			seen[string(field.Text)] = true
		}
		c.Must(t, "HSET", "h", "1", "another value")
	}
	if len(seen) != fields || pages < 3 {
		t.Errorf("%d fields in %d pages, want %d in at least 3", len(seen), pages, fields)
	}
}

// A pipeline of short commands allocates much that cannot be compressed.
func TestPipelineCannotOutrunTheSweep(t *testing.T) {
	skipIfEager(t)
	c := start(t, "--value-compression", "yes", "--maxmemory", "30mb").Client(t)
	c.Must(t, "DEBUG", "POPULATE", "300000")
	const writes = 200
	var pipeline []byte
	for i := range writes {
		pipeline = oracle.AppendCommand(pipeline, "SETRANGE", fmt.Sprint("long", i), "1000000", "x")
	}
	if err := c.Write(pipeline); err != nil {
		t.Fatal(err)
	}
	accepted := 0
	for range writes {
		reply, err := c.Read()
		if err != nil {
			t.Fatal(err)
		}
		if !reply.IsError() {
			accepted++
		}
	}
	if accepted > 30 {
		t.Errorf("%d writes of 1 MB were accepted", accepted)
	}
}

func TestHotPageOfAList(t *testing.T) {
	c := startCompressed(t)
	for i := range 200 {
		c.Must(t, "RPUSH", "feed", record(i))
	}
	c.Must(t, "DEBUG", "RELOAD")
	c.Must(t, "CONFIG", "RESETSTAT")
	c.Must(t, "EVAL", "for i = 1, 100 do redis.call('LRANGE', 'feed', 0, 99) end", "0")
	if n := c.InfoInt(t, "total_decompressions"); n > 50 {
		t.Errorf("%d decompressions", n)
	}
}

func TestImportModeCompresses(t *testing.T) {
	skipIfEager(t)
	c := start(t, "--value-compression", "yes", "--value-compression-idle-seconds", "3600", "--import-mode", "yes",
		"--maxmemory-policy", "allkeys-lru").Client(t)
	const records = 10_000
	shapes[0].store(t, c, records)
	used := countedMemory(t, c)
	c.Must(t, "CONFIG", "SET", "maxmemory", fmt.Sprint(used-records*recordSize/2))
	shapes[0].check(t, c, records)

	c.Must(t, "CONFIG", "SET", "maxmemory", "1")
	oracle.Eventually(t, "writes are refused", func() bool {
		reply, err := c.Do("SET", "probe", "1")
		return err == nil && strings.HasPrefix(string(reply.Text), "OOM")
	})
	wantInfo(t, c, "evicted_keys", 0)
}
