package main

import (
	"cmp"
	"fmt"
	"math"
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

// writeTarget is the leader of three nodes.
type writeTarget struct {
	pid       int
	pipelines bool // whether connect accepts a depth above 1
	connect   func(depth int) (writer, error)
}

// writer is the connection of one client.
type writer struct {
	put   func(key string, value []byte) error // sends one pipeline of writes to keys that begin with key
	close func()
}

// writeLoad is a number of clients that write with a pipeline depth.
type writeLoad struct{ clients, depth int }

const (
	durableValueSize       = 100
	durableElectionTimeout = time.Second // the default
)

var alwaysArgs = []string{"--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0"}

// measureDurable measures the cost of a Raft group. No process is pinned to a core.
func measureDurable(b *bench) ([]*table, error) {
	dir, err := os.MkdirTemp("", "vermilion-bench")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	options := grouptest.Options{Binary: b.servers[0], ElectionTimeout: durableElectionTimeout}
	group, err := grouptest.Create(dir, options)
	if err != nil {
		return nil, err
	}
	defer group.Close() //nolint:errcheck // the measurement is over
	leader, err := group.Launch()
	if err != nil {
		return nil, err
	}
	writes, err := compareWrites(b, leader, dir)
	if err != nil {
		return nil, err
	}
	single, err := compareWithSingle(b, leader)
	return []*table{writes, single}, err
}

// compareWrites compares a group with the closest equivalent that the other servers have, and with etcd if that is in
// PATH.
func compareWrites(b *bench, leader *grouptest.Node, dir string) (*table, error) {
	t := b.newTable("Three nodes, and values of %d bytes. Medians of %d rounds.", durableValueSize, b.rounds)
	targets := []writeTarget{respTarget(leader.Process.PID(), leader.Addr, false)}
	for _, bin := range b.servers[1:] {
		nodes, err := startReplicated(bin, 2, alwaysArgs...)
		if err != nil {
			return nil, err
		}
		defer stopAll(nodes...)
		targets = append(targets, respTarget(nodes[0].PID(), nodes[0].Addr, true))
	}
	if name, err := etcdVersion(); err != nil {
		progress("leaving out etcd: %v", err)
	} else {
		var etcd etcdCluster
		defer etcd.stop()
		if err := etcd.start(dir); err != nil {
			return nil, fmt.Errorf("starting etcd: %w", err)
		}
		target, err := etcd.leader()
		if err != nil {
			return nil, err
		}
		targets = append(targets, target)
		t.columns = append(t.columns, name)
	}
	t.chart = &chart{title: "Replicated writes with an fsync",
		subtitle: "Three nodes on one machine; more is better."}
	for _, l := range []writeLoad{{1, 1}, {50, 1}, {50, 16}} {
		names := []string{l.String() + ": writes/s", l.String() + ": leader's CPU time per write, µs"}
		t.chart.rows = append(t.chart.rows, names[0])
		err := compare(t, b.rounds, targets, names, func(target writeTarget) ([]float64, error) {
			result, err := l.drive(target, size(b, time.Second))
			return []float64{result.rate, result.cpu}, err
		})
		if err != nil {
			return nil, err
		}
	}
	return t, nil
}

// startReplicated starts a master and its replicas, and waits until they are online. The master comes first.
func startReplicated(bin oracle.Binary, replicas int, args ...string) ([]*server, error) {
	master, err := startTCP(bin, nil, args...)
	if err != nil {
		return nil, err
	}
	nodes := []*server{master}
	host, port, _ := strings.Cut(master.Addr, ":")
	for range replicas {
		replica, err := startTCP(bin, nil, append(slices.Clone(args), "--replicaof", host, port)...)
		if err == nil {
			nodes = append(nodes, replica)
			err = peer{Server: replica.Server}.await("master_link_status:up", "INFO")
		}
		if err != nil {
			stopAll(nodes...)
			return nil, err
		}
	}
	// After a diskless sync, the master sends no writes until the replica's first acknowledgment.
	_, setErr := master.do("SET", "first", "write")
	_, waitErr := master.do("WAIT", strconv.Itoa(replicas), "0")
	if err := cmp.Or(setErr, waitErr); err != nil {
		stopAll(nodes...)
		return nil, err
	}
	return nodes, nil
}

// respTarget returns a server to which clients write with SET. If wait is set, WAIT 1 0 follows each pipeline.
func respTarget(pid int, address string, wait bool) writeTarget {
	connect := func(depth int) (writer, error) {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return writer{}, err
		}
		client := oracle.NewClient(conn)
		var request []byte
		put := func(key string, value []byte) error {
			request = request[:0]
			for i := range depth {
				request = oracle.AppendCommand(request, "SET", key+":"+strconv.Itoa(i), string(value))
			}
			if !wait {
				return roundTrip(client, request, depth)
			}
			request = oracle.AppendCommand(request, "WAIT", "1", "0")
			return roundTrip(client, request, depth+1)
		}
		return writer{put, func() { client.Close() }}, nil
	}
	return writeTarget{pid: pid, pipelines: true, connect: connect}
}

