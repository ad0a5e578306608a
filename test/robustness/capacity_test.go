package robustness

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

const errFull = "-OOM command not allowed when used memory > 'maxmemory'."

// smallStripes configures eight stripes that are small enough for a test to fill.
var smallStripes = oracle.Options{Args: []string{"--stripe-max-size", "16mb", "--io-threads", "1"}}

// otherAllocator is the reason for skipping stripe limit tests under the race detector. The detector sees only the Go
// heap, so in that build a stripe has a fixed size and large values are stored outside it.
const otherAllocator = "that build has another allocator"

// TestFullStripes fills all stripes. Commands that need memory are rejected without side effects, other commands keep
// working, and deletions free capacity.
func TestFullStripes(t *testing.T) {
	c := oracle.Start(t, oracle.Ours(t), smallStripes).Client(t)
	big := strings.Repeat("x", 100_000)
	c.Must(t, "SET", "string", big)
	c.Must(t, "SETRANGE", "long", "3000000", "x")
	for i := range 2000 {
		c.Must(t, "SADD", "set", "member:"+strconv.Itoa(i))
		c.Must(t, "ZADD", "zset", strconv.Itoa(i), "member:"+strconv.Itoa(i))
	}
	c.Must(t, "RPUSH", "list", "1", "2")
	payload, err := c.Do("DUMP", "set")
	if err != nil {
		t.Fatal(err)
	}
	fill := func(prefix, value string) (n int) { // write until such a key fits in no stripe
		for refused := 0; refused < 200; n++ {
			if reply := must(t, c, "SET", prefix+strconv.Itoa(n), value); reply == errFull {
				refused++
			} else {
				refused = 0
			}
		}
		return n
	}
	n := fill("key:", big[:10_000])
	c.Must(t, "MEMORY", "PURGE")
	// Repeat until the server's background work frees no more space.
	for had, rounds := 0, 0; rounds < 3; time.Sleep(100 * time.Millisecond) {
		if has := fill("", ""); has == had {
			rounds++
		} else {
			had, rounds = has, 0
		}
	}

	before := c.Digest(t)
	for _, command := range [][]string{
		{"SET", "new", "a value"}, {"SET", "string", big + big}, {"APPEND", "string", "x"}, {"SETRANGE", "string", "1", "y"},
		{"SETBIT", "long", "1", "1"}, {"BITFIELD", "long", "SET", "u8", "0", "7"}, {"COPY", "long", "new"},
		{"SADD", "set", "new"}, {"SUNIONSTORE", "new", "set", "none"}, {"ZADD", "zset", "1", "new"},
		{"ZRANGESTORE", "new", "zset", "0", "-1"}, {"LPUSH", "list", "new"}, {"MSET", "new", "x", "newer", "y"},
		{"SORT", "list", "BY", "nosort", "GET", "string", "STORE", "new"}, {"RESTORE", "new", "0", string(payload.Text)},
		{"EVAL", "return redis.pcall('SET', KEYS[1], 'a value')", "1", "new"},
		{"EVAL", "return redis.pcall('SET', 'new', 'a value')", "0"},
	} {
		if reply := must(t, c, command...); reply != errFull {
			t.Errorf("%s: %.200s", command[0], reply)
		}
	}
	c.Must(t, "MULTI")
	c.Must(t, "SET", "new", "a value")
	c.Must(t, "DEL", "string")
	if reply := must(t, c, "EXEC"); reply != "-EXECABORT Transaction discarded because of: "+errFull[1:] {
		t.Errorf("EXEC: %s", reply)
	}
	if after := c.Digest(t); after != before {
		t.Error("a command that was refused has changed something")
	}

	for _, command := range [][]string{
		{"GET", "string"}, {"SUNION", "set", "none"}, {"EXPIRE", "string", "100"}, {"LPOP", "list"},
		{"SREM", "set", "member:1"}, {"UNLINK", "long"},
	} {
		c.Must(t, command...)
	}
	for i := range n {
		c.Must(t, "DEL", "key:"+strconv.Itoa(i))
	}
	for i := range 100 {
		c.Must(t, "SET", "small:"+strconv.Itoa(i), "x")
		c.Must(t, "SET", "again:"+strconv.Itoa(i), big[:10_000])
	}
	c.Must(t, "FLUSHALL")
	c.Must(t, "SETRANGE", "long", "3000000", "x")
}

// Full stripes accept data again after every second key is deleted, even though the free space is fragmented.
func TestFragmentedFreeSpace(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, otherAllocator)
	c := oracle.Start(t, oracle.Ours(t), oracle.Options{Args: []string{"--stripe-max-size", "64mb"}}).Client(t)
	value := strings.Repeat("x", 40_000)
	n := 0
	for refused := 0; refused < 50; n++ { // enough rejections to cover all stripes
		if must(t, c, "SET", strconv.Itoa(n), value) == errFull {
			refused++
		}
	}
	for i := 0; i < n; i += 2 {
		c.Must(t, "DEL", strconv.Itoa(i))
	}
	for i := range n / 4 {
		if reply := must(t, c, "SET", "new:"+strconv.Itoa(i), value); reply != "+OK" {
			t.Fatalf("%d of %d keys were deleted, then %d set: %s", n/2, n, i, reply)
		}
	}
}

