package main

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"vermilion/test/oracle"
)

// dialog is a workload of multi-command exchanges that redis-benchmark cannot generate. Results are per exchange. A
// participant is the set of connections that performs one exchange, such as a consumer and a producer.
//
// In each round, all participants first send their requests and then read their replies. The load generator runs on the
// server's core at idle priority, so the server is scheduled once all requests are sent and runs until it has answered
// them. If the load generator ran on another core, a faster server would find fewer requests per wakeup and would be
// charged for sleeping and waking more often.
type dialog struct {
	name     string
	needs    []string
	requests func(participant int) [][]byte // one request per connection of the participant, in sending order
	replies  int                            // replies per request
}

var dialogs = []dialog{
	{name: "BLPOP_hand-over", needs: []string{"blpop"}, requests: blockingPop, replies: 1},
	{name: "MULTI_EXEC_of_10", needs: []string{"multi"}, requests: transaction, replies: 12},
}

const dialogValue = "0123456789abcdef0123456789abcdef"

// blockingPop returns two requests: a BLPOP for the first client, and an RPUSH for the second client that unblocks the
// first.
func blockingPop(participant int) [][]byte {
	key := fmt.Sprint("queue:", participant)
	return [][]byte{oracle.AppendCommand(nil, "BLPOP", key, "0"), oracle.AppendCommand(nil, "RPUSH", key, dialogValue)}
}

// transaction returns a MULTI/EXEC block of ten commands as a single request.
func transaction(participant int) [][]byte {
	out := oracle.AppendCommand(nil, "MULTI")
	for n := range 5 {
		key := fmt.Sprintf("key:%d:%d", participant, n)
		out = oracle.AppendCommand(out, "SET", key, dialogValue)
		out = oracle.AppendCommand(out, "GET", key)
	}
	return [][]byte{oracle.AppendCommand(out, "EXEC")}
}

// measureDialogs writes the table of CPU time per exchange.
func measureDialogs(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	t := newTable("ours", "baseline", "per s")
	const participants = 50
	n := 50_000
	if s.quick {
		n /= 5
	}
	for _, d := range dialogs {
		name := fmt.Sprintf("dialogs/%s/c%d", d.name, participants)
		if !s.wants(name) {
			continue
		}
		servers, err := startPair(pair)
		if err != nil {
			return err
		}
		rounds, err := d.measure(servers, n, participants, s.rounds)
		stopAll(servers[:])
		if err != nil {
			return err
		}
		row := t.add(strings.TrimPrefix(name, "dialogs/"), rounds)
		progress("%s", row)
	}
	if t.rows != "" {
		fmt.Fprintf(w, "\n## Blocking commands and transactions\n\n"+
			"Medians of %d rounds of %d exchanges, with one core for the server. In BLPOP_hand-over, one client "+
			"blocks and a second client pushes an element. In MULTI_EXEC_of_10, a client sends MULTI, ten commands "+
			"and EXEC in one write. The us columns are the server's CPU time per exchange in microseconds, and the "+
			"ratio is ours / baseline. Latency is measured per batch: it is the time until each of the 50 clients, "+
			"or pairs of clients, has finished one exchange.\n\n"+
			"%s%s",
			s.rounds, n, t.head, t.rows)
	}
	return nil
}

func (d *dialog) measure(servers [2]*server, n, participants, rounds int) ([][2]sample, error) {
	all := make([][2]sample, rounds)
	for round := range rounds {
		for slot := range 2 {
			which := (round + slot) % 2
			var err error
			if all[round][which], err = d.run(servers[which], n, participants); err != nil {
				return nil, fmt.Errorf("%s with %s: %w", d.name, servers[which].Name, err)
			}
		}
	}
	return all, nil
}

// blockingConn is a connection with a blocking socket. With a socket registered in Go's network poller, every read by
// the server would wake the load generator, and the server would be charged for the wakeup.
type blockingConn struct {
	socket  *os.File
	in      *bufio.Reader
	request []byte
}

func dialBlocking(path string, request []byte) (*blockingConn, error) {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	socket := os.NewFile(uintptr(fd), path)
	if err := unix.Connect(fd, &unix.SockaddrUnix{Name: path}); err != nil {
		socket.Close()
		return nil, err
	}
	return &blockingConn{socket, bufio.NewReader(socket), request}, nil
}

// setPolicy sets the scheduling policy of the calling thread.
func setPolicy(policy uint32) error {
	return unix.SchedSetAttr(0, &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: policy}, 0)
}

// run performs n exchanges, divided among the participants.
func (d *dialog) run(s *server, n, participants int) (sample, error) {
	var connsByStep [][]*blockingConn // connsByStep[k] holds the k-th connection of every participant
	for i := range participants {
		for k, request := range d.requests(i) {
			l, err := dialBlocking(s.Addr, request)
			if err != nil {
				return sample{}, err
			}
			defer l.socket.Close()
			if k == len(connsByStep) {
				connsByStep = append(connsByStep, nil)
			}
			connsByStep[k] = append(connsByStep[k], l)
		}
	}
	conns := slices.Concat(connsByStep...)
	release, err := pinThread(serverCPU)
	if err != nil {
		return sample{}, err
	}
	defer release()
	if err := setPolicy(unix.SCHED_IDLE); err != nil {
		return sample{}, err
	}
	defer setPolicy(unix.SCHED_NORMAL)
	before, err := cpuTime(s.PID())
	if err != nil {
		return sample{}, err
	}
	began := time.Now()
	var times []float64 // milliseconds
	for range n / participants {
		start := time.Now()
		if err := d.round(conns); err != nil {
			return sample{}, err
		}
		times = append(times, ms(time.Since(start)))
	}
	elapsed := time.Since(began)
	after, err := cpuTime(s.PID())
	if err != nil {
		return sample{}, err
	}
	return summarize(after-before, elapsed, n, times), nil
}

// summarize computes CPU time per operation, throughput and latency percentiles for n operations. The latencies are in
// milliseconds.
func summarize(cpu, elapsed time.Duration, n int, latencies []float64) sample {
	slices.Sort(latencies)
	at := func(share float64) float64 { return latencies[int(share*float64(len(latencies)))] }
	return sample{
		cpu: float64(cpu) / float64(time.Microsecond) / float64(n),
		rps: float64(n) / elapsed.Seconds(), p50: at(0.5), p99: at(0.99), p99_9: at(0.999),
	}
}

// round performs one exchange for every participant.
func (d *dialog) round(conns []*blockingConn) error {
	for _, l := range conns {
		if _, err := l.socket.Write(l.request); err != nil {
			return err
		}
	}
	for _, l := range conns {
		for range d.replies {
			if r, err := oracle.ReadReply(l.in); err != nil || r.IsError() {
				return fmt.Errorf("%q: %s, %w", l.request, r, err)
			}
		}
	}
	return nil
}
