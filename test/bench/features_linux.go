package main

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"vermilion/test/oracle"
)

// A feature is one use of the server, through one of the interfaces that users call.
type feature struct {
	name  string // %s stands for the size
	n     int    // the usual size
	needs string // a command that not all servers have, or ""
	args  []string
	group bool // use three nodes: a Raft group, or a master with two replicas
	setup []string
	fill  func(i int) []string // runs n times after setup; may be nil
	work  usage
}

// line returns a fill that runs a command line, in which # stands for the number of the call.
func line(text string) func(int) []string {
	return func(i int) []string { return strings.Fields(strings.ReplaceAll(text, "#", strconv.Itoa(i))) }
}

// split returns a fill that adds one element per call, to collections of the given length.
func split(command string, length int, element func(int) []string) func(int) []string {
	return func(i int) []string { return append([]string{command, key16(i / length)}, element(i)...) }
}

func streamEntry(i int) []string {
	return []string{"*", "sensor", member(i), "reading", strconv.Itoa(i)}
}

func expiresWithinHour(i int) []string {
	return []string{"SET", key16(i), "value", "PX", strconv.Itoa(1000 + i*2654435761%3_600_000)}
}

var (
	exporterScrape = []string{
		"CONFIG GET *", "INFO ALL", "LATENCY LATEST", "LATENCY HISTOGRAM", "SLOWLOG LEN", "SLOWLOG GET 1",
	}
	manyDatabases = []string{"--databases", "1000"}
)

var features = []feature{
	{name: "Idle with %s keys that expire within an hour", n: 100_000, fill: expiresWithinHour, work: idle},
	{name: "Idle with %s fields that expire", n: 20_000, needs: "hsetex", work: idle,
		fill: line("HSETEX h:# EX 3600 FIELDS 1 f v")},
	{name: "%s idle clients beside 20 `PING` per second", n: 800, work: idleClients},
	{name: "%s workers whose `BRPOP` times out", n: 100, work: blockedWorkers},
	{name: "An idle group with %s keys", n: 1000, group: true, fill: addMixed, work: idle},

	{name: "Loading %s strings", n: 100_000, fill: line("SET key:# value:#"), work: reload},
	{name: "Loading %s fields in hashes of 600", n: 60_000, fill: split("HSET", 600, fieldAndValue), work: reload},
	{name: "Loading %s fields in hashes of 10", n: 60_000, fill: split("HSET", 10, fieldAndValue), work: reload},
	{name: "Loading %s members in sets of 200", n: 60_000, fill: split("SADD", 200, members(0)), work: reload},
	{name: "Loading %s members in sorted sets of 200", n: 60_000, fill: split("ZADD", 200, fractions), work: reload},
	{name: "Loading %s elements in lists of 1,000", n: 100_000, fill: split("RPUSH", 1000, members(0)), work: reload},
	{name: "Loading %s entries in streams of 1,000", n: 50_000, fill: split("XADD", 1000, streamEntry), work: reload},
	{name: "Loading %s JSON documents", n: 10_000, needs: "json.set", work: reload,
		fill: line(`JSON.SET j:# $ {"id":#,"tags":["a","b"]}`)},
	{name: "Loading %s samples", n: 100_000, needs: "ts.add", fill: line("TS.ADD series # #"), work: reload},
	{name: "Loading %s vectors", n: 2000, needs: "vadd", fill: line("VADD v VALUES 3 # 1# 70 e#"), work: reload},
	{name: "Loading an AOF of %s writes", n: 50_000, args: []string{"--appendonly", "yes"}, fill: addMixed,
		work: restart},

	{name: "100 scrapes by redis_exporter, %s keys", n: 10_000, fill: addMixed, work: repeat(100, exporterScrape...)},
	{name: "20 scrapes of the metrics port, %s keys", n: 10_000, fill: addMixed, work: scrapeMetrics},
	{name: "1,000 `INFO`, 1,000 databases, %s keys", n: 10_000, args: manyDatabases, fill: addMixed,
		work: repeat(1000, "INFO")},
	{name: "1,000 `MEMORY STATS`, %s keys", n: 10_000, fill: addMixed, work: repeat(1000, "MEMORY STATS")},
	{name: "100 `ACL LIST`, %s users", n: 100, fill: line("ACL SETUSER u# on >password# ~app#:* +@read"),
		work: repeat(100, "ACL LIST")},
	{name: "%s `FLUSHALL`, 1,000 databases", n: 100, args: manyDatabases, work: each("SET k v", "FLUSHALL")},
	{name: "%s `SCAN` of an empty cluster node", n: 1000, args: clusterArgs, work: each("SCAN 0")},

	{name: "%s transactions", n: 1000, work: each("WATCH k", "MULTI", "INCR k", "EXEC")},
	{name: "%s scripts", n: 1000, work: each("EVAL return(redis.call('INCR',KEYS[1])) 1 k")},
	{name: "%s jobs through a consumer group", n: 1000, setup: []string{"XGROUP CREATE s g $ MKSTREAM"},
		work: each("XADD s MAXLEN 100 * job 1", "XREADGROUP GROUP g c NOACK STREAMS s >")},
	{name: "100 `GEOSEARCH` among %s places", n: 10_000, fill: line("GEOADD g 13.# 52.1# p#"),
		work: repeat(100, "GEOSEARCH g FROMLONLAT 13.5 52.15 BYRADIUS 5 km ASC COUNT 10")},
	{name: "20 `FT.SEARCH` with `SORTBY`, %s documents", n: 5000, needs: "ft.search",
		setup: []string{"FT.CREATE docs PREFIX 1 doc: SCHEMA title TEXT price NUMERIC"},
		fill:  line("HSET doc:# title word# price #"), work: repeat(20, "FT.SEARCH docs * SORTBY price")},

	{name: "%s starts of redis-cli", n: 20, work: startCLI},
	{name: "redis-cli prints %s elements", n: 30_000, fill: line("RPUSH l user:#:name"),
		work: tool("redis-cli", "-p", "$PORT", "LRANGE", "l", "0", "-1")},
	{name: "`redis-cli --scan`, %s keys", n: 10_000, fill: addMixed, work: tool("redis-cli", "-p", "$PORT", "--scan")},
	{name: "`redis-cli --bigkeys`, %s keys", n: 10_000, fill: addMixed,
		work: tool("redis-cli", "-p", "$PORT", "--bigkeys")},
	{name: "redis-check-rdb, %s keys", n: 50_000, fill: addMixed, work: tool("redis-check-rdb", "$DIR/dump.rdb")},

	{name: "%s lone writes to a group", n: 200, group: true, work: replicatedWrites},
	{name: "%s `GET` through a follower's proxy port", n: 1000, group: true, work: proxied(each("GET k"))},
	{name: "%s lone writes through a follower's proxy port", n: 200, group: true, work: proxied(replicatedWrites)},
}

