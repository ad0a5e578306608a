package differential

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// This file has one test for each intentional difference from Redis, with the reason. The two maps below list what the
// table-driven comparisons must skip as a result. The differences are documented for users in
// docs/reference/differences.md.

// wantedInfo lists the INFO fields that only one server has.
var wantedInfo = map[string]bool{}

// wantedParameters lists the parameters whose defaults differ.
var wantedParameters = map[string]bool{
	"io-threads":               true, // TestDiffIOThreads
	"repl-diskless-sync-delay": true, // TestFirstReplicaDoesNotWait
}

// INFO has the extra fields vermilion_version, because redis_version must name the compatible Redis release,
// connected_backups, because backups are not replicas, event_loops_active, definition_load_errors, and those about
// rollbacks and value compression.
func TestDiffExtraInfoFields(t *testing.T) {
	pair, err := NewHarness(t, 2).conn("")
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range pair {
		info := c.Must(t, "INFO")
		for _, field := range extraInfoFields {
			if strings.Contains(string(info.Text), "\r\n"+field+":") != (i == ours) {
				t.Errorf("%s: %s in INFO: %s", sideNames[i], field, info)
			}
		}
	}
}

// io-threads sets the number of event loops, all of which execute commands, and its default depends on the machine. In
// Redis it sets the number of I/O helpers for a single command thread.
func TestDiffIOThreads(t *testing.T) {
	w := NewHarness(t, 2)
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range pair {
		r := c.Must(t, "CONFIG", "GET", "io-threads")
		if n, ok := r.Elems[1].Int(); !ok || n < 1 || n > 128 {
			t.Errorf("%s: io-threads is %s, want 1 to 128", sideNames[i], r)
		}
	}
}

// Vermilion accepts a sentinel.conf that lists a replica twice. Redis refuses to start with such a file, although it
// can write one: it keeps a known-slave line from an older version and adds a known-replica line.
func TestDiffReplicaKnownTwice(t *testing.T) {
	const config = "sentinel monitor m 127.0.0.1 0 1\nsentinel known-slave m 127.0.0.2 0\nsentinel known-replica m 127.0.0.2 0\n"
	for want, bin := range map[string]oracle.Binary{
		"Duplicate hostname and port for replica.": oracle.Real(t), "Failed opening Unix socket": oracle.Ours(t),
	} {
		dir := t.TempDir()
		if err := os.WriteFile(dir+"/sentinel.conf", []byte(config), 0o600); err != nil {
			t.Fatal(err)
		}
		_, output, err := oracle.RunToEnd(bin, dir, "", "sentinel.conf", "--sentinel", "--port", "0", "--unixsocket", "/nonexistent/s")
		if err != nil || !strings.Contains(output, want) {
			t.Errorf("%s: no %q in the output, %v\n%s", bin.Name, want, err, output)
		}
	}
}

// If a command such as SORT overwrites a key with a list, a client blocked on that key is served. Redis leaves the
// client blocked until the key is deleted and created again.
func TestDiffOverwrittenKeyIsReady(t *testing.T) {
	w := NewHarness(t, 2)
	for i, side := range w.sides {
		dial := func() *oracle.Client {
			c, err := side.Dial()
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { c.Close() })
			return c
		}
		waiting, other := dial(), dial()
		if err := block(side, waiting, []string{"BLPOP", "k", "0"}); err != nil {
			t.Fatalf("%s: %v", sideNames[i], err)
		}
		other.Must(t, "RPUSH", "list", "1")
		other.Must(t, "SET", "k", "x")
		other.Must(t, "SORT", "list", "STORE", "k")
		if n, _ := other.Must(t, "EXISTS", "k").Int(); n != int64(i) {
			t.Errorf("%s: EXISTS is %d", sideNames[i], n)
		}
	}
}

// HELP replies use Vermilion's own wording. They list each subcommand, in the same order as Redis.
func TestDiffHelp(t *testing.T) {
	w := NewHarness(t, 2)
	specs, err := ReadSpecs(w.sides[real])
	if err != nil {
		t.Fatal(err)
	}
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range specs {
		argv := strings.Split(s.Name, "|")
		if len(argv) < 2 || argv[1] != "help" {
			continue
		}
		var subcommands [sides][]string
		for i, c := range pair {
			r, err := c.Do(argv...)
			if err != nil {
				t.Fatal(err)
			}
			if r.IsError() { // for example, CLUSTER HELP outside cluster mode
				subcommands[i] = []string{r.String()}
			}
			for _, line := range r.Elems {
				name, _, _ := strings.Cut(string(line.Text), " ")
				if name != "" {
					subcommands[i] = append(subcommands[i], name)
				}
			}
		}
		// subcommands adopted from Valkey
		subcommands[ours] = slices.DeleteFunc(subcommands[ours], func(name string) bool {
			return !slices.Contains(subcommands[real], name)
		})
		if !slices.Equal(subcommands[ours], subcommands[real]) {
			t.Errorf("%s\n#   ours: %q\n#   real: %q", strings.Join(argv, " "), subcommands[ours], subcommands[real])
		}
	}
}

// The summaries in COMMAND DOCS and the notes in COMMAND INFO use Vermilion's own wording. The tests of package
// cmdtable compare all other fields.
func TestDiffDocs(t *testing.T) {
	w := NewHarness(t, 3)
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range pair {
		docs, _ := field(c.Must(t, "COMMAND", "DOCS", "get"), "get")
		if summary, ok := field(docs, "summary"); !ok || len(summary.Text) < 10 {
			t.Errorf("%s: the summary of GET is %s", sideNames[i], summary)
		}
	}
}

// docs/reference/differences.md names every TestDiff function, and no test that does not exist.
func TestDifferencesAreDocumented(t *testing.T) {
	var source []byte
	files, _ := filepath.Glob("*differences_test.go") // the pattern is valid
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		source = append(source, text...)
	}
	page, err := os.ReadFile("../../docs/reference/differences.md")
	if err != nil {
		t.Fatal(err)
	}
	name := regexp.MustCompile(`TestDiff[A-Z]\w*`)
	var tests []string
	for _, m := range regexp.MustCompile(`(?m)^func (TestDiff[A-Z]\w*)`).FindAllStringSubmatch(string(source), -1) {
		tests = append(tests, m[1])
	}
	told := name.FindAllString(string(page), -1)
	tests = slices.DeleteFunc(tests, func(s string) bool { return s == "TestDifferencesAreDocumented" })
	slices.Sort(tests)
	slices.Sort(told)
	told = slices.Compact(told)
	if !slices.Equal(tests, told) {
		t.Errorf("docs/reference/differences.md names %s; the tests are %s",
			strings.Join(told, " "), strings.Join(tests, " "))
	}
}

