package main

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// durableSetups are the servers that the durable/ rows compare. None is pinned to a core.
type durableSetups struct {
	group      *grouptest.Group
	single     *server // Vermilion without a group
	always     *server // Redis with appendfsync always
	replicated *server // the same, with two such replicas
}

// durableRow is one comparison. measure returns the group's figure and the one that it is compared with.
type durableRow struct {
	name, unit, against string
	measure             func(d *durableSetups, leader *grouptest.Node) (ours, theirs float64, err error)
}

var durableRows = []durableRow{
	{"durable/SET/C50", "writes/s", "`always`, two replicas, `WAITAOF 1 1`", writeRates(1)},
	{"durable/SET/C50/P16", "writes/s", "`always`, two replicas, `WAITAOF 1 1`", writeRates(16)},
	{"durable/SET/C1", "median ms", "`always`, no replica", loneWriteLatencies},
	{"durable/GET/P16", "CPU us", "Vermilion without a group", readCosts},
	{"durable/failover", "ms without writes", "the election timeout", failoverTime},
	{"durable/transfer", "ms without writes", "the election timeout", transferTime},
}

const durableElectionTimeout = 500 * time.Millisecond

// measureDurable writes the table that shows the cost of the durable mode.
func measureDurable(w *bytes.Buffer, s settings, pair [2]oracle.Binary) (err error) {
	var d *durableSetups
	var rows string
	redis := currentServers(pair[1])[0]
	for _, row := range durableRows {
		if !s.wants(row.name) || s.quick {
			continue
		}
		if d == nil {
			var stop func()
			if d, stop, err = startDurableSetups(pair[0], redis); err != nil {
				return err
			}
			defer stop()
		}
		line, err := d.measure(row, s.rounds)
		if err != nil {
			return fmt.Errorf("%s: %w", row.name, err)
		}
		progress("%s", line)
		rows += line + "\n"
	}
	if rows != "" {
		fmt.Fprintf(w, "\n## The durable mode\n\nMedians of %d rounds. Three nodes and the clients share this machine "+
			"and its disk. `always` is %s with `appendfsync always`. Values have 100 bytes.\n\n"+
			"| row | unit | group | compared with | its figure | **ratio** |\n|---|---|--:|---|--:|--:|\n%s",
			s.rounds, redis.Name, rows)
	}
	return nil
}

func (d *durableSetups) measure(row durableRow, rounds int) (line string, err error) {
	var ours, theirs, ratios []float64
	for range rounds {
		leader, err := d.group.Launch()
		if err != nil {
			return "", err
		}
		a, b, err := row.measure(d, leader)
		if err != nil {
			return "", err
		}
		ours = append(ours, a)
		theirs = append(theirs, b)
		ratios = append(ratios, a/b)
	}
	return fmt.Sprintf("| %s | %s | %s | %s | %s | **%.2f** |", row.name, row.unit, formatFigure(median(ours)),
		row.against, formatFigure(median(theirs)), median(ratios)), nil
}

func formatFigure(f float64) string {
	if f >= 10 {
		return strconv.FormatFloat(f, 'f', 0, 64)
	}
	return strconv.FormatFloat(f, 'f', 3, 64)
}

func startDurableSetups(ours, redis oracle.Binary) (d *durableSetups, stop func(), err error) {
	d = new(durableSetups)
	var servers []*server
	launch := func(bin oracle.Binary, args ...string) *server {
		s, launchErr := startTCP(bin, nil, args...)
		if launchErr == nil {
			servers = append(servers, s)
		}
		err = errors.Join(err, launchErr)
		return s
	}
	always := []string{"--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0"}
	d.single = launch(ours)
	d.always = launch(redis, always...)
	d.replicated = launch(redis, always...)
	for i := 0; i < 2 && err == nil; i++ {
		host, port, _ := strings.Cut(d.replicated.Addr, ":")
		launch(redis, append(always, "--replicaof", host, port)...)
	}
	dir, dirErr := os.MkdirTemp("", "vermilion-bench")
	if err = errors.Join(err, dirErr); err == nil {
		d.group, err = grouptest.Create(dir, grouptest.Options{Binary: ours, ElectionTimeout: durableElectionTimeout})
	}
	stop = func() {
		if d.group != nil {
			_ = d.group.Close() // a crash has made a measurement fail
		}
		stopAll(servers)
		os.RemoveAll(dir)
	}
	if err != nil {
		stop()
	}
	return d, stop, err
}

