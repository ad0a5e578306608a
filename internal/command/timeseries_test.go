package command

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/base/budget"
	"vermilion/internal/config"
	"vermilion/internal/types/timeseries"
)

// newSeriesRunner returns a runner that has run the given commands, none of which may fail.
func newSeriesRunner(t *testing.T, lines ...string) *runner {
	r := newRunner(t)
	r.all(lines...)
	return r
}

// all runs command lines that must not fail.
func (r *runner) all(lines ...string) {
	r.t.Helper()
	for _, line := range lines {
		r.do(strings.Fields(line)...)
		if r.c.Errors != 0 {
			r.t.Fatalf("%s: %s", line, r.c.LastError)
		}
	}
}

// wantLinks checks the fields sourceKey and rules of TS.INFO.
func (r *runner) wantLinks(key, want string) {
	r.t.Helper()
	_, links, _ := strings.Cut(strings.ReplaceAll(r.do("TS.INFO", key), "\r\n", "|"), "+sourceKey|")
	links, _, _ = strings.Cut(links, "+ignoreMaxTimeDiff")
	if links != want {
		r.t.Errorf("links of %s: got %s, want %s", key, links, want)
	}
}

const noLinks = "$-1|+rules|*0|"

// The payloads were recorded from RedisTimeSeries 8.8.0.
const (
	compressedSeriesPayload = "07814d20c1f9360f10090501740200023002020240d3040000000000001040020802010200020004000000000000000002010501" +
		"61050162020002020230020602415402813fe47ae147ae147b020a02409702320281403e8ccccccccccd020102000530a983bf47" +
		"e17a14aee7ffb73a765b27ba703d0ad7a3e3afe3c017ae47e17ab4484007bf9999999999d1070800000000000230020202190281" +
		"40180000000000000240a10240d3023202814010000000000000020c023305c30c30049399010100e02000010000000c007de772" +
		"e2f937fbb7"
	uncompressedSeriesPayload = "07814d20c1f9360f100905017402000250000201028100000174876e800004000000000080224002010201020002000400000000" +
		"00000000020105016105016202000201028100000174876e8000020102500005c3405350000600806e8774010080000380224070" +
		"e0030f0340374093e0030f020030402004e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff" +
		"00e0ff00e0ff00e0ff00e04a00010000000c0081d33fb0d3a336bc"
)

func TestSeriesPayloads(t *testing.T) {
	const footer = 10 // the RDB version, which differs, and the checksum
	compressed, _ := hex.DecodeString(compressedSeriesPayload)
	uncompressed, _ := hex.DecodeString(uncompressedSeriesPayload)
	r := newSeriesRunner(t, "TS.CREATE t CHUNK_SIZE 48 LABELS a b",
		"TS.MADD t 10 0.64 t 20 6.5 t 30 20.75 t 51 49.41 t 101 0 t 151 30.55 t 161 6 t 211 4")
	// Our LZF has other bytes, so the last chunk is compared without it.
	r.c.Cfg.Rdbcompression = false
	want := strings.Replace(string(compressed[:len(compressed)-footer]),
		"\xc3\x0c\x30\x04\x93\x99\x01\x01\x00\xe0\x20\x00\x01\x00\x00",
		"\x30\x93\x99\x01\x01"+strings.Repeat("\x00", 44), 1)
	if got := r.do("DUMP", "t"); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	r.do("RESTORE", "c", "0", string(compressed))
	r.do("RESTORE", "u", "0", string(uncompressed))
	r.want("TS.ADD c 212 1", ":212|")
	r.want("TS.REVRANGE c 151 + COUNT 9", "*4|*2|:212|+1|*2|:211|+4|*2|:161|+6|*2|:151|+30.55|")
	r.want("TS.RANGE u - +", "*1|*2|:1600000000000|+9.25|")
}