// A SET with the GET option that fails after reading the old value replies with only the error.
func TestDiffTwoRepliesToSet(t *testing.T) {
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{})
	c, err := s.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.Must(t, "SET", "k", "v")
	if r, err := c.Do("SET", "k", "w", "IFDEQ", "x", "GET"); err != nil || !r.IsError() {
		t.Errorf("%s, %v", r, err)
	}
	if r := c.Must(t, "GET", "k"); string(r.Text) != "v" {
		t.Errorf("then GET replies %s", r)
	}
}

// Redis keeps the sign of the score -0 only in a skiplist, so servers with different limits would hold different data.
func TestDiffNegativeZero(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "CONFIG", "SET", "zset-max-listpack-entries", "0")
	c.Must(t, "ZADD", "z", "-0", "added", "1", "updated")
	c.Must(t, "ZADD", "z", "-0", "updated")
	c.Must(t, "ZUNIONSTORE", "union", "1", "z", "WEIGHTS", "-1")
	for _, key := range []string{"z", "union"} {
		if r := c.Must(t, "ZRANGE", key, "0", "-1", "WITHSCORES"); strings.Contains(string(r.Raw), "-0") {
			t.Errorf("%s is %s", key, r)
		}
	}
}

// dialOurs starts a Vermilion server and returns a client for it.
func dialOurs(t *testing.T) *oracle.Client {
	c, err := oracle.Start(t, oracle.Ours(t), oracle.Options{}).Dial()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// ARGREP interprets these regular expressions as Go's regexp package does.
func TestDiffArrayExpressions(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "ARSET", "a", "0", "a", "ba", "-", "a\x00b")
	for re, want := range map[string]string{
		`^?a$`: "[0 1]", `\B-`: "[2]", `a\<`: "[0 1 3]", `a$`: "[0 1]",
	} {
		var got []string
		for _, r := range c.Must(t, "ARGREP", "a", "-", "+", "RE", re).Elems {
			got = append(got, string(r.Text))
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s is in %v, not %s", re, got, want)
		}
	}
	if r := c.Must(t, "ARGREP", "a", "-", "+", "RE", `B\x41`, "NOCASE"); len(r.Elems) != 1 {
		t.Errorf(`B\x41 is in %s`, r)
	}
	if r, err := c.Do("ARGREP", "a", "-", "+", "RE", "(a{200}){200}"); err != nil || !r.IsError() {
		t.Errorf("40000 repetitions: %s, %v", r, err)
	}
}

// An array's directory grows with the number of slices, regardless of their indexes.
func TestDiffArrayDirectory(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "ARMSET", "a", "0", "x", "18446744073709551614", "y")
	info := c.Must(t, "ARINFO", "a").Elems
	if size, _ := strconv.Atoi(string(info[9].Text)); size < 2 || size > 1000 {
		t.Errorf("directory-size is %d", size)
	}
	if n := string(info[11].Text); n != "0" {
		t.Errorf("super-dir-entries is %s", n)
	}
}

// The time to compute an array's digest does not depend on how far apart its indexes are.
func TestDiffArrayDigest(t *testing.T) {
	c := dialOurs(t)
	seen := map[string]bool{}
	for _, i := range []string{"1", "1048576", "1048577", "1048578", "18446744073709551614"} {
		c.Must(t, "ARMSET", "a", i, "x")
		digest := string(c.Must(t, "DEBUG", "DIGEST-VALUE", "a").Elems[0].Text)
		if seen[digest] {
			t.Errorf("%s makes no difference", i)
		}
		seen[digest] = true
	}
}

// streamWithDuplicateID returns a DUMP payload, without its footer, for a stream that has two entries with the same ID.
func streamWithDuplicateID() string {
	id, pairs := rdb.StreamID{Ms: 1}, [][]byte{[]byte("f"), []byte("v")}
	w := rdb.NewWriter(nil, rdb.WriteOptions{})
	w.Type(rdb.TypeStream2)
	w.Len(1)
	w.PackedEntries(id, streampack.Append(streampack.New(nil, pairs), id, id, pairs))
	// Length, last ID, first ID, maximum deleted ID, entries added, number of groups.
	for _, n := range []uint64{2, 1, 0, 1, 0, 0, 0, 2, 0} {
		w.Len(n)
	}
	return string(w.Take())
}

// Vermilion does not store streams in a radix tree. For up to 4096 blocks, XINFO STREAM reports the number of nodes
// that Redis's tree would have. Beyond that it reports an estimate, because an exact count would block other clients.
func TestDiffRadixTreeNodes(t *testing.T) {
	const blocks = 6000
	w := NewHarness(t, 2)
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	var nodes [sides]int64
	for i, c := range pair {
		commands := [][]string{{"CONFIG", "SET", "stream-node-max-entries", "1"}}
		for n := range blocks {
			commands = append(commands, []string{"XADD", "s", fmt.Sprintf("%d-1", 1_700_000_000_000+n*137), "f", "v"})
		}
		if _, err := pipeline(c, commands...); err != nil {
			t.Fatal(err)
		}
		r, _ := field(c.Must(t, "XINFO", "STREAM", "s"), "radix-tree-nodes")
		nodes[i], _ = r.Int()
		c.Must(t, "CONFIG", "SET", "stream-node-max-entries", "100")
	}
	if a, b := nodes[ours], nodes[real]; a < b*9/10 || a > b*11/10 {
		t.Errorf("ours: %d nodes, real: %d", a, b)
	}
}

// RESTORE always validates a payload in depth, even if its checksum is correct and regardless of sanitize-dump-payload.
// The four payloads have a truncated last byte, a NaN score, a duplicate field and a duplicate stream entry.
func TestDiffDamagedPayload(t *testing.T) {
	w := NewHarness(t, 2)
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	const footer = "\x0a\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	for i, c := range pair {
		c.Must(t, "DEBUG", "SET-SKIP-CHECKSUM-VALIDATION", "1")
		c.Must(t, "CONFIG", "SET", "sanitize-dump-payload", "no")
		want := [sides]string{ours: "-ERR Bad data format", real: "+OK"}[i]
		for _, value := range []string{
			"\x00\x05hell",
			"\x11\x0f\x0f\x00\x00\x00\x02\x00\x81m\x02\x83abc\x04\xff",
			"\x10\x11\x11\x00\x00\x00\x04\x00\x81f\x02\x01\x01\x81f\x02\x02\x01\xff",
			streamWithDuplicateID(),
		} {
			if r, err := c.Do("RESTORE", "damaged", "0", value+footer, "REPLACE"); err != nil || r.String() != want {
				t.Errorf("%s: %q: %s, %v, want %s", sideNames[i], value, r, err, want)
			}
		}
		c.Must(t, "DEL", "damaged")
		c.Must(t, "DEBUG", "SET-SKIP-CHECKSUM-VALIDATION", "0")
		c.Must(t, "CONFIG", "SET", "sanitize-dump-payload", "yes")
	}
}

