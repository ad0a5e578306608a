package migrate

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/storage/entry"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// typeCase describes the values of a type. Its scripts are commands separated by ";", in which K stands for a key.
type typeCase struct {
	name   string
	typ    entry.Type
	create string   // runs before the migration
	change string   // runs during the migration
	read   string   // has the same replies on both sides afterwards
	damage []string // each makes one copy of the value differ in the target
}

var typeCases = []typeCase{
	{"string", entry.String, "SET K v PXAT 4000000000000", "APPEND K w", "GET K",
		[]string{"APPEND K x", "PERSIST K", "PEXPIREAT K 3000000000000", "DEL K", "DEL K; RPUSH K vw"}},
	{"protected", entry.String, "SET K v; BLESS SET K NO-EVICT", "APPEND K w", "BLESS GET K",
		[]string{"BLESS CLEAR K NO-EVICT"}},
	{"unprotected", entry.String, "SET K v; BLESS SET K NO-EVICT", "BLESS CLEAR K NO-EVICT", "BLESS GET K",
		[]string{"BLESS SET K NO-EVICT"}},
	{"list", entry.List, "RPUSH K a b", "RPUSH K c", "LRANGE K 0 -1", []string{"LMOVE K K LEFT RIGHT", "LPOP K"}},
	{"set", entry.Set, "SADD K 1 2", "SADD K a", "SMISMEMBER K 1 2 a", []string{"SREM K 1"}},
	{"member-ttls", entry.Set, "SADD K a b c; SPEXPIREAT K 4000000000000 MEMBERS 1 a",
		"SADDEX K PXAT 3000000000000 MEMBERS 1 d; SPEXPIREAT K 3000000000001 MEMBERS 1 b",
		"SPEXPIRETIME K MEMBERS 4 a b c d",
		[]string{"SPERSIST K MEMBERS 1 a", "SPEXPIREAT K 4000000000001 MEMBERS 1 a", "SEXPIRE K 1000 MEMBERS 1 c"}},
	{"zset", entry.ZSet, "ZADD K 1.5 a inf b", "ZINCRBY K 0.1 a", "ZRANGE K 0 -1", []string{"ZINCRBY K 1e-9 a"}},
	{"hash", entry.Hash, "HSET K a 1 b 2", "HINCRBY K a 1", "HMGET K a b", []string{"HSET K a 3", "HDEL K b"}},
	{"field-ttls", entry.Hash, "HSET K a 1 b 2 c 3; HPEXPIREAT K 4000000000000 FIELDS 1 a",
		"HSETEX K EX 1000 FIELDS 1 d 4; HGETEX K EX 2000 FIELDS 1 b", "HPEXPIRETIME K FIELDS 4 a b c d",
		[]string{"HPERSIST K FIELDS 1 a", "HPEXPIREAT K 4000000000001 FIELDS 1 a", "HEXPIRE K 1000 FIELDS 1 c"}},
	{"stream", entry.Stream,
		"XADD K 1-1 a b; XADD K 2-1 a b; XADD K 3-1 a b; XADD K 4-1 a b; XDEL K 2-1; XGROUP CREATE K g 0; " +
			"XREADGROUP GROUP g c COUNT 1 STREAMS K >; XGROUP CREATECONSUMER K g idle",
		"XADD K 5-1 a b; XREADGROUP GROUP g d COUNT 1 STREAMS K >", "XRANGE K - +; XPENDING K g; XINFO GROUPS K",
		[]string{"XDEL K 4-1", "XSETID K 9-9", "XSETID K 5-1 ENTRIESADDED 9", "XSETID K 5-1 MAXDELETEDID 2-2",
			"XGROUP CREATE K h 0", "XGROUP SETID K g 4-1", "XGROUP SETID K g 3-1 ENTRIESREAD 1", "XACK K g 1-1",
			"XCLAIM K g d 0 1-1 JUSTID", "XCLAIM K g c 0 1-1 RETRYCOUNT 7", "XGROUP DELCONSUMER K g idle"}},
	{"released", entry.Stream,
		"XADD K 1-1 a b; XADD K 2-1 a b; XGROUP CREATE K g 0; XREADGROUP GROUP g c STREAMS K >; " +
			"XNACK K g FAIL IDS 1 1-1",
		"XNACK K g FAIL IDS 1 2-1", "XPENDING K g", []string{"XCLAIM K g c 0 1-1 JUSTID"}},
	{"idempotent", entry.Stream, "XADD K 1-1 a b; XCFGSET K IDMP-DURATION 5000; XADD K IDMP p 1 * a b",
		"XADD K IDMP p 2 * a b; XADD K IDMPAUTO q * c d; XADD K IDMP p 1 * a b",
		"XADD K IDMP p 1 * a b; XADD K IDMP p 2 * a b; XADD K IDMPAUTO q * c d; XLEN K",
		[]string{"XCFGSET K IDMP-MAXSIZE 7", "XCFGSET K IDMP-DURATION 1; XCFGSET K IDMP-DURATION 5000"}},
	{"array", entry.Array, "ARINSERT K a b; ARSET K 100000 c 1.5 7", "ARINSERT K d", "ARNEXT K; ARMGET K 0 2 100001",
		[]string{"ARSET K 0 x", "ARDEL K 100000", "ARSEEK K 50"}},
	{"json", entry.JSON, `JSON.SET K $ {"a":[1,2.5],"b":"x"}`, "JSON.NUMINCRBY K $.a[0] 1", "JSON.GET K",
		[]string{"JSON.SET K $.a[0] 2.0", "JSON.DEL K $.b", "JSON.SET K $.a [2.5,2]"}},
	{"one-vector", entry.VectorSet, "VADD K VALUES 3 1 2 3 a", "", "VCARD K", []string{"VADD K VALUES 3 3 2 1 a"}},
	{"vectors", entry.VectorSet, `VADD K VALUES 3 1 2 3 a SETATTR {"n":1}; VADD K VALUES 3 0.3 -2 1 b`,
		`VADD K VALUES 3 0.7 0.1 9 c; VADD K VALUES 3 5 5 1 d; VREM K b; VSETATTR K c {"n":2}`, "VGETATTR K c; VCARD K",
		[]string{"VREM K a", `VSETATTR K a {"n":3}`, "VADD K VALUES 3 10 10 2 d"}},
	{"exact-vectors", entry.VectorSet, "VADD K VALUES 2 1 2 a NOQUANT", "VADD K VALUES 2 0.3 7 b NOQUANT", "VCARD K",
		[]string{"VADD K VALUES 2 0.31 7 b NOQUANT"}},
	{"binary-vectors", entry.VectorSet, "VADD K VALUES 2 1 2 a BIN", "VADD K VALUES 2 -1 7 b BIN", "VCARD K",
		[]string{"VADD K VALUES 2 1 7 b BIN"}},
	{"projected-vectors", entry.VectorSet, "VADD K REDUCE 2 VALUES 4 1 2 3 4 a", "VADD K REDUCE 2 VALUES 4 4 0 1 1 b",
		"VDIM K", []string{"VREM K b"}},
	{"bloom", entry.Bloom, "BF.INSERT K CAPACITY 2 ITEMS a b c", "BF.ADD K d", "BF.MEXISTS K a d",
		[]string{"BF.ADD K e"}},
	{"cuckoo", entry.Cuckoo, "CF.ADD K a; CF.ADD K b", "CF.DEL K b", "CF.MEXISTS K a b", []string{"CF.ADD K a"}},
	{"count-min", entry.CountMin, "CMS.INITBYDIM K 10 2; CMS.INCRBY K a 2", "CMS.INCRBY K b 1", "CMS.QUERY K a b",
		[]string{"CMS.INCRBY K a 1"}},
	{"top-k", entry.TopK, "TOPK.RESERVE K 2; TOPK.ADD K a a b", "TOPK.ADD K c c c", "TOPK.LIST K WITHCOUNT",
		[]string{"TOPK.ADD K a"}},
	{"t-digest", entry.TDigest, "TDIGEST.CREATE K; TDIGEST.ADD K 1 2 3", "TDIGEST.ADD K 4", "TDIGEST.QUANTILE K 0.5",
		[]string{"TDIGEST.ADD K 2"}},
	{"one-observation", entry.TDigest, "TDIGEST.CREATE K; TDIGEST.ADD K 1", "", "TDIGEST.MAX K",
		[]string{"TDIGEST.RESET K"}},
	{"suggestions", entry.Suggestions, "FT.SUGADD K hello 1 PAYLOAD p", "FT.SUGADD K help 2",
		"FT.SUGGET K he WITHPAYLOADS",
		[]string{"FT.SUGDEL K help", "FT.SUGADD K help 1 INCR", "FT.SUGADD K hello 1 PAYLOAD q"}},
	{"series", entry.TimeSeries, "TS.CREATE K RETENTION 1000 LABELS a b; TS.MADD K 1 1 K 5 nan", "TS.ADD K 3 2.5",
		"TS.RANGE K - +",
		[]string{"TS.ADD K 9 1", "TS.ADD K 3 2 ON_DUPLICATE LAST", "TS.ALTER K LABELS a c", "TS.ALTER K RETENTION 2000",
			"TS.ALTER K DUPLICATE_POLICY SUM"}},
	{"rules", entry.TimeSeries,
		"TS.CREATE K; TS.CREATE K:avg; TS.CREATE K:twa; TS.CREATE K:unused; " +
			"TS.CREATERULE K K:avg AGGREGATION avg 10 2; " +
			"TS.CREATERULE K K:twa AGGREGATION twa 10; TS.MADD K 3 1 K 13 2 K 14 4",
		"TS.ADD K 15 9; TS.CREATERULE K K:unused AGGREGATION max 10",
		"TS.GET K:unused LATEST; TS.ADD K 16 1; TS.ADD K 25 1; TS.RANGE K:avg - + LATEST; TS.RANGE K:twa - + LATEST",
		[]string{"TS.DELETERULE K K:avg", "TS.DELETERULE K K:avg; TS.CREATERULE K K:avg AGGREGATION avg 10 2",
			"TS.DELETERULE K K:unused; TS.CREATERULE K K:unused AGGREGATION min 10",
			"TS.CREATE K:new; TS.CREATERULE K K:new AGGREGATION min 10"}},
	// The source no longer has all the samples of the open buckets.
	{"long-buckets", entry.TimeSeries,
		"TS.CREATE K RETENTION 10; TS.CREATE K:sum; TS.CREATE K:count; TS.CREATERULE K K:sum AGGREGATION sum 1000; " +
			"TS.CREATERULE K K:count AGGREGATION count 1000; TS.MADD K 1 1 K 100 2",
		"TS.ADD K 200 4", "TS.ADD K 300 8; TS.ADD K 1000 1; TS.RANGE K:sum - +; TS.RANGE K:count - +",
		[]string{"TS.DELETERULE K K:sum"}},
}