func (l writeLoad) String() string {
	switch {
	case l.clients == 1:
		return "One client"
	case l.depth == 1:
		return fmt.Sprintf("%d clients", l.clients)
	}
	return fmt.Sprintf("%d clients, pipeline of %d", l.clients, l.depth)
}

// writeResult is the result of a writeLoad.
type writeResult struct {
	rate    float64 // writes per second
	latency float64 // median time of a pipeline, in milliseconds
	cpu     float64 // the leader's CPU time per write, in microseconds
}

func (l writeLoad) drive(target writeTarget, duration time.Duration) (writeResult, error) {
	if l.depth > 1 && !target.pipelines {
		return writeResult{math.NaN(), math.NaN(), math.NaN()}, nil
	}
	times, errs := make([][]float64, l.clients), make([]error, l.clients)
	began := time.Now()
	cpu, err := cpuPer(target.pid, 1, func() error {
		var running sync.WaitGroup
		for i := range l.clients {
			running.Go(func() { times[i], errs[i] = l.repeatWrites(target, i, duration) })
		}
		running.Wait()
		return cmp.Or(errs...)
	})
	elapsed := time.Since(began)
	all := slices.Concat(times...)
	writes := float64(len(all) * l.depth)
	return writeResult{rate: writes / elapsed.Seconds(), latency: median(all), cpu: cpu / writes}, err
}

// repeatWrites writes to the keys of one client, and returns the time of each pipeline in ms.
func (l writeLoad) repeatWrites(target writeTarget, client int, duration time.Duration) (times []float64, err error) {
	const keysPerClient = 100
	w, err := target.connect(l.depth)
	if err != nil {
		return nil, err
	}
	defer w.close()
	value := []byte(testValue(durableValueSize, client))
	for start := time.Now(); time.Since(start) < duration; {
		sent := time.Now()
		if err := w.put(fmt.Sprintf("key:%d:%d", client, len(times)%keysPerClient), value); err != nil {
			return nil, err
		}
		times = append(times, ms(time.Since(sent)))
	}
	return times, nil
}

// compareWithSingle compares a group with one server that syncs every write.
func compareWithSingle(b *bench, leader *grouptest.Node) (*table, error) {
	t := &table{caption: "Vermilion as a group, and as one server with `appendfsync always`.",
		columns: []string{"Group", "One server"}, ratios: true}
	single, err := startTCP(b.servers[0], nil, alwaysArgs...)
	if err != nil {
		return nil, err
	}
	defer stopAll(single)
	type process struct {
		pid  int
		addr string
	}
	both := []process{{leader.Process.PID(), leader.Addr}, {single.PID(), single.Addr}}
	names := []string{"Median latency of a lone `SET`, ms", "CPU time of `GET` in a pipeline of 16, µs"}
	return t, compare(t, b.rounds, both, names, func(p process) ([]float64, error) {
		result, writeErr := writeLoad{1, 1}.drive(respTarget(p.pid, p.addr, false), size(b, time.Second/2))
		reads := load{args: []string{"GET", "key:0:0:0"}, n: size(b, 320_000), pipeline: 16, conns: 50}
		cpu, readErr := reads.drive(p.pid, p.addr)
		return []float64{result.latency, cpu}, cmp.Or(writeErr, readErr)
	})
}