// Vermilion rounds sine, cosine and arcsine correctly, and the C library nearly always does. A few distances therefore
// differ in the last digit. The difference is visible only when a distance is stored at full precision, as a score.
func TestDiffStoredDistance(t *testing.T) {
	const members, searches = 1000, 10
	w := NewHarness(t, 2)
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	scores := []string{"ZMSCORE", "to"}
	for m := range members {
		scores = append(scores, strconv.Itoa(m))
	}
	stored, differ := 0, 0
	for _, r := range regions {
		r.fill(t, random, pair, members)
		for range searches {
			search := slices.Concat([]string{"GEOSEARCHSTORE", "to", r.name, "FROMLONLAT"}, r.center(random),
				[]string{"BYRADIUS", "30000", "km", "STOREDIST"})
			var distances [sides][]oracle.Reply
			for i, c := range pair {
				c.Must(t, search...)
				distances[i] = c.Must(t, scores...).Elems
			}
			for m, d := range distances[ours] {
				want := distances[real][m]
				if want.Null { // Redis misses members; see TestDiffGeoEdges
					continue
				}
				stored++
				if string(d.Text) == string(want.Text) {
					continue
				}
				differ++
				a, _ := strconv.ParseFloat(string(d.Text), 64)
				b, _ := strconv.ParseFloat(string(want.Text), 64)
				if !(math.Abs(a-b) <= 5e-16*b) { // two units in the last place
					t.Errorf("%q: member %d: %s km, want %s", search, m, d, want)
				}
			}
		}
	}
	if differ > stored/200 {
		t.Errorf("%d of %d distances differ", differ, stored)
	}
}

// Lua functions cannot be serialized to bytecode.
func TestDiffLuaDump(t *testing.T) {
	w := NewHarness(t, 2)
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	const script = "local code = string.dump(function() end) return {code:sub(1, 4), #code > 4 and 1 or 0, (loadstring(code))}"
	for i, c := range pair {
		want := [sides]string{ours: `*[$"\x1bLua" :0]`, real: `*[$"\x1bLua" :1]`}[i]
		if r, err := c.Do("EVAL", script, "0"); err != nil || r.String() != want {
			t.Errorf("%s: %s, %v, want %s", sideNames[i], r, err, want)
		}
	}
}

// Changes that setfenv makes to the global environment end with the script, and proxies have no finalizers.
func TestDiffLuaDeprecated(t *testing.T) {
	const finalizer = "local n = 0 getmetatable(newproxy(true)).__gc = function() n = 1 end collectgarbage() return n"
	for i, bin := range [sides]oracle.Binary{ours: oracle.Ours(t), real: defaultReference(t)} {
		c := oracle.Start(t, bin, oracle.Options{Args: []string{"--lua-enable-deprecated-api", "yes"}}).Client(t)
		for _, step := range []struct {
			script string
			want   [sides]string
		}{
			{finalizer, [sides]string{ours: ":0", real: ":1"}},
			{"return setfenv(0, {})", [sides]string{ours: "$(null)", real: "$(null)"}},
			{"return tostring(1)", [sides]string{ours: `$"1"`, real: "-ERR"}},
		} {
			if r, err := c.Do("EVAL", step.script, "0"); err != nil || !strings.HasPrefix(r.String(), step.want[i]) {
				t.Errorf("%s: %s: %s, %v, want %s", sideNames[i], step.script, r, err, step.want[i])
			}
		}
	}
}

// Inexact math functions occasionally differ from Redis by a few units in the last place.
func TestDiffLuaLastDigit(t *testing.T) {
	w := NewHarness(t, 2)
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	const script = `
		local out = {}
		for _, f in ipairs{'exp', 'log', 'log10', 'sin', 'cos', 'tan', 'atan', 'sinh', 'tanh'} do
			for i = 1, 200 do out[#out+1] = string.format('%.17g', math[f](i * 0.137)) end
		end
		for i = 1, 200 do
			for j = -20, 20 do out[#out+1] = string.format('%.17g', (i * 0.37) ^ (j * 1.3)) end
			out[#out+1] = string.format('%.17g', i ^ (i % 9)) -- exact
		end
		return out`
	a, b := pair[ours].Must(t, "EVAL", script, "0").Elems, pair[real].Must(t, "EVAL", script, "0").Elems
	if len(a) != len(b) || len(a) == 0 {
		t.Fatalf("%d and %d numbers", len(a), len(b))
	}
	for i := range a {
		x, _ := strconv.ParseFloat(string(a[i].Text), 64)
		y, _ := strconv.ParseFloat(string(b[i].Text), 64)
		if off := math.Abs(x-y) / math.Abs(y); off > 2e-15 {
			t.Errorf("number %d: ours %s, real %s", i, a[i].Text, b[i].Text)
		}
	}
}

// The slow log attributes a slow command in a script to the client that runs the script.
func TestDiffSlowlogOfScripts(t *testing.T) {
	w := NewHarness(t, 2)
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range pair {
		c.Must(t, "CONFIG", "SET", "slowlog-log-slower-than", "0")
		c.Must(t, "EVAL", "return redis.call('get', 'a')", "0")
		for _, e := range c.Must(t, "SLOWLOG", "GET", "10").Elems {
			if string(e.Elems[3].Elems[0].Text) == "get" && (len(e.Elems[4].Text) == 0) != (i == real) {
				t.Errorf("%s: of %s", sideNames[i], e.Elems[4])
			}
		}
		c.Must(t, "CONFIG", "SET", "slowlog-log-slower-than", "10000")
	}
}

// An expired hash field is invisible even before it has been removed.
func TestDiffExpiredField(t *testing.T) {
	w := NewScriptHarness(t, 2, Script{Real: oracletest.Redis8})
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range pair {
		c.Must(t, "DEBUG", "SET-ACTIVE-EXPIRE", "0")
		c.Must(t, "HSET", "h", "stays", "1")
		c.Must(t, "HSETEX", "h", "PX", "1", "FIELDS", "2", "a", "1", "b", "1")
		time.Sleep(5 * time.Millisecond)
		got := c.Must(t, "HSET", "h", "a", "2").String() + c.Must(t, "HEXPIRE", "h", "100", "FIELDS", "1", "b").String()
		if want := [sides]string{ours: ":1*[:-2]", real: ":0*[:1]"}[i]; got != want {
			t.Errorf("%s: %s, want %s", sideNames[i], got, want)
		}
	}
}