// key returns the key of copy i of the value. The copy after the last damaged one stays intact.
func (c *typeCase) key(i int) string { return fmt.Sprintf("{%s:%d}", c.name, i) }

var keyPlaceholder = regexp.MustCompile(`\bK\b`)

// script returns a script for copy i of the value.
func (c *typeCase) script(text string, i int) string {
	return keyPlaceholder.ReplaceAllString(text, c.key(i))
}

// runOnAll runs a script for every copy of the value.
func (c *typeCase) runOnAll(t *testing.T, s *session, script string) {
	t.Helper()
	for i := range len(c.damage) + 1 {
		s.run(t, c.script(script, i))
	}
}

// session runs scripts on a server or a cluster.
type session struct {
	site
	clients []*oracle.Client
}

func (s site) session(t *testing.T) *session {
	var clients []*oracle.Client
	for _, server := range s {
		clients = append(clients, server.Client(t))
	}
	return &session{s, clients}
}

// run runs commands that are separated by ";", each on the first master that accepts it. It returns the replies.
func (s *session) run(t *testing.T, script string) (replies []string) {
	t.Helper()
	for line := range strings.SplitSeq(script, ";") {
		argv := strings.Fields(line)
		for i, c := range s.clients {
			if len(argv) == 0 {
				break
			}
			r, err := c.Do(argv...)
			if err == nil && strings.HasPrefix(string(r.Text), "MOVED") && i+1 < len(s.clients) {
				continue
			}
			if err != nil || r.IsError() {
				t.Fatalf("%s: %s, %v", line, r, err)
			}
			replies = append(replies, r.String())
			break
		}
	}
	return replies
}

