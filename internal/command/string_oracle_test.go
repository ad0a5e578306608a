package command

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// TestStringsAgainstRedis sends random valid and invalid string and bitmap commands to Redis and to the handlers. It
// compares replies, dirty counts, encodings and expiries, and finally the propagated commands.
func TestStringsAgainstRedis(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	oracle := oracletest.Start(t, "--appendonly", "yes", "--appendfsync", "no", "--aof-use-rdb-preamble", "no", "--dir", dir,
		"--enable-debug-command", "yes", "--proto-max-bulk-len", "1048576")
	oracle.Do("DEBUG", "SET-ACTIVE-EXPIRE", "0")
	r := newRunner(t).logged()
	r.c.Cfg.ProtoMaxBulkLen = 1 << 20
	seed := campaign.Seed(t)
	g := lineGen{rand.New(rand.NewPCG(seed, 0))}
	var dirty int64 // difference between the dirty counts of the runner and Redis
	for i := range 6000 {
		if i%50 == 0 {
			renewList(t, r, oracle)
			dirty = r.c.W.Dirty - redisDirty(t, oracle)
		}
		line := g.line()
		if line[0] == "bitop" && line[2] != "list" {
			// If the result is empty, Redis treats an expired destination as deleted by BITOP, and this server treats
			// it as expired. Access the key first, so that it expires on both servers.
			compareKey(t, r, oracle, line[2], "before BITOP")
		}
		if line[0] == "bitfield" {
			compareKey(t, r, oracle, line[1], "before BITFIELD") // propagate any expiration first
		}
		r.c.W.Now = time.Now().UnixMilli()
		logged, changes := len(r.log), r.c.W.Dirty
		want := wire(oracle.Do(line...))
		if got := r.do(line...); got != want {
			t.Fatalf("seed %d: %q: got %q, Redis %q", seed, line, got, want)
		}
		if line[0] == "bitfield" && r.c.W.Dirty == changes {
			// This server propagates a BITFIELD that extends the string and then fails, so that replicas match.
			r.log = r.log[:logged]
		}
		if got, want := r.c.W.Dirty, redisDirty(t, oracle)+dirty; got != want {
			t.Fatalf("seed %d: %q: dirty %d, Redis %d", seed, line, got, want)
		}
		if key := g.key(); key != "list" {
			compareKey(t, r, oracle, key, fmt.Sprintf("seed %d: %q", seed, line))
		}
	}
	got, want := untimed(r.log), untimed(readAOF(t, dir))
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("seed %d: log entry %d: got %q, Redis %q", seed, i, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		t.Errorf("seed %d: %d log entries, Redis has %d", seed, len(got), len(want))
	}
}

// In this sequence SET has an empty value and an expiry time.
func TestEmptyValueWithExpiryAgainstRedis(t *testing.T) {
	campaign.Replay(t, 57169193, TestStringsAgainstRedis)
}

// renewList recreates a non-string key on both servers.
func renewList(t *testing.T, r *runner, oracle *oracletest.Server) {
	t.Helper()
	compareKey(t, r, oracle, "list", "before a new one") // expire the key on both servers first
	oracle.Do("UNLINK", "list")
	oracle.Do("RPUSH", "list", "x")
	logged := len(r.log)
	r.do("unlink", "list")
	r.do("rpush", "list", "x")
	r.log = r.log[:logged]
}

// compareKey compares the encoding of a key and whether it has an expiry.
func compareKey(t *testing.T, r *runner, oracle *oracletest.Server, key, after string) {
	t.Helper()
	c := &r.c
	k := c.W.Space().Key([]byte(key))
	c.W.Lock(c.DB, []keyspace.Key{k})
	defer c.W.Unlock()
	e := c.DB.Lookup(c.W, k, keyspace.NoTouch|keyspace.NoStats|keyspace.NoNotify)
	want := oracle.Do("OBJECT", "ENCODING", key)
	if want.Null != e.IsNil() || (!want.Null && want.Text != e.Encoding().String()) {
		t.Fatalf("%s: encoding of %s differs: exists %v, Redis %+v", after, key, !e.IsNil(), want)
	}
	if want := oracle.Do("PTTL", key).Text; !e.IsNil() && (want != "-1") != e.HasExpiry() {
		t.Fatalf("%s: expiry of %s: %v, Redis has PTTL %s", after, key, e.HasExpiry(), want)
	}
}