// MIGRATE keeps the key if the target does not speak RESP, whatever the target replies.
func TestDiffMigrateToStranger(t *testing.T) {
	skipInGroup(t, "it refuses MIGRATE")
	w := NewHarness(t, 2)
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range pair {
		host, port := serveHTTP(t)
		c.Must(t, "SET", "k", "v")
		r, err := c.Do("MIGRATE", host, port, "k", "0", "9000")
		want := [sides]string{ours: "-IOERR error or timeout reading to target instance", real: "+OK"}[i]
		if err != nil || r.String() != want {
			t.Errorf("%s: %s, %v", sideNames[i], r, err)
		}
		if n, _ := c.Must(t, "EXISTS", "k").Int(); (n == 1) != (i == ours) {
			t.Errorf("%s: EXISTS is %d", sideNames[i], n)
		}
	}
}

// serveHTTP answers every connection as a web server would.
func serveHTTP(t *testing.T) (host, port string) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			conn.Read(make([]byte, 4096))
			io.WriteString(conn, "HTTP/1.1 400 Bad Request\r\n\r\n")
			conn.Close()
		}
	}()
	host, port, _ = net.SplitHostPort(ln.Addr().String())
	return host, port
}

// startTLS starts both servers with a TLS port and a certificate. It returns control connections, the TLS ports and a
// client configuration.
func startTLS(t *testing.T, args ...string) (control [sides]*oracle.Client, ports [sides]string, client *tls.Config) {
	t.Helper()
	a := certtest.NewAuthority(t)
	p := a.IssueRSA("server")
	args = append([]string{"--tls-cert-file", p.Cert, "--tls-key-file", p.Key, "--tls-auth-clients", "no"}, args...)
	for i, bin := range [sides]oracle.Binary{ours: oracle.Ours(t), real: defaultReference(t)} {
		port, err := oracletest.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		ports[i] = strconv.Itoa(port)
		control[i] = oracle.Start(t, bin, oracle.Options{Args: append(args, "--tls-port", ports[i])}).Client(t)
	}
	return control, ports, &tls.Config{InsecureSkipVerify: true}
}

// Go's TLS library cannot restrict TLS 1.3 cipher suites or choose between client and server preference, and it lacks
// AES256-SHA256. It offers weak ciphers only if they are configured.
func TestDiffTLSCiphers(t *testing.T) {
	control, ports, client := startTLS(t)
	for i := range control {
		for _, c := range []struct {
			set     []string
			offered []uint16 // TLS 1.2 suites; nil means TLS 1.3 with Go's defaults
			want    [sides]uint16
		}{
			{[]string{"tls-ciphersuites", "TLS_AES_256_GCM_SHA384"}, nil,
				[sides]uint16{ours: tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, real: tls.TLS_AES_256_GCM_SHA384}},
			{[]string{"tls-ciphersuites", ""}, []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA256},
				[sides]uint16{real: tls.TLS_RSA_WITH_AES_128_CBC_SHA256}},
			{[]string{"tls-ciphers", "AES128-SHA:ECDHE-RSA-AES128-GCM-SHA256", "tls-prefer-server-ciphers", "yes"},
				[]uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256},
				[sides]uint16{ours: tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, real: tls.TLS_RSA_WITH_AES_128_CBC_SHA}},
		} {
			control[i].Must(t, append([]string{"CONFIG", "SET"}, c.set...)...)
			config := client.Clone()
			if c.offered != nil {
				config.CipherSuites, config.MaxVersion = c.offered, tls.VersionTLS12
			}
			var got uint16
			if conn, err := tls.Dial("tcp", "127.0.0.1:"+ports[i], config); err == nil {
				got = conn.ConnectionState().CipherSuite
				conn.Close()
			}
			if got != c.want[i] {
				t.Errorf("%s, %s: %s, want %s", sideNames[i], c.set, tls.CipherSuiteName(got), tls.CipherSuiteName(c.want[i]))
			}
		}
		r, err := control[i].Do("CONFIG", "SET", "tls-ciphers", "AES256-SHA256")
		if err != nil || r.IsError() != (i == ours) {
			t.Errorf("%s: AES256-SHA256: %s, %v", sideNames[i], r, err)
		}
	}
}

// Vermilion rejects a private key that does not match the certificate. Redis accepts a key of a different algorithm,
// after which no client can connect.
func TestDiffTLSForeignKey(t *testing.T) {
	control, _, _ := startTLS(t)
	key := certtest.NewAuthority(t).Issue("other").Key
	for i, c := range control {
		if r, err := c.Do("CONFIG", "SET", "tls-key-file", key); err != nil || r.IsError() != (i == ours) {
			t.Errorf("%s: %s, %v", sideNames[i], r, err)
		}
	}
}

// Go cannot load some files that OpenSSL can. The log then has the command that helps.
func TestDiffTLSFilesOfOpenSSL(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip(err)
	}
	const create = "req -x509 -nodes -subj /CN=server -keyout plain.key -out c.crt -newkey "
	const encrypt = create + "rsa:2048;pkcs8 -topk8 -in plain.key -passout pass:phrase -out c.key "
	for script, remedy := range map[string]string{
		create + "rsa-pss;pkey -in plain.key -out c.key": "openssl req",
		encrypt + "-v1 PBE-SHA1-3DES":                    "openssl pkcs8",
		encrypt + "-scrypt":                              "openssl pkcs8",
		encrypt + ";x509 -in c.crt -trustout -out c.crt": "openssl storeutl",
	} {
		dir := t.TempDir()
		for line := range strings.SplitSeq(script, ";") {
			cmd := exec.Command("openssl", strings.Fields(line)...)
			cmd.Dir = dir
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("openssl %s: %v\n%s", line, err, out)
			}
		}
		args := []string{"--tls-cert-file", filepath.Join(dir, "c.crt"), "--tls-key-file", filepath.Join(dir, "c.key"),
			"--tls-key-file-pass", "phrase", "--tls-auth-clients", "no", "--tls-ca-cert-dir", t.TempDir(),
			"--tls-replication", "yes"}
		oracle.Start(t, defaultReference(t), oracle.Options{Args: args})
		s, err := oracle.Launch(oracle.Ours(t), dir, oracle.Options{Args: args})
		if err == nil {
			err = s.Stop()
		}
		if err == nil || !strings.Contains(err.Error(), remedy) {
			t.Errorf("%s: got %v, want a refusal with %q", script, err, remedy)
		}
	}
}

// A single CONFIG SET can switch a port from TLS to plaintext, with the parameters in any order. Redis opens the new
// listener before it closes the old one.
func TestDiffPortsChangeHands(t *testing.T) {
	control, ports, _ := startTLS(t)
	for i, c := range control {
		if r, err := c.Do("CONFIG", "SET", "port", ports[i], "tls-port", "0"); err != nil || r.IsError() != (i == real) {
			t.Errorf("%s: %s, %v", sideNames[i], r, err)
		}
	}
}

