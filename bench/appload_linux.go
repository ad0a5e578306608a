package main

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/test/oracle"
)

// measureApps writes the table of applications. The servers run as users start them: on TCP, with the event loops that
// they choose themselves, on all cores.
func measureApps(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	n := 10_000
	if s.quick {
		n /= 5
	}
	binaries := append(pair[:], s.extra...)
	var rows string
	for _, a := range apps {
		name := fmt.Sprintf("app/%s/c%d", a.name, a.workers)
		if !s.wants(name) {
			continue
		}
		rounds, err := inTurns(binaries, s.rounds, func(srv *server) (sample, error) { return a.drive(srv, n) })
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		row := fmt.Sprintf("| %s |%s", name, appRow(rounds))
		progress("%s", row)
		rows += row + "\n"
	}
	if rows == "" {
		return nil
	}
	head, line := "| row | ours us | ours p50 / p99 ms |", "|---|--:|--:|"
	for _, bin := range binaries[1:] {
		head += fmt.Sprintf(" %s us | **ratio** | %s p50 / p99 ms | **ratio** |", bin.Name, bin.Name)
		line += "--:|--:|--:|--:|"
	}
	fmt.Fprintf(w, "\n## Applications\n\nDialogues as job queues, caches and the like lead them, c workers at a time. "+
		"Medians of %d rounds of %d operations, most of several commands. CPU is the server's own, in microseconds "+
		"for an operation; the times are how long a worker took for one. The servers run with their default settings, "+
		"but without persistence. The ratios are ours / the other's, of CPU and of p50.\n\n%s\n%s\n%s",
		s.rounds, n, head, line, rows)
	return nil
}

// appRow has the medians of the rounds, in which ours is the first server.
func appRow(rounds [][]sample) (row string) {
	of := func(figure func(round []sample) float64) float64 { return medianOf(rounds, figure) }
	for i := range rounds[0] {
		cpu := of(func(r []sample) float64 { return r[i].cpu })
		p50, p99 := of(func(r []sample) float64 { return r[i].p50 }), of(func(r []sample) float64 { return r[i].p99 })
		if i == 0 {
			row += fmt.Sprintf(" %.1f | %.3f / %.3f |", cpu, p50, p99)
			continue
		}
		row += fmt.Sprintf(" %.1f | **%.2f** | %.3f / %.3f | **%.2f** |",
			cpu, of(func(r []sample) float64 { return r[0].cpu / r[i].cpu }),
			p50, p99, of(func(r []sample) float64 { return r[0].p50 / r[i].p50 }))
	}
	return row
}

// medianOf is the median of a figure of each round.
func medianOf[Round any](rounds []Round, figure func(Round) float64) float64 {
	var all []float64
	for _, round := range rounds {
		all = append(all, figure(round))
	}
	return median(all)
}

// inTurns starts servers and measures them in turn, another one first in each round. The result is by round and server.
func inTurns[T any](binaries []oracle.Binary, rounds int, measure func(srv *server) (T, error)) ([][]T, error) {
	var servers []*server
	defer func() { stopAll(servers) }()
	for _, bin := range binaries {
		srv, err := startTCP(bin, nil)
		if err != nil {
			return nil, err
		}
		servers = append(servers, srv)
	}
	all := make([][]T, rounds)
	for round := range all {
		all[round] = make([]T, len(servers))
		for turn := range servers {
			which := (round + turn) % len(servers)
			var err error
			if all[round][which], err = measure(servers[which]); err != nil {
				return nil, fmt.Errorf("%s: %w", servers[which].Name, err)
			}
		}
	}
	return all, nil
}

