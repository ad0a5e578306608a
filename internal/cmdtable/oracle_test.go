package cmdtable

import (
	"bufio"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// An oracle is a connection to a real redis-server 8.0.
type oracle struct {
	t    *testing.T
	conn net.Conn
	rd   *resp.Reader
}

// startOracle starts a server of its own for the test, with the given lines added to its configuration.
func startOracle(t *testing.T, extra ...string) *oracle {
	t.Helper()
	return startServer(t, oracletest.Need(t, oracletest.Redis8, "redis-server"), extra...)
}

func startServer(t *testing.T, bin string, extra ...string) *oracle {
	t.Helper()
	dir := t.TempDir()
	sock := filepath.Join(dir, "s")
	conf := filepath.Join(dir, "conf")
	lines := append([]string{"port 0", "unixsocket " + sock, "dir " + dir}, extra...)
	if err := os.WriteFile(conf, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{conf}
	if slices.Contains(extra, sentinelMode) {
		args = append(args, "--sentinel")
	}
	cmd := exec.Command(bin, args...)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	log := bufio.NewScanner(out)
	ready, text := false, ""
	for !ready && log.Scan() {
		text += log.Text() + "\n"
		ready = strings.Contains(log.Text(), "+monitor") ||
			strings.Contains(log.Text(), "eady to accept connections")
	}
	if !ready {
		t.Fatalf("redis-server did not start:\n%s", text)
	}
	conn, err := net.Dial("unix", sock)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &oracle{t, conn, resp.NewReader(conn)}
}

// sentinelMode is a comment in the configuration that makes startOracle start a Sentinel.
const sentinelMode = "# sentinel"

// do sends one command and returns the reply.
func (o *oracle) do(args ...string) resp.Value {
	o.t.Helper()
	if _, err := o.conn.Write(resp.AppendCommand(nil, args...)); err != nil {
		o.t.Fatal(err)
	}
	return o.read()
}

// lacks reports whether the oracle predates a command.
func (o *oracle) lacks(r *Row) bool { return o.do("COMMAND", "INFO", r.FullName()).Elems[0].Null }

func (o *oracle) read() resp.Value {
	o.t.Helper()
	v, err := o.rd.Read()
	if err != nil {
		o.t.Fatal(err)
	}
	return v
}

// forProtocols runs the test against one server in RESP2 and in RESP3.
func forProtocols(t *testing.T, o *oracle, f func(t *testing.T, proto int)) {
	for _, proto := range []int{2, 3} {
		t.Run(fmt.Sprintf("RESP%d", proto), func(t *testing.T) {
			if v := o.do("HELLO", fmt.Sprint(proto)); v.IsError() {
				t.Fatal(v)
			}
			f(t, proto)
		})
	}
}

// ours returns the reply that write produces, as a client would parse it.
func ours(t *testing.T, proto int, write func(w *resp.Writer)) resp.Value {
	t.Helper()
	w := &resp.Writer{Proto: proto}
	write(w)
	v, err := resp.NewReader(strings.NewReader(string(w.Buf))).Read()
	if err != nil {
		t.Fatalf("our reply is malformed: %v\n%q", err, w.Buf)
	}
	return v
}

// entry returns the value of a map's key, in RESP2 and RESP3 alike.
func entry(m resp.Value, key string) *resp.Value {
	for i := 0; i+1 < len(m.Elems); i += 2 {
		if m.Elems[i].Str == key {
			return &m.Elems[i+1]
		}
	}
	return nil
}

// blank replaces a description, for which we use our own text, with a placeholder.
func blank(v *resp.Value) {
	if v != nil && v.Str != "" {
		v.Str = "(prose)"
	}
}

// canonicalInfo blanks the notes of key specs and sorts subcommands, whose order is a dict's in Redis.
func canonicalInfo(v resp.Value) resp.Value {
	if len(v.Elems) != 10 {
		return v
	}
	for i := range v.Elems[8].Elems {
		blank(entry(v.Elems[8].Elems[i], "notes"))
	}
	subs := v.Elems[9].Elems
	for i := range subs {
		subs[i] = canonicalInfo(subs[i])
	}
	slices.SortFunc(subs, func(a, b resp.Value) int { return strings.Compare(a.Elems[0].Str, b.Elems[0].Str) })
	return v
}

// canonicalDocs blanks summary, complexity and the text of the history, and sorts subcommands.
func canonicalDocs(v resp.Value) resp.Value {
	blank(entry(v, "summary"))
	blank(entry(v, "complexity"))
	if history := entry(v, "history"); history != nil {
		for i := range history.Elems {
			blank(&history.Elems[i].Elems[1])
		}
	}
	if subs := entry(v, "subcommands"); subs != nil {
		sortPairs(subs.Elems)
		for i := 1; i < len(subs.Elems); i += 2 {
			subs.Elems[i] = canonicalDocs(subs.Elems[i])
		}
	}
	return v
}

// sortPairs sorts the entries of a map by key.
func sortPairs(elems []resp.Value) {
	pairs := slices.Collect(slices.Chunk(slices.Clone(elems), 2))
	slices.SortFunc(pairs, func(a, b []resp.Value) int { return strings.Compare(a[0].Str, b[0].Str) })
	copy(elems, slices.Concat(pairs...))
}

// recordFlag names a redis-server from which to record the reference command table again.
var recordFlag = flag.String("record", "", "record what this redis-server `program` says of its commands")

// unfinished lists the rows that do not match Redis yet.
var unfinished = strings.Fields(`
client cluster increx pfmerge xadd
hexpire hexpireat hgetdel hgetex hpersist hpexpire hpexpireat hsetex
vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim
`)

// extended lists the rows that have additions from Valkey, later Redis versions or modules.
var extended = strings.Fields(`
acl bgsave bitrangeintarray bless blmovem bzmove commandlog config delifeq himport lmovem script sentinel zmove
zmovemember cms.incrby cms.info cms.initbydim cms.initbyprob cms.merge cms.query
tdigest.add tdigest.byrank tdigest.byrevrank tdigest.cdf tdigest.create tdigest.info tdigest.max tdigest.merge
tdigest.min tdigest.quantile tdigest.rank tdigest.reset tdigest.revrank tdigest.trimmed_mean
topk.add topk.count topk.incrby topk.info topk.list topk.query topk.reserve
json.arrappend json.arrindex json.arrinsert json.arrlen json.arrpop json.arrtrim json.clear json.debug json.del
json.forget json.get json.merge json.mget json.mset json.numincrby json.nummultby json.numpowby json.objkeys json.objlen
json.resp json.set json.strappend json.strlen json.toggle json.type
bf.add bf.card bf.debug bf.exists bf.info bf.insert bf.loadchunk bf.madd bf.mexists bf.reserve bf.scandump
cf.add cf.addnx cf.compact cf.count cf.debug cf.del cf.exists cf.info cf.insert cf.insertnx cf.loadchunk cf.mexists
cf.reserve cf.scandump
ts.add ts.alter ts.create ts.createrule ts.decrby ts.del ts.deleterule ts.get ts.incrby ts.info ts.madd ts.range
timeseries.refreshcluster ts.revrange ts.mget ts.mrange ts.mrevrange ts.queryindex
`)

// extended reports whether a row is in that list, or was added or changed in a later Redis version.
func (r *Row) extended() bool {
	later := func(version string) bool { return version >= "9" || strings.HasPrefix(version, "8.1") } // 8.10, 8.12
	return slices.Contains(extended, r.Name) || strings.HasPrefix(strings.TrimPrefix(r.Name, "_"), "ft.") || later(r.Since) ||
		slices.ContainsFunc(r.History, func(h Change) bool { return later(h.Since) })
}

// TestRecordedCommands compares COMMAND INFO and COMMAND DOCS of every row, except for descriptions, with replies
// recorded in testdata from a Redis version that is not packaged. To record them again:
//
//	go test ./internal/cmdtable -run TestRecorded -args -record /path/to/redis-server
func TestRecordedCommands(t *testing.T) {
	compareRecorded(t, "testdata/server.txt", ServerTable())
}

// TestRecordedSentinel compares what a Sentinel offers.
func TestRecordedSentinel(t *testing.T) {
	compareRecorded(t, "testdata/sentinel.txt", SentinelTable(), sentinelMode, "sentinel monitor m 127.0.0.1 1 1")
}

// compareRecorded compares a table with a recorded one, which has two lines per command.
func compareRecorded(t *testing.T, file string, table *Table, config ...string) {
	if *recordFlag != "" {
		o := startServer(t, *recordFlag, config...)
		o.do("HELLO", "3")
		var lines []string
		for _, info := range o.do("COMMAND").Elems {
			name := info.Elems[0].Str
			docs := o.do("COMMAND", "DOCS", name).Elems[1]
			name = strings.ToLower(name)
			lines = append(lines, name+" info "+canonicalInfo(info).String(), name+" docs "+canonicalDocs(docs).String())
		}
		slices.Sort(lines)
		if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	recorded := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		name, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		kind, want, _ := strings.Cut(rest, " ")
		recorded[name] = true
		r := table.Lookup([]byte(name))
		if slices.Contains(unfinished, name) || (r != nil && r.extended()) {
			continue
		}
		if r == nil {
			t.Errorf("%s is missing", name)
			continue
		}
		write, canonical := r.WriteInfo, canonicalInfo
		if kind == "docs" {
			write, canonical = r.WriteDocs, canonicalDocs
		}
		if got := canonical(ours(t, 3, write)).String(); got != want {
			t.Errorf("COMMAND %s %s\n got %s\nwant %s", kind, name, got, want)
		}
	}
	for _, r := range table.All() {
		if !recorded[r.Name] && !r.extended() {
			t.Errorf("Redis has no %s", r.Name)
		}
	}
}

// TestOracleLookup compares the sets of command names.
func TestOracleLookup(t *testing.T) {
	o, table := startOracle(t), ServerTable()
	for _, name := range strings.Split(",|,get|,get|x,config|,config|get,CONFIG|Get,config|get|x,|get,nosuch", ",") {
		known := !o.do("COMMAND", "INFO", name).Elems[0].Null
		if r := table.LookupFullName([]byte(name)); (r != nil) != known {
			t.Errorf("LookupFullName(%q) = %v, Redis knows it: %t", name, r, known)
		}
	}
}

// TestOracleCategories compares the names of ACL categories and their order.
func TestOracleCategories(t *testing.T) {
	o := startOracle(t)
	var want []string
	for _, v := range o.do("ACL", "CAT").Elems {
		want = append(want, v.Str)
	}
	// Redis has arrays since 8.8, and the others with modules.
	got := slices.DeleteFunc(slices.Clone(CategoryNames()), func(name string) bool {
		return name == "array" || LookupCategory([]byte(name)) > CatScripting
	})
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// getKeys answers COMMAND GETKEYS or GETKEYSANDFLAGS, as the server would, from the table.
func getKeys(w *resp.Writer, argv [][]byte, withFlags bool) {
	self := Lookup([]byte("command")).LookupSub([]byte("getkeys"))
	if withFlags {
		self = Lookup([]byte("command")).LookupSub([]byte("getkeysandflags"))
	}
	if !self.ArityOK(2 + len(argv)) {
		w.Error("ERR wrong number of arguments for '" + self.FullName() + "' command")
		return
	}
	r := ServerTable().Resolve(argv)
	if r == nil {
		w.Error("ERR " + ErrInvalidCommand.Error())
		return
	}
	keys, err := r.KeyIndexes(argv, nil)
	if err != nil {
		w.Error("ERR " + err.Error())
		return
	}
	w.Array(len(keys))
	for _, k := range keys {
		if withFlags {
			w.Array(2)
		}
		w.Bulk(argv[k.Pos])
		if withFlags {
			k.Flags.Write(w)
		}
	}
}

// compareKeys compares COMMAND GETKEYS and GETKEYSANDFLAGS of one command line.
func compareKeys(t *testing.T, o *oracle, proto int, line []string) {
	t.Helper()
	for _, sub := range []string{"GETKEYS", "GETKEYSANDFLAGS"} {
		want := o.do(append([]string{"COMMAND", sub}, line...)...).String()
		argv := make([][]byte, len(line))
		for i, a := range line {
			argv[i] = []byte(a)
		}
		got := ours(t, proto, func(w *resp.Writer) { getKeys(w, argv, sub == "GETKEYSANDFLAGS") }).String()
		if got != want {
			t.Errorf("COMMAND %s %q\n got %s\nwant %s", sub, line, got, want)
		}
	}
}

// isPatched matches the commands that Debian has patched in Redis 8.0 to report only the keys that the handler uses.
// Vermilion reports those that Redis 8.8.0 does, and its ACL checks both; see Row.CheckedKeys.
var isPatched = regexp.MustCompile(`(?i)^(georadius|xread)`).MatchString

func TestOracleGetKeys(t *testing.T) {
	for _, server := range []string{oracletest.Redis8, oracletest.Redis88} {
		t.Run(server, func(t *testing.T) {
			o := startServer(t, oracletest.Need(t, server, "redis-server"))
			forProtocols(t, o, func(t *testing.T, proto int) {
				for _, line := range keyLines {
					if isPatched(line) == (server == oracletest.Redis88) {
						compareKeys(t, o, proto, words(line))
					}
				}
			})
		})
	}
}

// storesIntoOption reports whether a line of SORT has a destination that is named like an option.
func storesIntoOption(line []string) bool {
	for i := 1; i < len(line); i++ {
		if line[i-1] == "store" && slices.Contains([]string{"store", "by", "get", "limit"}, line[i]) {
			return true
		}
	}
	return false
}

// TestOracleGetKeysRandom compares lines of every row made of words that the searches look for.
func TestOracleGetKeysRandom(t *testing.T) {
	o := startOracle(t)
	o.do("HELLO", "3")
	unpatched := startServer(t, oracletest.Need(t, oracletest.Redis88, "redis-server"))
	unpatched.do("HELLO", "3")
	vocabulary := []string{
		"a", "b", "", "0", "1", "2", "3", "-1", "01", "+1", "1x", "store", "STOREDIST", "get", "by", "limit",
		"keys", "KEYS", "auth", "AUTH2", "copy", "streams", "STREAMS", "count", "block", "group", "noack",
		"set", "incrby", "overflow",
	}
	seed := campaign.Seed(t)
	rng := rand.New(rand.NewPCG(seed+7, 15))
	lines := func(prefix []string, r *Row) {
		n := 3
		if r.Search != SearchSpecs {
			n = 150
		}
		for range n {
			line := slices.Clone(prefix)
			for range rng.IntN(10) {
				line = append(line, vocabulary[rng.IntN(len(vocabulary))])
			}
			if r.Arity > len(line) && rng.IntN(4) > 0 {
				line = append(line, slices.Repeat([]string{"k"}, r.Arity-len(line))...)
			}
			if seed != 0 && r.Search == SearchSort && storesIntoOption(line) {
				continue // we may differ on purpose, see docs/reference/differences.md; the lines of seed 0 all agree
			}
			if isPatched(line[0]) {
				compareKeys(t, unpatched, 3, line)
			} else {
				compareKeys(t, o, 3, line)
			}
		}
	}
	for _, r := range All() {
		if slices.Contains(unfinished, r.Name) || r.extended() || o.lacks(r) {
			continue
		}
		lines([]string{r.Name}, r)
		for _, s := range r.Sub {
			if o.lacks(s) {
				continue
			}
			lines([]string{r.Name, s.Name}, s)
		}
	}
}