// writeRates returns the measurement of SET with 50 clients and a pipeline depth.
func writeRates(pipeline int) func(*durableSetups, *grouptest.Node) (float64, float64, error) {
	return func(d *durableSetups, leader *grouptest.Node) (ours, theirs float64, err error) {
		if ours, _, err = driveWrites(leader.Addr, 50, pipeline, false); err == nil {
			theirs, _, err = driveWrites(d.replicated.Addr, 50, pipeline, true)
		}
		return ours, theirs, err
	}
}

func loneWriteLatencies(d *durableSetups, leader *grouptest.Node) (ours, theirs float64, err error) {
	if _, ours, err = driveWrites(leader.Addr, 1, 1, false); err == nil {
		_, theirs, err = driveWrites(d.always.Addr, 1, 1, false)
	}
	return ours, theirs, err
}

// driveWrites sends pipelines of SET for two seconds, each followed by WAITAOF 1 1 if wait is set. It returns the
// writes per second, and the median time of a pipeline in ms.
func driveWrites(address string, clients, pipeline int, wait bool) (rate, latency float64, err error) {
	const duration = 2 * time.Second
	times, errs := make([][]float64, clients), make([]error, clients)
	var running sync.WaitGroup
	for i := range clients {
		var request []byte
		for j := range pipeline {
			request = oracle.AppendCommand(request, "SET", fmt.Sprintf("key:%d:%d", i, j), strings.Repeat("v", 100))
		}
		replies := pipeline
		if wait {
			request = oracle.AppendCommand(request, "WAITAOF", "1", "1", "0")
			replies++
		}
		running.Go(func() { times[i], errs[i] = repeatRequest(address, request, replies, duration) })
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return 0, 0, err
	}
	all := slices.Concat(times...)
	return float64(len(all)*pipeline) / duration.Seconds(), median(all), nil
}

// repeatRequest sends a request again and again, and returns the time of each round trip in ms.
func repeatRequest(address string, request []byte, replies int, duration time.Duration) (times []float64, err error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	client := oracle.NewClient(conn)
	defer client.Close()
	for start := time.Now(); time.Since(start) < duration; {
		sent := time.Now()
		if err := roundTrip(client, request, replies); err != nil {
			return nil, err
		}
		times = append(times, milliseconds(time.Since(sent)))
	}
	return times, nil
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

func readCosts(d *durableSetups, leader *grouptest.Node) (ours, theirs float64, err error) {
	reads := load{args: []string{"-t", "get"}, n: 2_000_000, pipeline: 16, conns: 50}
	fill := load{args: []string{"-t", "set"}, n: 3 * keySpace, pipeline: 64, conns: 10}
	var results [2]sample
	for _, l := range []load{fill, reads} {
		if results[0], err = l.driveProcess(leader.Process.PID(), "-p", leader.Port); err != nil {
			return 0, 0, err
		}
		if results[1], err = l.drive(d.single); err != nil {
			return 0, 0, err
		}
	}
	return results[0].cpu, results[1].cpu, nil
}

func failoverTime(d *durableSetups, leader *grouptest.Node) (ours, theirs float64, err error) {
	return d.timeToNextLeader(leader, leader.Abort)
}

func transferTime(d *durableSetups, leader *grouptest.Node) (ours, theirs float64, err error) {
	client, err := leader.Dial()
	if err != nil {
		return 0, 0, err
	}
	defer client.Close()
	time.Sleep(durableElectionTimeout) // until the leader knows that its followers are ready
	return d.timeToNextLeader(leader, func() error { return client.Send("RAFT", "TRANSFER") })
}

// timeToNextLeader returns the time in ms from the call of depose until another node has acknowledged a write, and the
// election timeout.
func (d *durableSetups) timeToNextLeader(old *grouptest.Node, depose func() error) (ms, timeout float64, err error) {
	start := time.Now()
	if err := depose(); err != nil {
		return 0, 0, err
	}
	for time.Since(start) < time.Minute {
		for _, n := range d.group.Others(old) {
			if reply, err := n.Do("SET", "probe", "1"); err == nil && !reply.IsError() {
				return milliseconds(time.Since(start)), milliseconds(durableElectionTimeout), nil
			}
		}
		time.Sleep(time.Millisecond)
	}
	return 0, 0, errors.New("no other node has become the leader")
}
