package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"vermilion/test/oracle"
)

// corner is a workload that stands for a class of commands that is easy to make slow by accident.
type corner struct {
	name     string
	args     []string
	data     []collection
	setup    []string // commands that run after the data is loaded
	idle     int      // number of additional connections
	commands []string // sent as one pipeline
	repeats  int      // pipelines per measurement
}

var clusterArgs = []string{"--cluster-enabled", "yes"}

const allSlots = "CLUSTER ADDSLOTSRANGE 0 16383"

// fractions returns scores with 17 significant digits, which take the most time to parse and to format.
func fractions(i int) []string {
	return []string{strconv.FormatFloat(float64(i+1)/7, 'g', 17, 64), member(i)}
}

func fieldAndValue(i int) []string { return []string{member(i), "value"} }

func kilobyte(int) []string { return []string{strings.Repeat("x", 1000)} }

var corners = []corner{
	{name: "`INFO` in a cluster", args: clusterArgs, setup: []string{allSlots}, commands: []string{"INFO"},
		repeats: 500},
	{name: "`DBSIZE` in a cluster", args: clusterArgs, setup: []string{allSlots},
		commands: slices.Repeat([]string{"DBSIZE"}, 16), repeats: 2000},
	{name: "`KEYS` with a prefix, among 50,000 keys", setup: []string{"DEBUG POPULATE 50000"},
		commands: []string{"KEYS key:77*"}, repeats: 200},
	{name: "`SCAN` of 1,000 keys with `MATCH`", setup: []string{"DEBUG POPULATE 50000"},
		commands: []string{"SCAN 0 MATCH key:*7 COUNT 1000"}, repeats: 2000},
	{name: "`COMMAND`", commands: []string{"COMMAND"}, repeats: 100},
	{name: "`CLIENT KILL ID` among 800 clients", idle: 800,
		commands: slices.Repeat([]string{"CLIENT KILL ID 1000000"}, 16), repeats: 200},
	{name: "`GET` of 500 KB", setup: []string{"SETRANGE k 499999 x"}, commands: []string{"GET k"}, repeats: 400},
	{name: "`SET` of 500 KB", commands: []string{"SET k " + strings.Repeat("x", 500_000)}, repeats: 400},
	{name: "`LRANGE` of 1 MB", data: []collection{{"l", "RPUSH", 1000, kilobyte}},
		commands: []string{"LRANGE l 0 -1"}, repeats: 100},
	{name: "`PFCOUNT` of three keys", data: []collection{
		{"a", "PFADD", 20_000, members(0)}, {"b", "PFADD", 20_000, members(10_000)},
		{"c", "PFADD", 20_000, members(20_000)},
	}, commands: []string{"PFCOUNT a b c"}, repeats: 2000},
	{name: "`SRANDMEMBER` of 50 members", data: []collection{{"s", "SADD", 100, members(0)}},
		commands: slices.Repeat([]string{"SRANDMEMBER s 50"}, 16), repeats: 500},
	{name: "`ZINCRBY` among 100 fractional scores", data: []collection{{"z", "ZADD", 100, fractions}},
		commands: []string{"ZINCRBY z 3.3 " + member(70), "ZINCRBY z -3.3 " + member(70)}, repeats: 3000},
	{name: "`RENAME` of a hash of 100 fields", data: []collection{{"h", "HSET", 100, fieldAndValue}},
		commands: slices.Repeat([]string{"RENAME h g", "RENAME g h"}, 8), repeats: 2000},
	{name: "`RENAME` of a set of 100,000 members", data: []collection{{"s", "SADD", 100_000, members(0)}},
		commands: []string{"RENAME s t", "RENAME t s"}, repeats: 1000},
	{name: "`GET` with `maxmemory`", setup: []string{"SET k v", "CONFIG SET maxmemory 1gb"},
		commands: slices.Repeat([]string{"GET k"}, 64), repeats: 2000},
	{name: "`SET` with an AOF", args: []string{"--appendonly", "yes"},
		commands: slices.Repeat([]string{"SET k v"}, 64), repeats: 2000},
}

// measureCorners measures the CPU time per command of the workloads in corners.
func measureCorners(b *bench) ([]*table, error) {
	b = b.withDefaults()
	t := b.newCostTable("CPU time per command in µs, with one client over TCP. Medians of %d rounds.", b.rounds)
	for _, c := range corners {
		if err := c.measure(b, t); err != nil {
			return nil, err
		}
	}
	return []*table{t}, nil
}

func (c corner) measure(b *bench, t *table) error {
	servers, err := b.startAll(startTCP, serverCPU, c.args...)
	if err != nil {
		return err
	}
	defer stopAll(servers...)
	for _, srv := range servers {
		for range c.idle {
			client, err := srv.Dial()
			if err != nil {
				return err
			}
			defer client.Close()
			if err := replyErr(client.Do("PING")); err != nil {
				return err
			}
		}
		if err := c.prepare(srv.client); err != nil {
			return fmt.Errorf("%s: %s: %w", c.name, srv.Name, err)
		}
	}
	request, repeats := encodeLines(c.commands), size(b, c.repeats)
	name := c.name
	if len(c.commands) > 1 {
		name += fmt.Sprint(", pipeline of ", len(c.commands))
	}
	return compareOne(t, b.rounds, servers, name, func(srv *server) (float64, error) {
		n := repeats * len(c.commands)
		return srv.withSnapshots(n, func() (float64, error) {
			return cpuPer(srv.PID(), n, func() (err error) {
				for i := 0; i < repeats && err == nil; i++ {
					err = roundTrip(srv.client, request, len(c.commands))
				}
				return err
			})
		})
	})
}

// prepare loads the data and runs the setup commands.
func (c corner) prepare(client *oracle.Client) error {
	for _, d := range c.data {
		if err := d.load(client, 100); err != nil {
			return err
		}
	}
	return roundTrip(client, encodeLines(c.setup), len(c.setup))
}

// encodeLines encodes command lines, whose arguments are separated by spaces, as one pipeline.
func encodeLines(lines []string) (pipeline []byte) {
	for _, line := range lines {
		pipeline = oracle.AppendCommand(pipeline, strings.Fields(line)...)
	}
	return pipeline
}
