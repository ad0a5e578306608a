package main

import (
	"bytes"
	"fmt"
	"runtime"
	"sync"

	"vermilion/test/oracle"
)

// measureLoops compares one server whose two event loops share a keyspace with two separate single-loop servers. Both
// setups get the same load on the same cores, so the ratio of CPU time per command is the cost of sharing. On a
// two-core machine, throughput is limited mostly by the load generator's own CPU use.
func measureLoops(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	t := newTable("shared", "separate", "rps")
	var servers []*server // the two-loop server, then the two single-loop servers
	defer func() { stopAll(servers) }()
	for _, b := range benchmarks {
		if !b.short {
			continue
		}
		for _, pipeline := range []int{1, 16, 64} {
			name := fmt.Sprintf("loops/%s/P%d/c50", b.name, pipeline)
			if !s.wants(name) || (s.quick && b.name != "GET" && b.name != "SET") {
				continue
			}
			for i := len(servers); i < 3; i++ {
				srv, err := start(pair[0], nil, "--io-threads", []string{"2", "1", "1"}[i])
				if err != nil {
					return err
				}
				servers = append(servers, srv)
			}
			rounds, err := measureSharing(servers, b, runLength(b, pipeline, s.quick), pipeline, s.rounds)
			if err != nil {
				return err
			}
			progress("%s", t.add(name, rounds))
		}
	}
	if t.rows != "" {
		fmt.Fprintf(w, "\n## Scaling to two event loops\n\n"+
			"One Vermilion server with `--io-threads 2` (shared) is compared with two Vermilion servers with "+
			"`--io-threads 1` that are loaded concurrently (separate). The ratio of CPU time per command is "+
			"the cost of sharing a keyspace. No process is pinned, and the load generator competes for the "+
			"same %d cores, which limits throughput.\n\n"+
			"%s%s",
			runtime.NumCPU(), t.head, t.rows)
	}
	return nil
}

// measureSharing runs the rounds of one report row. In each round, the two-loop server gets the whole load, and the two
// single-loop servers each get half of it.
func measureSharing(servers []*server, b benchmark, n, pipeline, rounds int) ([][2]sample, error) {
	all := make([][2]sample, rounds)
	for round := range rounds {
		for _, srv := range servers {
			if _, err := srv.do("FLUSHALL"); err != nil {
				return nil, err
			}
			if b.prefill != nil {
				fill := load{args: b.prefill, n: max(n, 3*keySpace), pipeline: 64, conns: 20, serverCPUs: serverCPU}
				if _, err := fill.drive(srv); err != nil {
					return nil, err
				}
			}
		}
		for slot := range 2 {
			which := (round + slot) % 2
			l, group := load{args: b.args, n: n, pipeline: pipeline, conns: 50, threads: 2}, servers[:1]
			if which == 1 {
				l, group = load{args: b.args, n: n / 2, pipeline: pipeline, conns: 25}, servers[1:]
			}
			var err error
			if all[round][which], err = driveAll(l, group); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// driveAll runs the load against all servers concurrently. It averages CPU time and latencies, and sums throughput.
func driveAll(l load, servers []*server) (total sample, err error) {
	samples, errs := make([]sample, len(servers)), make([]error, len(servers))
	var done sync.WaitGroup
	for i, srv := range servers {
		done.Go(func() { samples[i], errs[i] = l.drive(srv) })
	}
	done.Wait()
	k := float64(len(servers))
	for i, result := range samples {
		if errs[i] != nil {
			return sample{}, errs[i]
		}
		total.cpu += result.cpu / k
		total.rps += result.rps
		total.p50 += result.p50 / k
		total.p99 += result.p99 / k
		total.p99_9 += result.p99_9 / k
	}
	return total, nil
}