func TestSeriesWrites(t *testing.T) {
	r := newSeriesRunner(t, "TS.CREATE t RETENTION 100 IGNORE 5 0.5", "SET s x")
	r.want("TIMESERIES.REFRESHCLUSTER", "+OK|")
	r.want("TS.GET t", "*0|")
	r.want("TS.ADD t 200 1", ":200|")
	r.want("TS.ADD t 200 2", "-"+errSampleRefused+"|")
	r.want("TS.ADD t 200 2 ON_DUPLICATE sum", ":200|")
	r.want("TS.ADD t 200 nan ON_DUPLICATE max", "-"+errSampleRefused+"|")
	r.want("TS.ADD t 204 3.25 ON_DUPLICATE last", ":200|")
	r.want("TS.MADD t 99 1 t 100 0.5 s 1 1 t x 1", "*4|-"+errSampleTooOld+"|:100|-"+errSampleKey+"|-"+errSampleTime+"|")
	r.want("TS.INCRBY t 2 TIMESTAMP 199", "-"+errIncreaseTime+"|")
	r.want("TS.DECRBY t 2 TIMESTAMP 200", ":200|")
	r.want("TS.RANGE t - +", "*2|*2|:100|+5E-1|*2|:200|+1|")
	r.want("TS.DEL t 150 +", ":1|")
	r.want("TS.GET s", "-"+errSeriesWrongType+"|")
	r.want("TS.ADD new 1 1 CHUNK_SIZE 1000000000",
		"-ERR TSDB: CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]|")
	r.want("EXISTS new", ":0|")
	r.c.Proto = 3
	r.want("TS.GET t", "*2|:100|,0.5|")
}

func TestSeriesAggregation(t *testing.T) {
	r := newSeriesRunner(t, "TS.CREATE t", "TS.MADD t 10 1 t 15 3 t 18 nan t 40 8", "TS.ADD u 15 7")
	r.want("TS.RANGE t - + AGGREGATION avg,countall 10", "*2|*3|:10|+2|+3|*3|:40|+8|+1|")
	r.want("TS.RANGE t - + AGGREGATION last,sum,max 15 EMPTY", "*3|*4|:0|+1|+1|+1|*4|:15|+3|+3|+3|*4|:30|+8|+8|+8|")
	r.want("TS.RANGE t 15 + COUNT 2 AGGREGATION last,sum,max 10 EMPTY", "*2|*4|:10|+3|+3|+3|*4|:20|+3|+0|+NaN|")
	r.want("TS.REVRANGE t 20 35 AGGREGATION twa 10 BUCKETTIMESTAMP ~ EMPTY", "*2|*2|:35|+6.5|*2|:25|+5|")
	r.want("TS.RANGE t - + FILTER_BY_TS 40 10 15 FILTER_BY_VALUE 2 9", "*2|*2|:15|+3|*2|:40|+8|")
	r.want("TS.NRANGE 2 t u - 15", "*2|*2|:10|*2|+1|+NaN|*2|:15|*2|+3|+7|")
	r.want("TS.NREVRANGE 2 t u - + COUNT 2 AGGREGATION min,max sum 20", "*2|*2|:40|*3|+8|+8|+NaN|*2|:0|*3|+1|+3|+7|")
	r.want("TS.NRANGE 2 t u - + AGGREGATION min 20", "-"+errRangeAggregators+"|")
	r.want("TS.NRANGE 2 t none - +", "-"+errSeriesMissing+"|")
	r.want("TS.NRANGE 0 t - +", "-"+errRangeNumKeys+"|")
	r.want("TS.READ t 15 MAX_COUNT 1", "*1|*2|:15|+3|")
	r.want("TS.READ t +", "*1|*2|:40|+8|")
	r.want("TS.READ t $", "*0|")
	r.want("TS.READ t $ BLOCK 0 1", "-"+errReadBlock+"|")
}

