package main

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// corner is a workload that stands for a class of commands that is easy to make slow by accident.
type corner struct {
	name     string
	class    string // what a slow implementation would do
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
	{name: "cluster-INFO", class: "walk over all slots", args: clusterArgs, setup: []string{allSlots},
		commands: []string{"INFO"}, repeats: 500},
	{name: "cluster-DBSIZE", class: "walk over all slots", args: clusterArgs, setup: []string{allSlots},
		commands: slices.Repeat([]string{"DBSIZE"}, 16), repeats: 2000},
	{name: "LRANGE-1MB", class: "large reply built on the heap", data: []collection{{"l", "RPUSH", 1000, kilobyte}},
		commands: []string{"LRANGE l 0 -1"}, repeats: 100},
	{name: "PFCOUNT-3", class: "byte loop", data: []collection{
		{"a", "PFADD", 20_000, members(0)}, {"b", "PFADD", 20_000, members(10_000)},
		{"c", "PFADD", 20_000, members(20_000)},
	}, commands: []string{"PFCOUNT a b c"}, repeats: 2000},
	{name: "CLIENT-KILL", class: "walk over all clients", idle: 800,
		commands: slices.Repeat([]string{"CLIENT KILL ID 1000000"}, 16), repeats: 200},
	{name: "SRANDMEMBER-50", class: "allocation per element", data: []collection{{"s", "SADD", 100, members(0)}},
		commands: slices.Repeat([]string{"SRANDMEMBER s 50"}, 16), repeats: 500},
	{name: "ZINCRBY-fractions", class: "listpack parsed repeatedly", data: []collection{{"z", "ZADD", 100, fractions}},
		commands: []string{"ZINCRBY z 3.3 " + member(70), "ZINCRBY z -3.3 " + member(70)}, repeats: 3000},
	{name: "RENAME-hash", class: "copying", data: []collection{{"h", "HSET", 100, fieldAndValue}},
		commands: slices.Repeat([]string{"RENAME h g", "RENAME g h"}, 8), repeats: 2000},
	{name: "COMMAND", class: "constant reply built again", commands: []string{"COMMAND"}, repeats: 100},
	{name: "GET-maxmemory", class: "counters of all shards", setup: []string{"SET k v", "CONFIG SET maxmemory 1gb"},
		commands: slices.Repeat([]string{"GET k"}, 64), repeats: 2000},
	{name: "SET-AOF", class: "global lock per write", args: []string{"--appendonly", "yes"},
		commands: slices.Repeat([]string{"SET k v"}, 64), repeats: 2000},
}

// currentServers returns Redis 8.8 and Valkey 9.1 as far as test/install-servers has installed them, or else baseline.
func currentServers(baseline oracle.Binary) (servers []oracle.Binary) {
	for _, name := range []string{oracletest.Redis88, oracletest.Valkey9} {
		if path, err := oracletest.Find(name, "redis-server"); err == nil {
			servers = append(servers, oracle.Binary{Name: name, Path: path})
		}
	}
	if len(servers) == 0 {
		servers = append(servers, baseline)
	}
	return servers
}

// measureCorners writes the table of CPU time per command for the workloads in corners.
func measureCorners(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	binaries := append([]oracle.Binary{pair[0]}, currentServers(pair[1])...)
	var rows strings.Builder
	for _, c := range corners {
		if !s.wants("corner/" + c.name) {
			continue
		}
		us, err := c.measure(binaries, s.rounds)
		if err != nil {
			return fmt.Errorf("corner/%s: %w", c.name, err)
		}
		line := fmt.Sprintf("| corner/%s | %s |", c.name, c.class)
		for _, v := range us {
			line += fmt.Sprintf(" %.2f |", v)
		}
		line += fmt.Sprintf(" **%.2f** |", us[0]/slices.Min(us[1:]))
		progress("%s", line)
		rows.WriteString(line + "\n")
	}
	if rows.Len() == 0 {
		return nil
	}
	fmt.Fprintf(w, "\n## Worst cases\n\n"+
		"Each row stands for a class of commands that is easy to make slow by accident. "+
		"The figures are the server's CPU time per command in microseconds, as medians of %d rounds with one client. "+
		"The ratio compares with the fastest other server.\n\n| row | risk |", s.rounds)
	for _, bin := range binaries {
		fmt.Fprintf(w, " %s |", bin.Name)
	}
	fmt.Fprintf(w, " **ratio** |\n|---|---|%s\n%s", strings.Repeat("--:|", len(binaries)+1), rows.String())
	return nil
}

// measure returns the median CPU time per command of each server, in microseconds. The servers take turns.
func (c corner) measure(binaries []oracle.Binary, rounds int) ([]float64, error) {
	var servers []*server
	var clients []*oracle.Client
	defer func() {
		closeAll(clients)
		stopAll(servers)
	}()
	for _, bin := range binaries {
		srv, err := startTCP(bin, serverCPU, append([]string{"--io-threads", "1"}, c.args...)...)
		if err != nil {
			return nil, err
		}
		servers = append(servers, srv)
		connected, err := dialAll(srv, 1+c.idle)
		if err != nil {
			return nil, err
		}
		clients = append(clients, connected...)
		if err := c.prepare(connected[0]); err != nil {
			return nil, fmt.Errorf("%s: %w", bin.Name, err)
		}
	}
	samples := make([][]float64, len(servers))
	for range rounds {
		for i, srv := range servers {
			us, err := c.run(srv, clients[i*(1+c.idle)])
			if err != nil {
				return nil, fmt.Errorf("%s: %w", srv.Name, err)
			}
			samples[i] = append(samples[i], us)
		}
	}
	var medians []float64
	for _, v := range samples {
		medians = append(medians, median(v))
	}
	return medians, nil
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

// run plays the workload once and returns the server's CPU time per command in microseconds.
func (c corner) run(srv *server, client *oracle.Client) (float64, error) {
	pipeline := encodeLines(c.commands)
	before, err := cpuTime(srv.PID())
	if err != nil {
		return 0, err
	}
	for range c.repeats {
		if err := roundTrip(client, pipeline, len(c.commands)); err != nil {
			return 0, err
		}
	}
	after, err := cpuTime(srv.PID())
	return float64(after-before) / float64(time.Microsecond) / float64(c.repeats*len(c.commands)), err
}

// encodeLines encodes command lines, whose arguments are separated by spaces, as one pipeline.
func encodeLines(lines []string) (pipeline []byte) {
	for _, line := range lines {
		pipeline = oracle.AppendCommand(pipeline, strings.Fields(line)...)
	}
	return pipeline
}

// roundTrip sends a pipeline and reads its replies, none of which may be an error.
func roundTrip(client *oracle.Client, pipeline []byte, replies int) error {
	err := client.Write(pipeline)
	for ; err == nil && replies > 0; replies-- {
		err = replyErr(client.Read())
	}
	return err
}

// dialAll opens n connections and waits until the server has accepted each.
func dialAll(srv *server, n int) (clients []*oracle.Client, err error) {
	for range n {
		client, err := srv.Dial()
		if err == nil {
			clients = append(clients, client)
			err = replyErr(client.Do("PING"))
		}
		if err != nil {
			return nil, errors.Join(err, closeAll(clients))
		}
	}
	return clients, nil
}

func closeAll(clients []*oracle.Client) (err error) {
	for _, client := range clients {
		err = errors.Join(err, client.Close())
	}
	return err
}