// supports reports whether the server has all the commands of a case.
func (s *session) supports(t *testing.T, c typeCase) bool {
	for line := range strings.SplitSeq(c.create+";"+c.change, ";") {
		if argv := strings.Fields(line); len(argv) > 0 {
			if len(s.clients[0].Must(t, "COMMAND", "INFO", argv[0]).Elems[0].Elems) == 0 {
				return false
			}
		}
	}
	return true
}

func TestEveryTypeHasACase(t *testing.T) {
	for typ := range entry.NumTypes {
		if !slices.ContainsFunc(typeCases, func(c typeCase) bool { return c.typ == typ }) {
			t.Errorf("typeCases has no row for %s", typ)
		}
	}
}

// modes maps the options of the two modes to the line that the tool prints when it has copied the keys.
var modes = map[string]string{"--scan=false": "replicating changes", "--scan": "a pass over"}

// Every type arrives in both modes. --dry-run and --compare find nothing wrong, until the target is damaged.
func TestTypes(t *testing.T) {
	t.Parallel()
	for mode := range modes {
		tooltest.Case(t, "clusters "+mode, func(t *testing.T) {
			testTypes(t, ourCluster(t).session(t), ourCluster(t).session(t), mode)
		})
		for _, server := range []string{"ours", oracletest.Redis88, oracletest.Valkey9} {
			tooltest.CaseOn(t, "from "+server+" "+mode, server, func(t *testing.T, bin oracle.Binary) {
				testTypes(t, serve(t, bin).session(t), serve(t, tooltest.Ours(t)).session(t), mode)
			})
		}
		for _, server := range []string{oracletest.Redis88, oracletest.Valkey9} {
			tooltest.CaseOn(t, "to "+server+" "+mode, server, func(t *testing.T, bin oracle.Binary) {
				testTypes(t, serve(t, tooltest.Ours(t)).session(t), serve(t, bin).session(t), mode)
			})
		}
	}
}