// Vermilion rejects an AOF that selects a nonexistent database. The commands would otherwise overwrite keys in another
// database.
func TestDiffLogOfMoreDatabases(t *testing.T) {
	for want, bin := range map[string]oracle.Binary{
		"DB index is out of range' after processing the command 'select'": oracle.Real(t),
		`the commands are for database 16, and the server has 16`:         oracle.Ours(t),
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "appendonly.aof"), commandsOf(t, "SET a 1\nSELECT 16\nSET a 2"), 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := oracle.Launch(bin, dir, oracle.Options{Args: []string{"--appendonly", "yes"}})
		text := s.Log.Tail()
		if err == nil {
			_ = s.Abort()
		}
		if !strings.Contains(text, want) || (err == nil) != (bin.Name == "real") {
			t.Errorf("%s: %v, want %q in the log:\n%s", bin.Name, err, want, text)
		}
	}
}

// A rewritten configuration file reproduces the running configuration, even if included files contain other values.
// Redis duplicates the users from included files and then fails to start.
func TestDiffRewriteWithIncludes(t *testing.T) {
	for name, changes := range map[string][][]string{
		"nothing":              nil,
		"a user":               {{"ACL", "SETUSER", "alice", "off"}},
		"a user goes":          {{"ACL", "DELUSER", "alice"}, {"ACL", "SETUSER", "bob", "on", ">secret", "+get"}},
		"a value is left":      {{"CONFIG", "SET", "maxmemory", "0", "save", "1 1 2 2", "masterauth", ""}},
		"the master is left":   {{"REPLICAOF", "NO", "ONE"}},
		"the directory is new": {{"CONFIG", "SET", "dir", "other"}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, bin := range []oracle.Binary{oracle.Ours(t), oracle.Real(t)} {
				before, after, err := rewriteAndRestart(t, bin, changes)
				switch {
				case bin.Name == "real" && err == nil && before == after:
					t.Errorf("the real server starts as it was: there is no difference")
				case bin.Name == "ours" && (err != nil || before != after):
					t.Errorf("%v, before\n%s\nafter\n%s", err, before, after)
				}
			}
		})
	}
}

// rewriteAndRestart returns a server's settings before and after it restarts from the file that CONFIG REWRITE wrote.
func rewriteAndRestart(t *testing.T, bin oracle.Binary, changes [][]string) (before, after string, err error) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"redis.conf": "maxmemory 1mb\ninclude more.conf\nhz 20\n",
		"more.conf":  "user alice on nopass ~* +@all\nmaxmemory 2mb\nmasterauth x\nreplicaof 127.0.0.1 1\nrename-command ECHO any\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(dir, "other"), 0o700); err != nil {
		t.Fatal(err)
	}
	bin.Args = []string{"redis.conf"}
	state := func(s *oracle.Server) (text string) {
		c := s.Client(t)
		for _, ask := range [][]string{{"ACL", "LIST"}, {"CONFIG", "GET", "maxmemory", "masterauth", "replicaof", "hz"}, {"any", "x"}} {
			text += c.Must(t, ask...).String() + "\n"
		}
		// a default flag that appears only for explicitly declared users
		return strings.ReplaceAll(text, " sanitize-payload", "")
	}
	s, err := oracle.Launch(bin, dir, oracle.Options{})
	if err != nil {
		t.Fatal(err)
	}
	c := s.Client(t)
	for _, argv := range append(changes, []string{"CONFIG", "REWRITE"}) {
		c.Must(t, argv...)
	}
	before = state(s)
	if err := s.Abort(); err != nil {
		t.Error(err)
	}
	if s, err = oracle.Launch(bin, dir, oracle.Options{}); err != nil {
		return before, "", err
	}
	after = state(s)
	return before, after, s.Abort()
}

// tinyModule is the smallest module that Redis loads.
const tinyModule = `
int RedisModule_OnLoad(void *ctx, void **argv, int argc) {
	int (*api)(const char *, void *) = *(int (**)(const char *, void *))ctx;
	void (*name)(void *, const char *, int, int);
	api("RedisModule_SetModuleAttribs", &name);
	name(ctx, "tiny", 1, 1);
	return 0;
}`

// Rewritten files keep their permissions, and symbolic links to them are preserved.
func TestDiffRewrittenFilesStay(t *testing.T) {
	files := map[string][]string{"redis.conf": {"CONFIG", "REWRITE"}, "users.acl": {"ACL", "SAVE"}}
	for _, bin := range []oracle.Binary{oracle.Real(t), oracle.Ours(t)} {
		dir := t.TempDir()
		if err := os.Mkdir(dir+"/kept", 0o700); err != nil {
			t.Fatal(err)
		}
		for name := range files {
			if err := errors.Join(
				os.WriteFile(dir+"/kept/"+name, nil, 0o640), os.Chmod(dir+"/kept/"+name, 0o640),
				os.Symlink("kept/"+name, dir+"/"+name),
			); err != nil {
				t.Fatal(err)
			}
		}
		s, err := oracle.Launch(bin, dir, oracle.Options{
			ConfigFile: "maxclients 100\n", Args: []string{"--aclfile", dir + "/users.acl"},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Kill()
		for name, command := range files {
			s.Client(t).Must(t, command...)
			info, err := os.Lstat(dir + "/" + name)
			if err != nil {
				t.Fatal(err)
			}
			linked := info.Mode()&os.ModeSymlink != 0
			info, err = os.Stat(dir + "/" + name)
			if err != nil || info.Size() == 0 {
				t.Fatalf("%s: %s was not written (%v)", bin.Name, name, err)
			}
			if kept := linked && info.Mode().Perm() == 0o640; kept != (bin.Name == "ours") {
				t.Errorf("%s: %s is a link: %v, has mode %v", bin.Name, name, linked, info.Mode())
			}
		}
	}
}

// COPY works on sketches. In Redis it fails, because the module does not implement the copy callback.
func TestDiffSketchCopy(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "CMS.INITBYDIM", "cms", "10", "2")
	c.Must(t, "TOPK.RESERVE", "topk", "10")
	c.Must(t, "TDIGEST.CREATE", "digest")
	for _, key := range []string{"cms", "topk", "digest"} {
		if r := c.Must(t, "COPY", key, key+":copy"); r.String() != ":1" {
			t.Errorf("COPY %s: %s", key, r)
		}
	}
}

// A count-min sketch that would need more than 4 GiB is rejected at creation.
func TestDiffSketchSize(t *testing.T) {
	r, err := dialOurs(t).Do("CMS.INITBYDIM", "a", "4294967296", "3")
	if err != nil || r.String() != "-CMS: Insufficient memory to create the key" {
		t.Errorf("%s, %v", r, err)
	}
}

// A command whose reply would exceed the per-command limits returns an error.
func TestDiffBudget(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "VADD", "v", "VALUES", "1", "1", "e")
	r, err := c.Do("VRANDMEMBER", "v", "-1000000000000")
	if err != nil || !strings.HasPrefix(r.String(), "-ERR reply too large") {
		t.Errorf("%s, %v", r, err)
	}
}