func must(t *testing.T, c *oracle.Client, argv ...string) string {
	t.Helper()
	reply, err := c.Do(argv...)
	if err != nil {
		t.Fatalf("%.100q: %v", argv, err)
	}
	return reply.String()
}

// A single command can exceed a stripe's capacity even when the server holds little data.
func TestTooLargeForAStripe(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, otherAllocator)
	c := oracle.Start(t, oracle.Ours(t), smallStripes).Client(t)
	refuses := func(command ...string) {
		t.Helper()
		if reply := must(t, c, command...); reply != errFull {
			t.Errorf("%s: %.200s", command[0], reply)
		}
	}
	fields := []string{"HSET", "k"}
	for i := range 300_000 {
		fields = append(fields, "field:"+strconv.Itoa(i), "value")
	}
	refuses(fields...)
	refuses("SET", "k", strings.Repeat("x", 17_000_000))
	refuses("SETRANGE", "k", "17000000", "x")
	refuses("SETBIT", "k", "200000000", "1")
	refuses("BITFIELD", "k", "SET", "u8", "200000000", "1")
	c.Must(t, "SETRANGE", "long", "8000000", "x")
	refuses("APPEND", "long", strings.Repeat("x", 5_000_000))
	c.Must(t, "DEL", "long")
	for i := range 18_000 {
		c.Must(t, "SADD", "set", strings.Repeat("x", 400)+strconv.Itoa(i))
	}
	refuses("SUNIONSTORE", "set", "set", "none")
	if reply := must(t, c, "EXISTS", "k"); reply != ":0" {
		t.Errorf("k is there: %s", reply)
	}
}

// If the data on disk does not fit, the server logs an error and exits, leaving its files intact.
func TestTooMuchToLoad(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, otherAllocator)
	bin := oracle.Ours(t)
	for _, appendonly := range []string{"no", "yes"} {
		dir := t.TempDir()
		args := []string{"--appendonly", appendonly, "--dir", dir, "--save", "3600 1"}
		run := func(do func(c *oracle.Client)) {
			s, err := oracle.Launch(bin, dir, oracle.Options{Args: args})
			if err != nil {
				t.Fatal(err)
			}
			do(s.Client(t))
			if err := s.Stop(); err != nil {
				t.Error(err)
			}
		}
		run(func(c *oracle.Client) { c.Must(t, "SETRANGE", "k", "17000000", "x") })
		small := append([]string{"--port", "0", "--unixsocket", "s", "--stripe-max-size", "16mb"}, args...)
		exit, text, err := oracle.RunToEnd(bin, dir, "", small...)
		if err != nil {
			t.Fatal(err)
		}
		told := strings.Contains(text, "not enough memory for the value") || strings.Contains(text, "Out of memory")
		if !told || strings.Contains(text, "goroutine") || exit != 1 {
			t.Errorf("appendonly %s: exit %d\n%s", appendonly, exit, text)
		}
		run(func(c *oracle.Client) {
			if reply := must(t, c, "STRLEN", "k"); reply != ":17000001" {
				t.Errorf("appendonly %s: %s", appendonly, reply)
			}
		})
	}
}

// A string is limited to less than 4 GiB, regardless of proto-max-bulk-len.
func TestLongestString(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, otherAllocator)
	c := oracle.Start(t, oracle.Ours(t), smallStripes).Client(t)
	c.Must(t, "CONFIG", "SET", "proto-max-bulk-len", "10gb")
	for _, command := range []struct{ line, reply string }{
		{"SETRANGE k 4294967295 x", "-ERR string exceeds maximum allowed size (proto-max-bulk-len)"},
		{"SETRANGE k 4294967294 x", errFull},
		{"SETBIT k 34359738360 1", "-ERR bit offset is not an integer or out of range"},
		{"SETBIT k 34359738359 1", errFull},
		{"EXISTS k", ":0"},
	} {
		if reply := must(t, c, strings.Fields(command.line)...); reply != command.reply {
			t.Errorf("%s: %s", command.line, reply)
		}
	}
	if err := c.Write([]byte("*2\r\n$3\r\nGET\r\n$4294967296\r\n")); err != nil {
		t.Fatal(err)
	}
	if reply, err := c.Read(); err != nil || reply.String() != "-ERR Protocol error: invalid bulk length" {
		t.Errorf("an argument of 4 GiB: %s, %v", reply, err)
	}
}