func single(t *testing.T, bin oracle.Binary) site     { return serve(t, bin) }
func twoMasters(t *testing.T, bin oracle.Binary) site { return cluster(t, bin, 2) }
func ourCluster(t *testing.T) site                    { return twoMasters(t, tooltest.Ours(t)) }

func testTypes(t *testing.T, source, target *session, mode string) {
	cases := slices.DeleteFunc(slices.Clone(typeCases), func(c typeCase) bool {
		return !source.supports(t, c) || !target.supports(t, c)
	})
	for _, c := range cases {
		c.runOnAll(t, source, c.create)
		if got := source.run(t, "TYPE "+c.key(0))[0]; !strings.Contains(got, c.typ.String()) {
			t.Errorf("%s has the type %s", c.name, got)
		}
	}
	from := source.asReader(t)
	start(t, mode, "--dry-run", from, target.address()).awaitExit(0)
	r := start(t, mode, from, target.address())
	r.awaitOutput(modes[mode])
	for _, c := range cases {
		c.runOnAll(t, source, c.change)
	}
	r.cutOver()
	start(t, "--reopen", from).awaitExit(0) // some of the reads below are write commands
	source = source.session(t)
	start(t, "--compare", "100", from, target.address()).awaitExit(0)

	var comparisons []*tool
	for _, c := range cases {
		read := c.script(c.read, len(c.damage))
		if want, got := source.run(t, read), target.run(t, read); !slices.Equal(got, want) {
			t.Errorf("%s: the target replies %q, want %q", read, got, want)
		}
		for i, script := range c.damage {
			target.run(t, c.script(script, i))
		}
		comparisons = append(comparisons,
			start(t, "--compare", "100", "--match", "{"+c.name+":*", source.address(), target.address()))
	}
	for i, c := range cases {
		comparisons[i].awaitExit(3)
		for j, script := range append(slices.Clone(c.damage), "") {
			if reported := strings.Contains(comparisons[i].output(), `"`+c.key(j)+`":`); reported != (script != "") {
				t.Errorf("%s after %q: reported as different: %t", c.name, script, reported)
			}
		}
	}
}
