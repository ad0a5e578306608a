package main

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"vermilion/test/oracle"
)

// measureCores measures the throughput of servers that have from one core to all that this process may use.
func measureCores(b *bench) ([]*table, error) {
	var usable unix.CPUSet
	if err := unix.SchedGetaffinity(0, &usable); err != nil {
		return nil, err
	}
	t := b.newTable("Thousands of commands per second over TCP, with default settings. Redis and Valkey have an I/O "+
		"thread for each core. The clients have the remaining cores, or share the server's if it has all. Medians of "+
		"%d rounds.", b.rounds)
	for _, n := range coreCounts(usable.Count()) {
		if err := measureOnCores(b, t, usable, n); err != nil {
			return nil, err
		}
	}
	return []*table{t}, nil
}

// coreCounts returns the powers of two below all, and all.
func coreCounts(all int) (counts []int) {
	for n := 1; n < all; n *= 2 {
		counts = append(counts, n)
	}
	return append(counts, all)
}

// splitCores gives the server the first n of the usable cores, and the clients the rest. If none is left, they share.
func splitCores(usable unix.CPUSet, n int) (server, clients unix.CPUSet) {
	clients = usable
	for core := 0; server.Count() < n; core++ {
		if usable.IsSet(core) {
			server.Set(core)
			clients.Clear(core)
		}
	}
	if clients.Count() == 0 {
		clients = usable
	}
	return server, clients
}

func measureOnCores(b *bench, t *table, usable unix.CPUSet, n int) error {
	const maxIOThreads = 128 // of Redis
	serverCores, clientCores := splitCores(usable, n)
	servers, err := b.startAll(func(bin oracle.Binary, _ *unix.CPUSet, _ ...string) (*server, error) {
		args := []string{"--save", defaultSave}
		if !bin.IsOurs {
			args = append(args, "--io-threads", strconv.Itoa(min(n, maxIOThreads)))
		}
		return startTCP(bin, &serverCores, args...)
	}, nil)
	if err != nil {
		return err
	}
	defer stopAll(servers...)
	generators := min(clientCores.Count(), 2*n) // each has one thread
	for _, c := range []benchmark{
		{name: "SET", pipeline: 1, n: 100_000, args: builtin("set")},
		{name: "GET", pipeline: 1, n: 100_000, args: builtin("get")},
		{name: "SET", pipeline: 16, n: 1_000_000, args: builtin("set")},
		{name: "GET", pipeline: 16, n: 1_000_000, args: builtin("get")},
	} {
		l := load{args: c.args, n: size(b, c.n), pipeline: c.pipeline, conns: commandClients, cpus: &clientCores}
		err := compareOne(t, b.rounds, servers, fmt.Sprintf("%s; cores: %d", c.title(), n),
			func(srv *server) (float64, error) { return l.throughput(srv, generators) })
		if err != nil {
			return err
		}
	}
	return nil
}

// throughput runs several copies of the load at once, and returns their thousands of commands per second.
func (l load) throughput(srv *server, copies int) (float64, error) {
	errs, began := make([]error, copies), time.Now()
	var running sync.WaitGroup
	for i := range copies {
		running.Go(func() { _, errs[i] = l.drive(srv.PID(), srv.Addr) })
	}
	running.Wait()
	return float64(copies*l.n) / time.Since(began).Seconds() / 1000, errors.Join(errs...)
}