func redisDirty(t *testing.T, oracle *oracletest.Server) int64 {
	t.Helper()
	_, rest, _ := strings.Cut(oracle.Do("INFO", "persistence").Text, "rdb_changes_since_last_save:")
	n, err := strconv.ParseInt(strings.TrimSpace(rest[:strings.IndexByte(rest, '\n')]), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// wire returns the RESP encoding of a reply.
func wire(r oracletest.Reply) string {
	switch {
	case r.Null:
		return string(r.Kind) + "-1\r\n"
	case r.Kind == '$':
		return fmt.Sprintf("$%d\r\n%s\r\n", len(r.Text), r.Text)
	case r.Kind == '*':
		s := fmt.Sprintf("*%d\r\n", len(r.Elems))
		for _, e := range r.Elems {
			s += wire(e)
		}
		return s
	default:
		return string(r.Kind) + r.Text + "\r\n"
	}
}

// readAOF returns the commands in the append-only file, except framing commands and those of renewList.
func readAOF(t *testing.T, dir string) (log []string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, "appendonlydir", "*.incr.aof"))
	if len(files) != 1 {
		t.Fatalf("append-only files: %q", files)
	}
	data, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	in := resp.NewReader(bytes.NewReader(data))
	for {
		v, err := in.Read()
		if err == io.EOF {
			return log
		}
		if err != nil {
			t.Fatal(err)
		}
		words := make([]string, len(v.Elems))
		for i, e := range v.Elems {
			words[i] = e.Str
		}
		if !slices.Contains([]string{"SELECT", "MULTI", "EXEC", "UNLINK", "RPUSH"}, words[0]) {
			log = append(log, strings.Join(words, " "))
		}
	}
}

// untimed returns the log without timestamps, which differ slightly between the servers.
func untimed(log []string) []string {
	for i, line := range log {
		words := strings.Split(line, " ") // a value may be empty
		if len(words) > 4 && strings.EqualFold(words[0], "SET") && strings.Contains(strings.ToUpper(line), " PXAT ") {
			words = []string{"SET", words[1], words[2], "PXAT", "0"} // Redis keeps the other options
		}
		n := len(words) - 1
		if n > 1 && (words[0] == "PEXPIREAT" || words[n-1] == "PXAT") && words[n] != "1" {
			log[i] = strings.Join(words[:n], " ")
		}
	}
	return log
}

// lineGen generates commands on a few keys, with values that tend to collide and to hit edge cases.
type lineGen struct{ *rand.Rand }

func (g lineGen) pick(words ...string) string { return words[g.IntN(len(words))] }

func (g lineGen) rarely() bool { return g.IntN(25) == 0 }

func (g lineGen) key() string {
	if g.rarely() {
		return "list"
	}
	return g.pick("a", "b", "c", "d", "e", "f")
}

func (g lineGen) value() string {
	switch g.IntN(8) {
	case 0:
		return ""
	case 1:
		return strings.Repeat(g.pick("x", "\xff", "\x00", "abc"), g.IntN(30))
	case 2:
		return strings.Repeat(g.pick("\x00", "\xff", "ab"), g.IntN(3000))
	case 3:
		return g.pick("9223372036854775807", "-9223372036854775808", "1e400", "0x10", "inf", "nan", "-0", "01", " 1")
	case 4:
		return strconv.FormatFloat(g.NormFloat64()*100, 'g', 1+g.IntN(17), 64)
	case 5:
		b := make([]byte, g.IntN(60))
		for i := range b {
			b[i] = byte(g.Uint32())
		}
		return string(b)
	default:
		return strconv.Itoa(g.IntN(300) - 100)
	}
}

func (g lineGen) int() string {
	if g.rarely() {
		return g.pick("x", "", "1.5", "9223372036854775807", "-9223372036854775808", "9223372036854775808", "1048577", "8388609")
	}
	return strconv.Itoa(g.IntN(200) - 50)
}

func (g lineGen) offset() string { // bit offset
	switch g.IntN(20) {
	case 0:
		return g.int()
	case 1:
		return strconv.Itoa(g.IntN(70000))
	case 2:
		return "#" + g.int()
	}
	return strconv.Itoa(g.IntN(300))
}

func (g lineGen) time() []string {
	switch g.IntN(12) {
	case 0:
		return []string{g.pick("EX", "PX", "EXAT", "PXAT"), g.pick("x", "0", "-1", "9223372036854775807", "9223372036854775")}
	case 1:
		return []string{g.pick("ex", "PERSIST", "KEEPTTL", "px", "GET", "XX", "foo", "")}
	case 2, 3:
		return []string{"PXAT", "1"}
	case 4:
		return []string{"exat", "99999999999"}
	case 5:
		return []string{"pxat", "99999999999999"}
	case 6, 7:
		return []string{g.pick("persist", "keepttl")}
	}
	return []string{g.pick("ex", "px"), "1000000"}
}