func TestDiffModules(t *testing.T) {
	gcc := oracletest.Program(t, "gcc")
	source, module := filepath.Join(t.TempDir(), "tiny.c"), filepath.Join(t.TempDir(), "tiny.so")
	if err := os.WriteFile(source, []byte(tinyModule), 0o600); err != nil {
		t.Fatal(err)
	}
	if text, err := exec.Command(gcc, "-shared", "-fPIC", "-o", module, source).CombinedOutput(); err != nil {
		t.Fatalf("gcc: %v\n%s", err, text)
	}
	want := [sides]string{ours: "-ERR Error loading the extension. Please check the server logs.", real: "+OK"}
	for i, bin := range [sides]oracle.Binary{ours: oracle.Ours(t), real: defaultReference(t)} {
		c := oracle.Start(t, bin, oracle.Options{Args: []string{"--enable-module-command", "yes"}}).Client(t)
		if r, err := c.Do("MODULE", "LOAD", module); err != nil || r.String() != want[i] {
			t.Errorf("%s: %s, %v", sideNames[i], r, err)
		}
	}
}

// SCRIPT LOAD protects a script from eviction, even if EVAL has already cached it.
func TestDiffLoadedScriptStays(t *testing.T) {
	evicted := func(bin oracle.Binary) bool {
		c := oracle.Start(t, bin, oracle.Options{}).Client(t)
		c.Must(t, "EVAL", "return 'loaded'", "0")
		sha := string(c.Must(t, "SCRIPT", "LOAD", "return 'loaded'").Text)
		for i := range 500 {
			c.Must(t, "EVAL", fmt.Sprintf("return %d", i), "0")
		}
		r, err := c.Do("EVALSHA", sha, "0")
		return err != nil || r.IsError()
	}
	if !evicted(defaultReference(t)) || evicted(oracle.Ours(t)) {
		t.Error("the servers do not differ as expected")
	}
}

// CLIENT LIST accepts multiple filters, as in Valkey.
func TestDiffClientFilters(t *testing.T) {
	for i, bin := range [sides]oracle.Binary{ours: oracle.Ours(t), real: defaultReference(t)} {
		c := oracle.Start(t, bin, oracle.Options{}).Client(t)
		id := string(c.Must(t, "CLIENT", "ID").Raw[1:])
		r, err := c.Do("CLIENT", "LIST", "TYPE", "normal", "ID", strings.TrimSpace(id))
		if err != nil || r.IsError() != (i == real) {
			t.Errorf("%s: %s, %v", sideNames[i], r, err)
		}
	}
}

// DUMP uses the oldest RDB version that can represent the value, so that older servers can restore it.
func TestDiffDumpVersion(t *testing.T) {
	c := oracle.Start(t, oracle.Ours(t), oracle.Options{}).Client(t)
	real := oracle.Start(t, oracle.Newer(t, oracletest.Redis8), oracle.Options{}).Client(t)
	for i, c := range []*oracle.Client{c, real} {
		c.Must(t, "SET", "k", "v")
		payload := c.Must(t, "DUMP", "k").Text
		if version := payload[len(payload)-10]; version != []byte{10, 12}[i] {
			t.Errorf("%s: version %d", sideNames[i], version)
		}
		real.Must(t, "RESTORE", "copy", "0", string(payload), "REPLACE")
	}
}

// XREADGROUP CLAIM takes entries with the same delivery time in the order of their IDs.
func TestDiffClaimOrder(t *testing.T) {
	for i, bin := range []oracle.Binary{oracle.Ours(t), oracle.Newer(t, oracletest.Redis88)} {
		c := oracle.Start(t, bin, oracle.Options{}).Client(t)
		var reply string
		for _, line := range []string{
			"XADD s 1 f first", "XADD s 2 f second", "XGROUP CREATE s g $", "XCLAIM s g c 0 2 1 TIME 1000 FORCE",
			"XREADGROUP GROUP g c COUNT 1 CLAIM 0 STREAMS s >",
		} {
			reply = c.Must(t, strings.Fields(line)...).String()
		}
		if want := [sides]string{ours: "first", real: "second"}[i]; !strings.Contains(reply, want) {
			t.Errorf("%s claims %s, want the %s entry", bin.Name, reply, want)
		}
	}
}

// For a database with many keys, INFO keysizes extrapolates from a sample.
func TestDiffKeysizes(t *testing.T) {
	const keys = 50_000
	c := oracle.Start(t, oracle.Ours(t), oracle.Options{Args: []string{"--enable-debug-command", "yes"}}).Client(t)
	c.Must(t, "DEBUG", "POPULATE", fmt.Sprint(keys), "key", "100")
	var count int
	_, text, _ := strings.Cut(string(c.Must(t, "INFO", "keysizes").Text), "db0_distrib_strings_sizes:")
	if _, err := fmt.Sscanf(text, "64=%d", &count); err != nil || count == keys || count < keys*9/10 || count > keys*11/10 {
		t.Errorf("%d keys are counted in %q, %v", count, text, err)
	}
}

// A pattern that matches no Redis parameter also matches parameters that only Vermilion or Valkey has.
func TestDiffParameterPatterns(t *testing.T) {
	for i, bin := range []oracle.Binary{oracle.Ours(t), oracle.Newer(t, oracletest.Redis8)} {
		c := oracle.Start(t, bin, oracle.Options{}).Client(t)
		if found := len(c.Must(t, "CONFIG", "GET", "metrics-*").Elems) != 0; found != (i == ours) {
			t.Errorf("%s: metrics-* finds something: %v", bin.Name, found)
		}
	}
}

// A client name may not contain a NUL byte. The bytes after it could otherwise inject a newline and a fake line into
// CLIENT LIST.
func TestDiffNameWithNUL(t *testing.T) {
	for i, bin := range []oracle.Binary{oracle.Ours(t), oracle.Newer(t, oracletest.Redis8)} {
		c := oracle.Start(t, bin, oracle.Options{}).Client(t)
		r, err := c.Do("CLIENT", "SETNAME", "a\x00 user=nobody\nid=1")
		if err != nil || r.IsError() != (i == ours) {
			t.Errorf("%s: %s, %v", bin.Name, r, err)
		}
	}
}