// measureFeatures measures each feature at its usual size and at ten times that.
func measureFeatures(b *bench) ([]*table, error) {
	dir, err := os.MkdirTemp("", "vermilion-bench")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	t := b.newTable("CPU time in ms at the usual size: of all nodes, or of the tool. Waiting is measured for %v. "+
		"Growth is Vermilion's figure at ten times the size, divided by the first. Medians of %d rounds.",
		size(b, waitingTime), b.rounds)
	t.columns = append(t.columns, "Ratio", "Ratio at ten times the size", "Growth")
	for _, f := range features {
		n, sizes := size(b, f.n), b.newTable("")
		for _, n := range []int{n, 10 * n} {
			err := compareOne(sizes, b.rounds, b.servers, fmt.Sprintf(f.name, thousands(n)),
				func(bin oracle.Binary) (float64, error) { return f.measure(&site{bench: b, bin: bin, temp: dir}, n) })
			if err != nil {
				return nil, err
			}
		}
		t.rows = append(t.rows, growthRow(sizes.rows[0], sizes.rows[1]))
	}
	sortByRatio(t.rows)
	return []*table{t}, nil
}

// measure returns the CPU time of the feature at size n in ms, or NaN if the server lacks it.
func (f feature) measure(s *site, n int) (float64, error) {
	defer s.close()
	if err := s.start(f); err != nil {
		return 0, err
	}
	if f.needs != "" {
		if found, err := s.server.has(f.needs); !found {
			return math.NaN(), err
		}
	}
	err := roundTrip(s.client, encodeLines(f.setup), len(f.setup))
	if err == nil && f.fill != nil {
		err = pipeline(s.client, n, largeBatch, f.fill)
	}
	if err != nil {
		return 0, err
	}
	if !f.group { // a lone request costs half as much whenever the kernel puts client and server on one core
		release, err := pinThread(loadCPU)
		if err != nil {
			return 0, err
		}
		defer release()
	}
	return f.work(s, n)
}

// growthRow returns the row usual with three more figures: its ratio, the ratio of large, and the growth between them.
func growthRow(usual, large row) row {
	ratio := func(r row) float64 {
		others := slices.DeleteFunc(slices.Clone(r.figures[1:]), math.IsNaN)
		if len(others) == 0 {
			return math.NaN()
		}
		return r.figures[0] / slices.Min(others)
	}
	return row{usual.name, append(usual.figures, ratio(usual), ratio(large), large.figures[0]/usual.figures[0])}
}

// sortByRatio sorts results of growthRow by their worse ratio, the highest first and those without one last.
func sortByRatio(rows []row) {
	worse := func(r row) float64 { return slices.Max(r.figures[len(r.figures)-3 : len(r.figures)-1]) }
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(worse(b), worse(a)) })
}