func TestSeriesLinks(t *testing.T) {
	const ruleTo = "$-1|+rules|*1|*4|$1|%s|:10|+SUM|:0|"
	r := newSeriesRunner(t, "TS.CREATE s", "TS.CREATE d", "TS.CREATERULE s d AGGREGATION sum 10", "TS.MADD s 1 1 s 2 2")
	r.want("TS.GET d LATEST", "*2|:0|+3|")
	r.want("TS.CREATERULE d s AGGREGATION sum 10", "-"+errRuleFromTarget+"|")
	r.events = nil
	r.all("TS.ADD s 10 4")
	if want := []string{"ts.add:dest d", "ts.add s"}; !slices.Equal(r.events, want) {
		t.Errorf("got the events %q, want %q", r.events, want)
	}

	r.all("RENAME s a", "RENAME d b", "COPY a copy", "TS.ADD a 20 1")
	r.wantLinks("a", fmt.Sprintf(ruleTo, "b"))
	r.wantLinks("b", "$1|a|+rules|*0|")
	r.want("TS.RANGE b - +", "*2|*2|:0|+3|*2|:10|+4|")
	r.all("RENAME copy a")
	r.wantLinks("a", noLinks)
	r.wantLinks("b", noLinks)

	// A new key does not inherit the link to a deleted or expired destination.
	for _, removal := range []string{"DEL b", "PEXPIRE b 1", "MOVE b 1"} {
		r.all("TS.CREATERULE a b AGGREGATION sum 10", "TS.INCRBY a 1", removal)
		r.c.W.Now += 10
		r.all("TS.CREATE b", "TS.INCRBY a 1")
		r.wantLinks("a", noLinks)
		r.want("TS.GET b LATEST", "*0|")
	}

	// Renaming one destination over another leaves one rule.
	r.all("TS.CREATE c", "TS.CREATERULE a b AGGREGATION max 5", "TS.CREATERULE a c AGGREGATION sum 10", "RENAME c b")
	r.wantLinks("a", fmt.Sprintf(ruleTo, "b"))
	r.all("RENAME a b")
	r.wantLinks("b", noLinks)
}

func TestSeriesPropagation(t *testing.T) {
	r := newRunner(t).logged()
	r.c.Cfg.TsRetentionPolicy = 500
	r.c.Cfg.TsCompactionPolicy = []config.Compaction{{Aggregator: "avg", Bucket: 10, Retention: 7}}
	r.all("TS.ADD t * 1 LABELS a b", "TS.INCRBY t 2", "TS.ADD t * 3 ON_DUPLICATE last", "TS.ADD t * 4 ON_DUPLICATE min")
	r.do(strings.Fields("TS.MADD t * 1 t 1699999999999 2 none 1 1")...)
	r.all("TS.ALTER t LABELS a b retention 30", "TS.ALTER t LABELS")
	const settings = " CHUNK_SIZE 4096 ENCODING compressed DUPLICATE_POLICY block IGNORE 0 0 LABELS a b"
	want := []string{
		"TS.CREATE t RETENTION 500" + settings,
		"TS.CREATE t_AVG_10 RETENTION 7" + settings + " aggregation AVG time_bucket 10",
		"TS.CREATERULE t t_AVG_10 AGGREGATION AVG 10 0",
		"TS.ADD t 1700000000000 1",
		"TS.INCRBY t 2 TIMESTAMP 1700000000000",
		"TS.ADD t 1700000000000 4 ON_DUPLICATE min",
		"TS.MADD t 1699999999999 2",
		"TS.ALTER t RETENTION 500" + settings + " retention 30",
		"TS.ALTER t LABELS",
	}
	if !slices.Equal(r.log, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(r.log, "\n"), strings.Join(want, "\n"))
	}
}

// Package config has its own list of aggregators.
func TestCompactionPolicyKnowsAllAggregators(t *testing.T) {
	for a := timeseries.Min; a <= timeseries.CountAll; a++ {
		pairs := []config.Pair{{Name: "ts-compaction-policy", Value: a.String() + ":1s:0"}}
		if err := config.Defaults().Set(pairs, config.SetOptions{}); err != nil {
			t.Error(err)
		}
	}
}

