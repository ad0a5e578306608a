package main

import (
	"bytes"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"vermilion/test/oracle"
)

// benchmark describes a redis-benchmark test and, if the test needs data, the prefill run that creates the data.
type benchmark struct {
	name    string
	needs   []string // required commands, as named by COMMAND LIST
	args    []string
	prefill []string
	short   bool // included in a -quick run
}

var benchmarks = []benchmark{
	{name: "PING_INLINE", needs: []string{"ping"}, args: []string{"-t", "ping_inline"}},
	{name: "PING", needs: []string{"ping"}, args: []string{"-t", "ping_mbulk"}},
	{name: "SET", needs: []string{"set"}, args: []string{"-t", "set"}, short: true},
	{name: "GET", needs: []string{"get", "set"}, args: []string{"-t", "get"}, prefill: []string{"-t", "set"},
		short: true},
	{name: "INCR", needs: []string{"incr"}, args: []string{"-t", "incr"}, short: true},
	{name: "HSET", needs: []string{"hset"}, args: []string{"-t", "hset"}, short: true},
	{name: "MSET", needs: []string{"mset"}, args: []string{"-t", "mset"}, short: true},
	{name: "LPUSH", needs: []string{"lpush"}, args: []string{"-t", "lpush"}},
	{name: "RPUSH", needs: []string{"rpush"}, args: []string{"-t", "rpush"}},
	{name: "LPOP", needs: []string{"lpop", "lpush"}, args: []string{"-t", "lpop"}, prefill: []string{"-t", "lpush"}},
	{name: "RPOP", needs: []string{"rpop", "lpush"}, args: []string{"-t", "rpop"}, prefill: []string{"-t", "lpush"}},
	{name: "SADD", needs: []string{"sadd"}, args: []string{"-t", "sadd"}},
	{name: "SPOP", needs: []string{"spop", "sadd"}, args: []string{"-t", "spop"}, prefill: []string{"-t", "sadd"}},
	{name: "ZADD", needs: []string{"zadd"}, args: []string{"-t", "zadd"}},
	{name: "ZPOPMIN", needs: []string{"zpopmin", "zadd"}, args: []string{"-t", "zpopmin"},
		prefill: []string{"-t", "zadd"}},
	{name: "LRANGE_100", needs: []string{"lrange", "lpush"}, args: []string{"LRANGE", "mylist", "0", "99"},
		prefill: []string{"-t", "lpush"}},
	{name: "LRANGE_300", needs: []string{"lrange", "lpush"}, args: []string{"LRANGE", "mylist", "0", "299"},
		prefill: []string{"-t", "lpush"}},
	{name: "LRANGE_500", needs: []string{"lrange", "lpush"}, args: []string{"LRANGE", "mylist", "0", "499"},
		prefill: []string{"-t", "lpush"}},
	{name: "LRANGE_600", needs: []string{"lrange", "lpush"}, args: []string{"LRANGE", "mylist", "0", "599"},
		prefill: []string{"-t", "lpush"}},
	evalsha("EVALSHA_unlock", unlockScript, "x"),
	evalsha("EVALSHA_limit", limitScript, "60"),
}

// Two typical scripts: a lock release and a fixed-window rate limiter.
const (
	unlockScript = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"
	limitScript  = "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], ARGV[1]) " +
		"end return n"
)

// evalsha returns a benchmark that runs script with one key and one argument.
func evalsha(name, script, arg string) benchmark {
	return benchmark{
		name: name, needs: []string{"evalsha"}, prefill: []string{"SCRIPT", "LOAD", script},
		args: []string{"EVALSHA", scriptSHA(script), "1", "key:__rand_int__", arg},
	}
}

// scriptSHA returns the SHA-1 digest that identifies script in EVALSHA.
func scriptSHA(script string) string {
	sum := sha1.Sum([]byte(script))
	return hex.EncodeToString(sum[:])
}

// runLength returns the number of commands in a run, chosen so that the run takes about a second at the given pipeline
// depth. Commands that touch many keys or elements get shorter runs.
func runLength(b benchmark, pipeline int, quick bool) int {
	n := 100_000
	switch {
	case pipeline >= 64:
		n = 1_000_000
	case pipeline >= 16:
		n = 600_000
	}
	switch {
	case b.name == "MSET":
		n /= 5
	case strings.HasPrefix(b.name, "LRANGE"):
		n /= 10
	}
	if quick {
		n /= 2
	}
	return n
}