// drive leads n operations, shared by the workers.
func (a *app) drive(srv *server, n int) (sample, error) {
	if _, err := srv.do("FLUSHALL"); err != nil {
		return sample{}, err
	}
	for _, script := range appScripts {
		if _, err := srv.do("SCRIPT", "LOAD", script); err != nil {
			return sample{}, err
		}
	}
	workers := make([]*appWorker, a.workers)
	for i := range workers {
		workers[i] = &appWorker{srv: srv, number: i, conns: map[string]*oracle.Client{}}
		defer workers[i].close()
		if err := workers[i].take(a.first); err != nil {
			return sample{}, err
		}
	}
	before, err := cpuTime(srv.PID())
	if err != nil {
		return sample{}, err
	}
	began := time.Now()
	errs := make([]error, len(workers))
	var done sync.WaitGroup
	for i, w := range workers {
		done.Go(func() { errs[i] = w.work(a.steps, n/len(workers)) })
	}
	done.Wait()
	elapsed := time.Since(began)
	after, err := cpuTime(srv.PID())
	if err != nil {
		return sample{}, err
	}
	var times []float64
	for i, w := range workers {
		if errs[i] != nil {
			return sample{}, errs[i]
		}
		times = append(times, w.times...)
	}
	return summary(after-before, elapsed, len(times), times), nil
}

// appWorker is one of an application's threads, with its connections.
type appWorker struct {
	srv       *server
	number    int
	operation int
	conns     map[string]*oracle.Client
	heard     []byte // the last reply
	out       []byte
	times     []float64 // of its operations, in milliseconds
}

func (w *appWorker) close() {
	for _, c := range w.conns {
		c.Close()
	}
}

func (w *appWorker) work(steps []step, operations int) error {
	for range operations {
		w.operation++
		began := time.Now()
		if err := w.take(steps); err != nil {
			return err
		}
		w.times = append(w.times, ms(time.Since(began)))
	}
	return nil
}

func (w *appWorker) take(steps []step) (err error) {
	for _, st := range steps {
		c := w.conns[st.on]
		if c == nil {
			if c, err = w.srv.Dial(); err != nil {
				return err
			}
			w.conns[st.on] = c
		}
		if st.say != "" {
			if err := c.Write(w.compose(st.say)); err != nil {
				return err
			}
		}
		for range st.replies {
			r, err := c.Read()
			if err != nil || r.IsError() || slices.ContainsFunc(r.Elems, oracle.Reply.IsError) {
				return fmt.Errorf("%s, %q: %s, %w", st.on, st.say, r, err)
			}
			w.heard = r.Raw
		}
		if st.say == "QUIT" {
			c.Close()
			delete(w.conns, st.on)
		}
	}
	return nil
}

// compose writes commands as clients send them. What stands for a value is replaced after the text was cut into words,
// so that it can have spaces.
func (w *appWorker) compose(say string) []byte {
	w.out = w.out[:0]
	for command := range strings.SplitSeq(say, " ; ") {
		argv := strings.Fields(command)
		for i := range argv {
			argv[i] = os.Expand(argv[i], w.value)
		}
		w.out = oracle.AppendCommand(w.out, argv...)
	}
	return w.out
}

// value is what stands in a command for the name after a dollar.
func (w *appWorker) value(name string) string {
	number := w.operation*1000 + w.number // no other worker has it
	switch name {
	case "n":
		return strconv.Itoa(number)
	case "w":
		return strconv.Itoa(w.number)
	case "some":
		return strconv.Itoa(number * 2654435761 % 1_000_003 % 1000)
	case "now":
		return strconv.FormatInt(time.Now().UnixMilli(), 10)
	case "ago":
		return strconv.FormatInt(time.Now().Add(-time.Second).UnixMilli(), 10)
	case "id":
		return w.lastID()
	}
	if script, found := appScripts[name]; found {
		return checksum(script)
	}
	return appTexts[name]
}

// lastID is the last text of the last reply that begins with a digit.
func (w *appWorker) lastID() string {
	for _, line := range slices.Backward(bytes.Split(w.heard, []byte("\r\n"))) {
		if len(line) > 0 && '0' <= line[0] && line[0] <= '9' {
			return string(line)
		}
	}
	return ""
}