func TestTSAddDoesNotAllocate(t *testing.T) {
	r := newSeriesRunner(t, "TS.CREATE s", "TS.CREATE d", "TS.CREATERULE s d AGGREGATION twa 3")
	r.c.W.Space().Hooks.Notify = nil
	argv := [][]byte{[]byte("TS.ADD"), []byte("s"), []byte("*"), []byte("21.5")}
	add := func() {
		r.c.W.Now++
		r.run(argv)
	}
	if n := testing.AllocsPerRun(1000, add); n != 0 || r.c.Errors != 0 {
		t.Errorf("%v allocations, %d errors", n, r.c.Errors)
	}
}

// A TS.MADD cannot make the server encode a huge chunk once for each of its samples.
func TestTSMAddWorkIsLimited(t *testing.T) {
	r := newSeriesRunner(t, "TS.CREATE s CHUNK_SIZE 1048576", "TS.ADD s 0 0")
	r.c.W.Lock(r.c.DB, r.c.Keys)
	s, _ := r.c.writeSeries(0)
	for i := range int64(1 << 20) {
		s.Add(timeseries.Sample{Time: i + 1}, timeseries.Block)
	}
	r.c.W.Unlock()
	r.c.W.Space().Hooks.Notify = nil
	reply := r.do(strings.Fields("TS.MADD" + strings.Repeat(" s 5 1", 30) + " s 2000000 1")...)
	if !strings.HasSuffix(reply, budget.ErrSteps.Error()+"\r\n:2000000\r\n") {
		t.Errorf("got %s", reply)
	}
}

// A long query replies with the series as it was at the start, unless the client would cache that reply.
func TestLongRangeIsTask(t *testing.T) {
	const query = "TS.RANGE s - + FILTER_BY_VALUE 1 9 AGGREGATION sum 1000000"
	r := newSeriesRunner(t, "TS.CREATE s")
	r.c.W.Lock(r.c.DB, r.c.Keys)
	s, _ := r.c.writeSeries(0)
	for i := range int64(2_000_000) {
		s.Add(timeseries.Sample{Time: i, Value: 1}, timeseries.Block)
	}
	r.c.W.Unlock()
	r.c.W.Space().Hooks.Notify = nil
	r.c.MaySuspend = ForTask
	r.want(query, "")
	task := r.c.Suspension.Task
	r.c.MaySuspend = 0
	r.all("TS.DEL s 1000000 +")
	task.Run()
	r.c.Resumed = task
	r.want(query, "*2|*2|:0|+1000000|*2|:1000000|+1000000|")
	r.c.Tracked = true
	r.want(query, "*1|*2|:0|+1000000|")
}

// TestRuleWorkIsLimited checks that one write cannot make many rules recompute a large bucket.
func TestRuleWorkIsLimited(t *testing.T) {
	r := newSeriesRunner(t)
	for i := range 40_000 {
		r.do("TS.ADD", "big", strconv.Itoa(i), "1")
	}
	for i := range 500 {
		r.all(fmt.Sprint("TS.CREATE d", i), fmt.Sprintf("TS.CREATERULE big d%d AGGREGATION sum 1000000", i))
	}
	for _, line := range []string{"TS.ADD big 5 2 ON_DUPLICATE LAST", "TS.INCRBY big 1 TIMESTAMP 39999", "TS.DEL big 5 5"} {
		if got := r.do(strings.Fields(line)...); !strings.Contains(got, "too many steps") {
			t.Errorf("%s: got %s, want an error", line, got)
		}
	}
	r.all("TS.ADD big 40000 1")
}

func TestFilterUsesAllTimestamps(t *testing.T) {
	r, times := newRunner(t), ""
	for day := 1; day <= 365; day++ {
		r.accepts("TS.ADD", "t", strconv.Itoa(day), "1")
		times += " " + strconv.Itoa(day)
	}
	r.want("TS.RANGE t - + FILTER_BY_TS"+times+" AGGREGATION count 1000", "*1|*2|:0|+365|")
}
