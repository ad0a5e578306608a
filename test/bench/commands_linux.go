package main

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"strings"
)

// benchmark is a row of the table of commands.
type benchmark struct {
	name     string
	pipeline int
	n        int      // number of commands, chosen so that a run takes about half a second
	keys     int      // number of distinct keys; 0 for keySpace
	args     []string // for redis-benchmark
	prefill  string   // a test of redis-benchmark that creates the data, or ""
	config   []string // for the server
}

func builtin(test string) []string { return []string{"-t", test} }

var benchmarks = []benchmark{
	{name: "GET", pipeline: 1, n: 30_000, args: builtin("get"), prefill: "set"},
	{name: "SET", pipeline: 1, n: 30_000, args: builtin("set"), prefill: "set"},
	{name: "GET", pipeline: 16, n: 400_000, args: builtin("get"), prefill: "set"},
	{name: "SET", pipeline: 16, n: 400_000, args: builtin("set"), prefill: "set"},
	{name: "GET", pipeline: 64, n: 640_000, args: builtin("get"), prefill: "set"},
	{name: "SET", pipeline: 64, n: 640_000, args: builtin("set"), prefill: "set"},
	{name: "SET that evicts", pipeline: 16, n: 200_000, args: setRandomKey,
		config: []string{"--maxmemory", "8mb", "--maxmemory-policy", "allkeys-lru"}},
	{name: "INCR", pipeline: 16, n: 320_000, args: builtin("incr")},
	{name: "MSET of 10 keys", pipeline: 16, n: 64_000, args: builtin("mset")},
	{name: "HSET", pipeline: 16, n: 320_000, args: builtin("hset")},
	{name: "LPUSH", pipeline: 16, n: 320_000, args: builtin("lpush")},
	{name: "LRANGE of 100 elements", pipeline: 16, n: 32_000, args: strings.Fields("LRANGE mylist 0 99"),
		prefill: "lpush"},
	{name: "SADD", pipeline: 16, n: 320_000, args: builtin("sadd")},
	{name: "ZADD", pipeline: 16, n: 160_000, args: builtin("zadd")},
	{name: "EVALSHA of a rate limiter", pipeline: 16, n: 160_000,
		args: []string{"EVALSHA", scriptSHA(limitScript), "1", "key:__rand_int__", "60"}},
}

// limitScript is a fixed-window rate limiter.
const limitScript = "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], ARGV[1]) " +
	"end return n"

// scriptSHA returns the SHA-1 digest that identifies script in EVALSHA.
func scriptSHA(script string) string {
	sum := sha1.Sum([]byte(script))
	return hex.EncodeToString(sum[:])
}

func (c benchmark) title() string {
	if c.pipeline == 1 {
		return c.name + ", no pipelining"
	}
	return fmt.Sprintf("%s, pipeline of %d", c.name, c.pipeline)
}

const commandClients = 50

// measureCommands measures the CPU time of common commands, with each server pinned to one core.
func measureCommands(b *bench) ([]*table, error) { return b.inBothSettings(commandsTable) }

func commandsTable(b *bench) (*table, error) {
	t := b.newCostTable("CPU time per command in µs, with %d clients and %s random keys. Medians of %d rounds.",
		commandClients, thousands(keySpace), b.rounds)
	t.chart = &chart{title: "CPU time per command", subtitle: "Microseconds on one core; less is better."}
	for _, c := range benchmarks {
		if err := c.measure(b, t); err != nil {
			return nil, err
		}
		if c.name == "GET" || c.name == "SET" {
			t.chart.rows = append(t.chart.rows, c.title())
		}
	}
	return t, nil
}

func (c benchmark) measure(b *bench, t *table) error {
	servers, err := b.startAll(start, serverCPU, c.config...)
	if err != nil {
		return err
	}
	defer stopAll(servers...)
	for _, srv := range servers {
		if _, err := srv.do("SCRIPT", "LOAD", limitScript); err != nil {
			return err
		}
		if c.prefill != "" {
			fill := load{args: builtin(c.prefill), n: size(b, 3*keySpace), keys: c.keys, pipeline: 64, conns: 20,
				cpus: loadCPU}
			if _, err := fill.drive(srv.PID(), srv.Addr); err != nil {
				return err
			}
		}
	}
	l := load{args: c.args, n: size(b, c.n), keys: c.keys, pipeline: c.pipeline, conns: commandClients, cpus: loadCPU}
	return compareOne(t, b.rounds, servers, c.title(), func(srv *server) (float64, error) {
		if c.prefill == "" {
			if _, err := srv.do("FLUSHALL"); err != nil {
				return 0, err
			}
		}
		return srv.withSnapshots(l.n, func() (float64, error) { return l.drive(srv.PID(), srv.Addr) })
	})
}