func (g lineGen) many(f func() []string, limit int) (words []string) {
	for range g.IntN(limit + 1) {
		words = append(words, f()...)
	}
	return words
}

func (g lineGen) keys(limit int) []string {
	return append([]string{g.key()}, g.many(func() []string { return []string{g.key()} }, limit-1)...)
}

func (g lineGen) setOption() []string {
	// since Redis 8.4, a SET with a past expiry deletes the key
	if t := g.time(); g.IntN(2) == 0 && t[len(t)-1] != "1" {
		return t
	}
	return []string{g.pick("nx", "XX", "get", "GET", "nx", "KEEPTTL")}
}

func (g lineGen) fieldOp() []string {
	kind := g.pick("u", "i") + strconv.Itoa(1+g.IntN(63))
	if g.rarely() {
		kind = g.pick("i64", "i64", "i64", "u64", "i65", "u0", "x8", "", "u", "i-1")
	}
	operand := g.int()
	switch g.IntN(4) {
	case 0:
		operand = strconv.FormatInt(int64(g.Uint64())>>g.IntN(64), 10)
	case 1:
		operand = g.pick("9223372036854775807", "-9223372036854775808", "-9223372036854775807", "-1", "-129", "127", "128")
	}
	switch op := g.pick("overflow", "GET", "set", "INCRBY", "incrby"); {
	case g.rarely():
		return []string{op}
	case op == "overflow":
		return []string{op, g.pick("wrap", "SAT", "fail", "sat", "FAIL")}
	case op == "GET":
		return []string{op, kind, g.offset()}
	default:
		return []string{op, kind, g.offset(), operand}
	}
}

func (g lineGen) lcsOption() []string {
	switch g.IntN(5) {
	case 0:
		return []string{"minmatchlen", g.int()}
	case 1:
		return []string{"withmatchlen"}
	case 2:
		return []string{g.pick("LEN", "len", "foo")}
	}
	return []string{"idx"}
}

// bitRange returns up to three range arguments for BITCOUNT and BITPOS, and rarely an extra argument.
func (g lineGen) bitRange() []string {
	n := g.IntN(4)
	if g.rarely() {
		n = 4
	}
	return []string{g.int(), g.int(), g.pick("bit", "BYTE", "bit", "byte", "bit", "x"), "y"}[:n]
}

func (g lineGen) line() []string {
	k := g.key()
	with := func(more []string, words ...string) []string { return append(words, more...) }
	switch g.IntN(26) {
	case 0, 1:
		return with(g.many(g.setOption, 3), "set", k, g.value())
	case 2:
		return []string{"get", k}
	case 3:
		return []string{g.pick("setex", "psetex"), k, g.pick("100000", "1000000", "0", "-5", "x", "9223372036854775807"), g.value()}
	case 4:
		return []string{g.pick("getset", "setnx", "append"), k, g.value()}
	case 5:
		return with(g.many(g.time, 1), "getex", k)
	case 6:
		return []string{g.pick("getdel", "strlen", "incr", "decr"), k}
	case 7:
		return []string{g.pick("getrange", "substr"), k, g.int(), g.int()}
	case 8, 9:
		return []string{"setrange", k, g.int(), g.value()}
	case 10, 11:
		return []string{g.pick("incrby", "decrby"), k, g.int()}
	case 12:
		return []string{"incrbyfloat", k, g.value()}
	case 13:
		return with(g.keys(5), "mget")
	case 14:
		words := with(g.many(func() []string { return []string{g.key(), g.value()} }, 3), g.pick("mset", "msetnx"), k, g.value())
		if g.rarely() {
			words = append(words, "odd")
		}
		return words
	case 15:
		return with(g.many(g.lcsOption, 3), "lcs", k, g.key())
	case 16, 17:
		return []string{"setbit", k, g.offset(), g.pick("0", "1", "1", "0", "0", "1", "2", "x")}
	case 18:
		return []string{"getbit", k, g.offset()}
	case 19:
		return with(g.bitRange(), "bitcount", k)
	case 20, 21:
		return with(g.bitRange(), "bitpos", k, g.pick("0", "1", "0", "1", "0", "1", "0", "1", "2", "x"))
	case 22, 23:
		return with(g.keys(4), "bitop", g.pick("and", "OR", "xor", "not", "and", "or", "nor"), k)
	default:
		return with(g.many(g.fieldOp, 4), g.pick("bitfield", "bitfield", "bitfield", "bitfield_ro"), k)
	}
}