// measureCommands writes the table of CPU time, throughput and latency per command, with each server pinned to one
// core.
func measureCommands(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	t := newTable("ours", "baseline", "rps")
	servers, err := startPair(pair)
	if err != nil {
		return err
	}
	defer stopAll(servers[:])
	supported, err := servers[0].commands()
	if err != nil {
		return err
	}
	var example string
	for _, b := range benchmarks {
		if !hasAll(supported, b.needs) || (s.quick && !b.short) {
			continue
		}
		for _, pipeline := range []int{1, 16, 64} {
			for _, conns := range []int{50, 200} {
				name := fmt.Sprintf("%s/P%d/c%d", b.name, pipeline, conns)
				if !s.wants(name) || (s.quick && conns == 200 && b.name != "GET" && b.name != "SET") {
					continue
				}
				l := load{args: b.args, n: runLength(b, pipeline, s.quick), pipeline: pipeline, conns: conns,
					serverCPUs: serverCPU}
				example = "redis-benchmark " + strings.Join(l.argv("-s", "SOCKET"), " ")
				rounds, err := measurePair(servers, b, l, s.rounds)
				if err != nil {
					return err
				}
				row := t.add(name, rounds)
				progress("%s", row)
			}
		}
	}
	if t.rows != "" {
		fmt.Fprintf(w, "\n## CPU time per command\n\n"+
			"Medians of %d rounds. Each server runs on core 0 with `--io-threads 1`. The load generator runs "+
			"on core 1, for example as `%s`. Row names give the command, the pipeline depth (P) and the "+
			"number of connections (c). The us columns are the server's CPU time per command in microseconds. "+
			"The ratio is ours / baseline, so lower is better.\n\n"+
			"%s%s",
			s.rounds, example, t.head, t.rows)
	}
	return nil
}

// starts both servers, each with one event loop and pinned to serverCPU.
func startPair(pair [2]oracle.Binary) (servers [2]*server, err error) {
	for i, bin := range pair {
		if servers[i], err = start(bin, serverCPU, "--io-threads", "1"); err != nil {
			stopAll(servers[:])
			return servers, err
		}
	}
	return servers, nil
}

func stopAll(servers []*server) {
	for _, s := range servers {
		if s != nil {
			if err := s.stop(); err != nil {
				progress("%v", err)
			}
		}
	}
}

// measurePair runs the rounds of one report row, alternating which server goes first.
func measurePair(servers [2]*server, b benchmark, l load, rounds int) ([][2]sample, error) {
	all := make([][2]sample, rounds)
	for round := range rounds {
		for slot := range 2 {
			which := (round + slot) % 2
			var err error
			if all[round][which], err = measureOnce(servers[which], b, l); err != nil {
				return nil, err
			}
		}
	}
	for _, srv := range servers {
		if _, err := srv.do("FLUSHALL"); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// measureOnce empties srv, runs the prefill of b, and then measures l.
func measureOnce(srv *server, b benchmark, l load) (sample, error) {
	if _, err := srv.do("FLUSHALL"); err != nil {
		return sample{}, err
	}
	if b.prefill != nil {
		fill := load{args: b.prefill, n: max(l.n, 3*keySpace), pipeline: 64, conns: 20, serverCPUs: serverCPU}
		if _, err := fill.drive(srv); err != nil {
			return sample{}, err
		}
	}
	return l.drive(srv)
}

func hasAll(supported map[string]bool, names []string) bool {
	return !slices.ContainsFunc(names, func(n string) bool { return !supported[n] })
}

// table collects the rows of a Markdown table.
type table struct{ head, rows string }

// newTable returns an empty table that compares the setups named a and b. rateUnit labels the throughput columns.
func newTable(a, b, rateUnit string) table {
	const head = "| row | %[1]s us | %[2]s us | **ratio** | %[1]s %[3]s | %[2]s %[3]s | " +
		"%[1]s p50 / p99 / p99.9 ms | %[2]s p50 / p99 / p99.9 ms |\n|---|--:|--:|--:|--:|--:|--:|--:|\n"
	return table{head: fmt.Sprintf(head, a, b, rateUnit)}
}

// add appends a row with the medians over all rounds, and returns the row.
func (t *table) add(name string, rounds [][2]sample) string {
	medianBy := func(f func([2]sample) float64) float64 {
		v := make([]float64, len(rounds))
		for i, r := range rounds {
			v[i] = f(r)
		}
		return median(v)
	}
	side := func(i int, f func(sample) float64) float64 {
		return medianBy(func(r [2]sample) float64 { return f(r[i]) })
	}
	latency := func(i int) string {
		return fmt.Sprintf("%.3f / %.3f / %.3f", side(i, func(s sample) float64 { return s.p50 }),
			side(i, func(s sample) float64 { return s.p99 }), side(i, func(s sample) float64 { return s.p99_9 }))
	}
	cpu := func(s sample) float64 { return s.cpu }
	rps := func(s sample) float64 { return s.rps }
	row := fmt.Sprintf("| %s | %.3f | %.3f | **%.2f** | %.0f | %.0f | %s | %s |\n", name,
		side(0, cpu), side(1, cpu), medianBy(func(r [2]sample) float64 { return r[0].cpu / r[1].cpu }),
		side(0, rps), side(1, rps), latency(0), latency(1))
	t.rows += row
	return strings.TrimSuffix(row, "\n")
}

func median(v []float64) float64 {
	v = slices.Sorted(slices.Values(v))
	if len(v)%2 == 1 {
		return v[len(v)/2]
	}
	return (v[len(v)/2-1] + v[len(v)/2]) / 2
}