// greedyCommands are templates for commands that store much data or need memory for other purposes. The placeholder s#
// is one of several string keys, and likewise for other letters and types. V is a value, V* is many values, and N is a
// number.
const greedyCommands = `
SET s# V|APPEND s# V|SETRANGE s# N V|SETBIT s# N 1|BITFIELD s# SET u8 N 7|BITOP OR s# s# s#|COPY s# s# REPLACE|GETDEL s#
SADD t# V*|SADD t# V*|SUNIONSTORE t# t# t# t#|SUNION t# t#|SDIFFSTORE t# t# t#|SPOP t# N|COPY t# t# REPLACE|SREM t# V*
HSET h# V*|HSET h# V*|COPY h# h# REPLACE|HDEL h# V*|HPEXPIRE h# N FIELDS 1 5
GEOADD z# 1 1 V 2 2 V 3 3 V|ZUNIONSTORE z# 2 z# t#|ZUNION 2 z# t#|ZRANGESTORE z# z# 0 -1|ZPOPMIN z# N
RPUSH l# V*|RPUSH l# V*|LPOP l# N|COPY l# l# REPLACE|SORT l# BY nosort STORE l#|SORT l# BY nosort GET s# GET # STORE l#
LINSERT l# BEFORE 5 V|LMOVE l# l# LEFT RIGHT|LTRIM l# 5 -5|XADD x# * V*|XTRIM x# MAXLEN 5|COPY x# x# REPLACE
RENAME s# s#|RENAME t# t#|RENAME h# h#|PEXPIRE s# N|PEXPIRE t# N|PERSIST h#|DEL s# t# h#|UNLINK z# l# x#|BGSAVE|DUMP t#`

// TestGreedyCommands sends greedyCommands to a server whose stripes are full most of the time.
func TestGreedyCommands(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, otherAllocator)
	s := oracle.Start(t, oracle.Ours(t), smallStripes)
	c, rng, refused := s.Client(t), rand.New(rand.NewPCG(campaign.Seed(t), 0)), 0
	commands := strings.FieldsFunc(greedyCommands, func(r rune) bool { return r == '|' || r == '\n' })
	value := func() string {
		size := 1 + rng.IntN(100)
		if rng.IntN(200) == 0 {
			size = 1 << rng.IntN(22)
		}
		return strings.Repeat(strconv.Itoa(rng.IntN(1_000_000_000)), (size+8)/9)
	}
	for range 3000 {
		var argv []string
		for _, word := range strings.Fields(commands[rng.IntN(len(commands))]) {
			switch {
			case word == "V":
				argv = append(argv, value())
			case word == "V*":
				for range 2 << rng.IntN(12) {
					argv = append(argv, value())
				}
			case word == "N":
				argv = append(argv, strconv.Itoa(rng.IntN(1<<rng.IntN(27)+1)))
			case len(word) == 2 && word[1] == '#':
				argv = append(argv, word[:1]+strconv.Itoa(rng.IntN(60)))
			default:
				argv = append(argv, word)
			}
		}
		reply, err := c.Do(argv...)
		if err == nil && argv[0] == "DUMP" && !reply.Null {
			reply, err = c.Do("RESTORE", "t"+strconv.Itoa(rng.IntN(60)), "0", string(reply.Text), "REPLACE")
		}
		if err != nil {
			t.Fatalf("%.100q: %v", argv, err)
		}
		if reply.String() == errFull {
			refused++
		}
	}
	c.Must(t, "FLUSHALL")
	if refused < 100 {
		t.Errorf("only %d commands were refused: the stripes were not full", refused)
	}
}

// Keys with the same hash tag share a stripe. When that stripe is full, keys in other slots are still accepted.
func TestFullSlot(t *testing.T) {
	o := smallStripes
	o.TCP, o.Args = true, append([]string{"--cluster-enabled", "yes"}, o.Args...)
	c := oracle.Start(t, oracle.Ours(t), o).Client(t)
	c.Must(t, "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	for c.Must(t, "CLUSTER", "INFO"); must(t, c, "SET", "other", "x") != "+OK"; {
		time.Sleep(10 * time.Millisecond)
	}
	value, n := strings.Repeat("x", 50_000), 0
	for must(t, c, "SET", "{tag}"+strconv.Itoa(n), value) != errFull {
		n++
	}
	c.Must(t, "SET", "other", value)
	if reply := must(t, c, "MSET", "{tag}1", "x", "{tag}new", value); reply != errFull {
		t.Errorf("MSET: %s", reply)
	}
	if reply := must(t, c, "CLUSTER", "COUNTKEYSINSLOT", "8338"); reply != ":"+strconv.Itoa(n) {
		t.Errorf("%d keys were set, the slot has %s", n, reply)
	}
	c.Must(t, "DEL", "{tag}1", "{tag}2", "{tag}3")
	c.Must(t, "SET", "{tag}new", value)
}