// CLUSTER SLOT-STATS counts the bytes that a transaction's client actually receives. Redis and Valkey count the replies
// within EXEC again for each command, and omit the replies to the commands before EXEC.
func TestDiffTransactionBytes(t *testing.T) {
	nodes := (&Script{Cluster: true}).nodes(t)
	pair, err := newProcesses(t, 2, oracle.Ours(t), oracle.Newer(t, oracletest.Valkey9), nodes, false).conn("")
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range pair {
		c.Must(t, "CONFIG", "SET", "cluster-slot-stats-enabled", []string{"net", "yes"}[i])
		c.Must(t, "MULTI")
		c.Must(t, "SET", "{06S}a", "1")
		c.Must(t, "GET", "{06S}a")
		c.Must(t, "EXEC")
		r := c.Must(t, "CLUSTER", "SLOT-STATS", "SLOTSRANGE", "0", "0")
		stats := r.Elems[0].Elems[1].Elems
		sent := len("+QUEUED\r\n")*2 + len("*2\r\n+OK\r\n$1\r\n1\r\n")
		if n, _ := stats[len(stats)-1].Int(); (int(n) == sent) != (i == ours) {
			t.Errorf("%s: %s, %d bytes were sent", sideNames[i], r, sent)
		}
	}
}

// A SIGINT that follows a SIGTERM does not terminate the process without saving. In this test, both signals arrive
// while the server waits for a stalled replica.
func TestDiffInterruptAfterTerm(t *testing.T) {
	for i, bin := range [sides]oracle.Binary{ours: oracle.Ours(t), real: oracle.Real(t)} {
		master, err := oracle.Launch(bin, t.TempDir(), oracle.Options{TCP: true, Args: []string{"--save", "900 1"}})
		if err != nil {
			t.Fatal(err)
		}
		defer master.Kill()
		c := master.Client(t)
		c.Must(t, "SET", "key", "value")
		replica := oracle.Start(t, oracle.Ours(t), oracle.Options{
			TCP: true, Args: []string{"--replicaof", master.HostPort()},
		})
		oracle.Eventually(t, "the replica is online", func() bool {
			return strings.Contains(c.Must(t, "INFO", "replication").String(), "state=online")
		})
		replica.Pause(t)
		c.Must(t, "SET", "key", "behind")
		for _, step := range []struct {
			signal syscall.Signal
			answer string
		}{
			{syscall.SIGTERM, "Waiting for replicas before shutting down"},
			{syscall.SIGINT, [sides]string{ours: "Received SIGINT scheduling shutdown", real: "You insist"}[i]},
		} {
			_ = syscall.Kill(master.PID(), step.signal)
			oracle.Eventually(t, step.answer, func() bool { return strings.Contains(master.Log.String(), step.answer) })
		}
		replica.Resume()
		if status := master.Wait(); status != i {
			t.Errorf("%s: exit status %d", sideNames[i], status)
		}
		if _, err := os.Stat(filepath.Join(master.Dir, "dump.rdb")); (err == nil) != (i == ours) {
			t.Errorf("%s: the file: %v", sideNames[i], err)
		}
	}
}

// A JSON command that cannot change one of several matched values changes none of them.
func TestDiffJSONAllOrNothing(t *testing.T) {
	c := dialOurs(t)
	const doc = `{"a":[1,2],"b":[],"c":[2,10]}`
	c.Must(t, "JSON.SET", "doc", "$", doc)
	for _, args := range [][]string{{"JSON.ARRINSERT", "doc", "$.*", "1", "0"}, {"JSON.NUMMULTBY", "doc", "$.c[*]", "1e308"}} {
		if r, err := c.Do(args...); err != nil || !r.IsError() {
			t.Errorf("%s: %s, %v", args[0], r, err)
		}
		if r := c.Must(t, "JSON.GET", "doc"); string(r.Text) != doc {
			t.Errorf("%s: the document is %s", args[0], r)
		}
	}
}

// JSON commands require the appropriate ACL permissions on each of their keys.
func TestDiffJSONKeys(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "ACL", "SETUSER", "reader", "on", "nopass", "%R~price:*", "+@all")
	for _, x := range []struct {
		command string
		allowed bool
	}{
		{"JSON.GET price:1", true}, {"JSON.SET price:1 $ 1", false}, {"JSON.MGET price:1 price:2 $", true},
		{"JSON.MGET price:1 secret $", false},
	} {
		r := c.Must(t, append([]string{"ACL", "DRYRUN", "reader"}, strings.Fields(x.command)...)...)
		if allowed := string(r.Text) == "OK"; allowed != x.allowed {
			t.Errorf("%s: %s", x.command, r)
		}
	}
}

// SORT does not mistake the name of the destination key for an option.
func TestDiffSortDestination(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "ACL", "SETUSER", "sorter", "on", "nopass", "~k", "~by", "+@all")
	r := c.Must(t, "ACL", "DRYRUN", "sorter", "SORT", "k", "STORE", "by", "STORE", "d")
	if !strings.Contains(string(r.Text), "the 'd' key") {
		t.Errorf("ACL DRYRUN: %s", r)
	}
}

// Updates can nest a document more deeply than the limit for a single JSON argument.
func TestDiffJSONDepth(t *testing.T) {
	const levels = 100
	c := dialOurs(t)
	nested := func(n int) string { return strings.Repeat(`{"a":`, n) + "1" + strings.Repeat("}", n) }
	c.Must(t, "JSON.SET", "doc", "$", nested(levels))
	c.Must(t, "JSON.SET", "doc", "$"+strings.Repeat(".a", levels), nested(levels))
	if r := c.Must(t, "JSON.GET", "doc"); string(r.Text) != nested(2*levels) {
		t.Errorf("the document is %s", r)
	}
}

// The BSON format is rejected.
func TestDiffJSONBinaryFormat(t *testing.T) {
	const empty = "\x05\x00\x00\x00\x00"
	r, err := dialOurs(t).Do("JSON.SET", "doc", "$", empty, "FORMAT", "BSON")
	if err != nil || !r.IsError() {
		t.Errorf("JSON.SET: %s, %v", r, err)
	}
}

// JSONPath filters and paths support arithmetic, as in Redis 8.10.
func TestDiffJSONExpressions(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "JSON.SET", "doc", "$", `{"a":[1,2,3]}`)
	if r := c.Must(t, "JSON.GET", "doc", "$.a[?!(@ in [2])]"); string(r.Text) != `[1,3]` {
		t.Errorf("a filter finds %s", r)
	}
	if r := c.Must(t, "JSON.GET", "doc", "$.a.sum()"); string(r.Text) != `[6.0]` {
		t.Errorf("the sum is %s", r)
	}
	if r := c.Must(t, "JSON.GET", "doc", "$.a[0][?(@ > 0)]"); string(r.Text) != `[]` {
		t.Errorf("a filter behind a number finds %s", r)
	}
}

// Deleting an object member preserves the order of the remaining members.
func TestDiffJSONOrder(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "JSON.SET", "doc", "$", `{"a":1,"b":2,"c":3}`)
	c.Must(t, "JSON.DEL", "doc", "$.a")
	if r := c.Must(t, "JSON.GET", "doc"); string(r.Text) != `{"b":2,"c":3}` {
		t.Errorf("the document is %s", r)
	}
}

