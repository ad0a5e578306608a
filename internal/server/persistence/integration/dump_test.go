package integration_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/storage/entry"
	"vermilion/internal/testutil/faulty"
)

const (
	inspectStream = "xinfo stream k full count 0"
	inspectHash   = "hpexpiretime k fields 2 a b"
	inspectSeries = "ts.info k; ts.range k - +"
	inspectVector = "vinfo k; vemb k a raw; vgetattr k a"
	streamGroup   = "xadd k 1-1 f v; xadd k 2-1 f v; xgroup create k g 0; "
	streamRead    = streamGroup + "xreadgroup group g c streams k >; "
)

// vectorSetID matches the number that a process gives to each vector set that it creates or loads.
var vectorSetID = regexp.MustCompile(`vset-uid :\d+`)

var longText = strings.Repeat("x", 100)

// valueStates holds a value of each type with each kind of optional state. create makes the key k, and inspect reads
// what DEBUG DIGEST-VALUE may leave out. version is the RDB version that the value needs.
var valueStates = []struct {
	create, inspect string
	version         byte
}{
	{"set k text", "get k", 10},
	{"set k 12", "object encoding k", 10},
	{"pfadd k a b", "pfcount k", 10},
	{"rpush k a 1 " + longText, "lrange k 0 -1", 10},
	{"sadd k 1 2", "object encoding k", 10},
	{"sadd k a b", "object encoding k", 10},
	{"sadd k a b; spexpireat k 9000000000000 members 1 a", "spexpiretime k members 2 a b", 14},
	{"zadd k 1.5 a inf b", "zrange k 0 -1 withscores", 10},
	{"zadd k 1 " + longText, "object encoding k", 10},
	{"hset k a 1 b 2", inspectHash, 10},
	{"hset k a 1 b 2; hpexpireat k 9000000000000 fields 1 a", inspectHash, 12},
	{"hset k a 1 b " + longText + "; hpexpireat k 9000000000000 fields 1 a", inspectHash, 12},
	{"arset k 9 x", "arnext k; arlen k", 14},
	{"arinsert k x y; arseek k 7", "arnext k; arlen k", 14},
	{"xadd k 1-1 f v; xadd k 2-1 f v; xdel k 2-1", inspectStream, 10},
	{"xgroup create k g $ mkstream entriesread 0", inspectStream, 10},
	{streamGroup + "xgroup createconsumer k g idle", inspectStream, 11},
	{streamRead + "xdel k 1-1", inspectStream, 11},
	{streamRead + "xnack k g fail ids 1 1-1", inspectStream, 14},
	{streamGroup + "xcfgset k idmp-duration 86400", inspectStream, 13},
	{streamRead + "xcfgset k idmp-maxsize 5000", inspectStream, 13},
	{"xadd k idmp p 1 * f v; xadd k idmp p 1 * f v", inspectStream, 13},
	{"xadd k idmp p 1 * f v; xcfgset k idmp-duration 500", inspectStream, 13},
	{"json.set k $ [1,2.5,null,{}]", "json.get k", 10},
	{"bf.reserve k 0.01 2 expansion 3; bf.madd k a b c d", "bf.info k", 10},
	{"bf.reserve k 0.01 10 nonscaling; bf.add k a", "bf.info k", 10},
	{"cf.reserve k 10 bucketsize 4 maxiterations 7 expansion 2; cf.add k a; cf.add k b; cf.del k a", "cf.info k", 10},
	{"cms.initbydim k 5 2; cms.incrby k a 3", "cms.info k; cms.query k a", 10},
	{"topk.reserve k 3 9 4 0.8; topk.add k a a b", "topk.info k; topk.list k withcount", 10},
	{"tdigest.create k compression 50; tdigest.add k 1 2 3", "tdigest.quantile k 0 0.5 1; tdigest.info k", 10},
	{"ts.create k retention 900 encoding uncompressed chunk_size 128 labels a b; ts.add k 1 2", inspectSeries, 10},
	{"ts.create k duplicate_policy last ignore 5 0.5; ts.add k 10 2", inspectSeries, 10},
	{"vadd k values 2 3 1 a setattr {} m 8; vadd k values 2 1 1 b m 8", inspectVector, 10},
	{"vadd k reduce 2 values 3 3 1 2 a noquant", inspectVector, 10},
	{"ft.sugadd k word 2 payload p", "ft.sugget k w withscores withpayloads", 10},
}

// runLines runs commands that are separated by semicolons, and returns their replies.
func runLines(t *testing.T, c *servertest.Client, lines string) (replies string) {
	t.Helper()
	for line := range strings.SplitSeq(lines, ";") {
		reply := c.Do(strings.Fields(line)...)
		if reply.IsError() {
			t.Fatalf("%s: %s", line, reply.Str)
		}
		replies += servertest.Flat(reply) + "\n"
	}
	return vectorSetID.ReplaceAllString(replies, "")
}

// DUMP, MIGRATE and COPY keep everything that a save keeps, and a payload is no newer than the value requires.
func TestCopiesKeepWhatASaveKeeps(t *testing.T) {
	t.Parallel()
	servertest.Run(t, func(t *testing.T) {
		port := servertest.FreePort(t)
		c := servertest.Start(t, 1).Dial()
		target := servertest.Start(t, 1, func(s *server.Server) { s.Cfg.Port = port }).Dial()
		typeNames := map[string]bool{}
		for _, v := range valueStates {
			runLines(t, c, "flushall;"+v.create)
			typeNames[c.Line("type k").Str] = true
			inspect := v.inspect + "; debug digest-value k"
			payload := c.Line("dump k").Str
			if version := payload[len(payload)-10]; version != v.version {
				t.Errorf("%s: the payload has version %d, want %d", v.create, version, v.version)
			}
			canCopy := c.Line("copy k copy").Str != "ERR not supported for this module key"
			runLines(t, c, fmt.Sprintf("migrate 127.0.0.1 %d k 0 60000 copy replace; debug reload", port))
			want := runLines(t, c, inspect)
			got := map[string]string{"MIGRATE": runLines(t, target, inspect)}
			if canCopy {
				runLines(t, c, "rename copy k")
				got["COPY"] = runLines(t, c, inspect)
			}
			if reply := c.Do("restore", "k", "0", payload, "replace"); reply.IsError() {
				t.Fatalf("%s: RESTORE: %s", v.create, reply.Str)
			}
			got["RESTORE"] = runLines(t, c, inspect)
			for how, state := range got {
				if state != want {
					t.Errorf("%s: after %s:\n%safter a reload:\n%s", v.create, how, state, want)
				}
			}
		}
		if len(typeNames) != int(entry.NumTypes) {
			t.Errorf("the cases cover %d of %d types: %v", len(typeNames), entry.NumTypes, typeNames)
		}
	})
}

// Commands keep a stream's settings too, even if they were the defaults of the server that wrote them.
func TestRewriteAsCommandsKeepsStreamSettings(t *testing.T) {
	t.Parallel()
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		c := ts.Dial()
		runLines(t, c, "config set aof-use-rdb-preamble no stream-idmp-duration 500; xadd k 1-1 f v; bgrewriteaof")
		c.AwaitField("aof_rewrites", "1")
		want := runLines(t, c, inspectStream)
		ts.StopAfterAOFWrite()
		disk.Kill()
		if got := runLines(t, servertest.StartWithAOF(t, disk).Dial(), inspectStream); got != want {
			t.Errorf("after the restart:\n%sbefore:\n%s", got, want)
		}
	})
}