// JSON.SET accepts an expiration, which is propagated to replicas and the AOF as an absolute time.
func TestDiffJSONExpiry(t *testing.T) {
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{Args: []string{"--appendonly", "yes"}})
	c := s.Client(t)
	c.Must(t, "JSON.SET", "doc", "$", "1", "EX", "100")
	if ttl, _ := c.Must(t, "TTL", "doc").Int(); ttl < 90 || ttl > 100 {
		t.Errorf("TTL is %d", ttl)
	}
	at, _ := c.Must(t, "PEXPIRETIME", "doc").Int()
	c.Must(t, "DEBUG", "LOADAOF")
	if again, _ := c.Must(t, "PEXPIRETIME", "doc").Int(); again != at {
		t.Errorf("it expires at %d, after a restart at %d", at, again)
	}
	c.Must(t, "JSON.SET", "doc", "$", "2")
	if left, _ := c.Must(t, "PEXPIRETIME", "doc").Int(); left != at {
		t.Errorf("another value has changed the time from %d to %d", at, left)
	}
}

// Updating an element's vector is written to the AOF. Redis logs only new elements.
func TestDiffVectorUpdate(t *testing.T) {
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{Args: []string{"--appendonly", "yes"}})
	c := s.Client(t)
	c.Must(t, "VADD", "v", "VALUES", "2", "1", "0", "a")
	c.Must(t, "VADD", "v", "VALUES", "2", "0", "1", "a")
	want := c.Must(t, "VEMB", "v", "a").String()
	c.Must(t, "DEBUG", "LOADAOF")
	if got := c.Must(t, "VEMB", "v", "a").String(); got != want {
		t.Errorf("after a restart the vector is %s instead of %s", got, want)
	}
}

// Vectors that have no direction or would need gigabytes of memory are rejected.
func TestDiffVectorArguments(t *testing.T) {
	c := oracle.Start(t, oracle.Ours(t), oracle.Options{}).Client(t)
	long := strings.Repeat("\x00\x00\x80?", 9000)
	for _, argv := range [][]string{
		{"VADD", "v", "FP32", "\x00\x00\xc0\x7f\x00\x00\x80?", "a"},
		{"VADD", "v", "FP32", "\x00\x00\x80\x7f\x00\x00\x80?", "a"},
		{"VADD", "v", "REDUCE", "8999", "FP32", long, "a"},
	} {
		r, err := c.Do(argv...)
		if err != nil || !strings.Contains(r.String(), "invalid vector specification") {
			t.Errorf("%.40q: %s, %v", argv, r, err)
		}
	}
	c.Must(t, "VADD", "v", "VALUES", "2", "1", "0", "a", "SETATTR", "")
	if r := c.Must(t, "VGETATTR", "v", "a"); !r.Null {
		t.Errorf("empty attributes are %s", r)
	}
}

// A highly selective filter finds its matching elements, even if they are far from the query vector.
func TestDiffVectorFilter(t *testing.T) {
	const elements, rare = 5000, 500
	c := oracle.Start(t, oracle.Ours(t), oracle.Options{}).Client(t)
	for i := range elements {
		x := fmt.Sprint(float64(i) / elements)
		c.Must(t, "VADD", "v", "VALUES", "3", "1", x, "-"+x, fmt.Sprint(i), "SETATTR", fmt.Sprintf(`{"n":%d}`, i))
	}
	for _, filter := range []string{".n % 500 == 499", ".n in [4999,4499,3999,3499,2999,2499,1999,1499,999,499]"} {
		r := c.Must(t, "VSIM", "v", "VALUES", "3", "1", "0", "0", "FILTER", filter)
		if len(r.Elems) != elements/rare {
			t.Errorf("%s finds %d elements", filter, len(r.Elems))
		}
	}
}

// The order of suggestions with equal scores does not depend on insertion order.
func TestDiffSuggestionOrder(t *testing.T) {
	c := dialOurs(t)
	for _, text := range []string{"hero", "hell", "helm"} {
		c.Must(t, "FT.SUGADD", "s", text, "1")
	}
	if r := c.Must(t, "FT.SUGGET", "s", "he"); len(r.Elems) != 3 || string(r.Elems[0].Text) != "hell" {
		t.Errorf("FT.SUGGET replies %s", r)
	}
}

func TestDiffLongSuggestion(t *testing.T) {
	wantLastReply(t, "atmost255characters", "FT.SUGADD s "+strings.Repeat("a", 256)+" 1")
}

func TestDiffTDigestMergeKeepsExpiry(t *testing.T) {
	wantLastReply(t, ":4000000000", "TDIGEST.CREATE day", "TDIGEST.CREATE hour", "EXPIREAT day 4000000000",
		"TDIGEST.MERGE day 1 hour", "EXPIRETIME day")
}

// FT.HYBRID gives the more similar vector the higher score, under every distance metric.
func TestDiffHybridInnerProduct(t *testing.T) {
	c := dialOurs(t)
	one, half, zero := "\x00\x00\x80\x3f", "\x00\x00\x00\x3f", "\x00\x00\x00\x00"
	c.Must(t, "FT.CREATE", "i", "SCHEMA", "v", "VECTOR", "FLAT", "6", "TYPE", "FLOAT32", "DIM", "2", "DISTANCE_METRIC", "IP")
	c.Must(t, "HSET", "far", "v", half+zero)
	c.Must(t, "HSET", "near", "v", one+zero)
	r := c.Must(t, "FT.HYBRID", "i", "SEARCH", "*", "VSIM", "@v", "$q", "COMBINE", "LINEAR", "4", "ALPHA", "0", "BETA", "1",
		"PARAMS", "2", "q", one+zero)
	if len(r.Elems) < 4 || len(r.Elems[3].Elems) != 2 || string(r.Elems[3].Elems[0].Elems[1].Text) != "near" {
		t.Errorf("FT.HYBRID replies %s", r)
	}
}

// A row keeps its score regardless of how many rows score higher.
func TestDiffAggregateScores(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "FT.CREATE", "i", "SCHEMA", "t", "TEXT", "n", "NUMERIC", "SORTABLE")
	c.Must(t, "HSET", "a", "t", "one", "n", "2")
	c.Must(t, "HSET", "b", "t", "one one", "n", "1")
	r := c.Must(t, "FT.AGGREGATE", "i", "*", "ADDSCORES", "SCORER", "TFIDF", "SORTBY", "2", "@n", "DESC", "MAX", "2")
	if len(r.Elems) != 3 || string(r.Elems[2].Elems[1].Text) != "0.5" {
		t.Errorf("FT.AGGREGATE replies %s", r)
	}
}
