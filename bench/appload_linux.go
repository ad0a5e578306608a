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

// measureApps writes the table of application workloads. The servers run with their default settings: over TCP, on all
// cores, with the default number of event loops.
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
		rounds, err := measureInRotation(binaries, s.rounds, func(srv *server) (sample, error) {
			return a.drive(srv, n)
		})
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
	fmt.Fprintf(w, "\n## Application workloads\n\n"+
		"Command sequences of job queues, caches and similar applications, with c concurrent workers. Medians of %d "+
		"rounds of %d operations; most operations consist of several commands. The us columns are the server's CPU "+
		"time per operation in microseconds, and p50 and p99 are the latency of one operation. The servers use "+
		"their default settings, without persistence. The ratios compare our CPU time and our p50 with the other "+
		"server's. BullMQ, Sidekiq and Celery send the commands of those job queues, and Sidekiq_schedule adds "+
		"Sidekiq's scheduled jobs and heartbeat. The sessions row opens a connection, reads and writes a web "+
		"session, and disconnects. The cache_with_tags row caches three pages, records their keys in a set, and "+
		"invalidates them together. The limit rows are rate limiters: limit_by_script is a Lua script, and "+
		"limit_by_window is a sliding window in a sorted set. The leaderboard row updates and ranks scores in a "+
		"sorted set. The chat rows deliver messages with Pub/Sub (chat_by_channel) or a blocking XREAD "+
		"(chat_by_stream). The work_group row is a job queue on a stream consumer group.\n\n"+
		"%s\n%s\n%s",
		s.rounds, n, head, line, rows)
	return nil
}

// appRow formats the medians over all rounds as table cells. In each round, our server's sample comes first.
func appRow(rounds [][]sample) (row string) {
	medianBy := func(metric func(round []sample) float64) float64 { return medianOf(rounds, metric) }
	for i := range rounds[0] {
		cpu := medianBy(func(r []sample) float64 { return r[i].cpu })
		p50, p99 := medianBy(func(r []sample) float64 { return r[i].p50 }), medianBy(func(r []sample) float64 {
			return r[i].p99
		})
		if i == 0 {
			row += fmt.Sprintf(" %.1f | %.3f / %.3f |", cpu, p50, p99)
			continue
		}
		row += fmt.Sprintf(" %.1f | **%.2f** | %.3f / %.3f | **%.2f** |",
			cpu, medianBy(func(r []sample) float64 { return r[0].cpu / r[i].cpu }),
			p50, p99, medianBy(func(r []sample) float64 { return r[0].p50 / r[i].p50 }))
	}
	return row
}

// medianOf applies metric to each round and returns the median of the results.
func medianOf[Round any](rounds []Round, metric func(Round) float64) float64 {
	var all []float64
	for _, round := range rounds {
		all = append(all, metric(round))
	}
	return median(all)
}

// measureInRotation starts the servers and measures one at a time, rotating the order in each round. The result is
// indexed by round, then by server.
func measureInRotation[T any](
	binaries []oracle.Binary, rounds int, measure func(srv *server) (T, error),
) ([][]T, error) {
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
		for slot := range servers {
			which := (round + slot) % len(servers)
			var err error
			if all[round][which], err = measure(servers[which]); err != nil {
				return nil, fmt.Errorf("%s: %w", servers[which].Name, err)
			}
		}
	}
	return all, nil
}

// drive runs n operations, divided among the workers.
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
		if err := workers[i].runSteps(a.setup); err != nil {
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
	return summarize(after-before, elapsed, len(times), times), nil
}

// appWorker simulates one application thread and owns its connections.
type appWorker struct {
	srv       *server
	number    int
	operation int
	conns     map[string]*oracle.Client
	lastReply []byte // raw bytes of the last reply
	out       []byte
	times     []float64 // duration of each operation, in milliseconds
}

func (w *appWorker) close() {
	for _, c := range w.conns {
		c.Close()
	}
}

// repeats the steps the given number of times and records the duration of each pass.
func (w *appWorker) work(steps []step, operations int) error {
	for range operations {
		w.operation++
		began := time.Now()
		if err := w.runSteps(steps); err != nil {
			return err
		}
		w.times = append(w.times, ms(time.Since(began)))
	}
	return nil
}

// performs the steps once, opening connections as needed.
func (w *appWorker) runSteps(steps []step) (err error) {
	for _, st := range steps {
		c := w.conns[st.conn]
		if c == nil {
			if c, err = w.srv.Dial(); err != nil {
				return err
			}
			w.conns[st.conn] = c
		}
		if st.send != "" {
			if err := c.Write(w.compose(st.send)); err != nil {
				return err
			}
		}
		for range st.replies {
			r, err := c.Read()
			if err != nil || r.IsError() || slices.ContainsFunc(r.Elems, oracle.Reply.IsError) {
				return fmt.Errorf("%s, %q: %s, %w", st.conn, st.send, r, err)
			}
			w.lastReply = r.Raw
		}
		if st.send == "QUIT" {
			c.Close()
			delete(w.conns, st.conn)
		}
	}
	return nil
}

// compose encodes the commands of a step as RESP. Variables are expanded after the text is split into words, so their
// values may contain spaces.
func (w *appWorker) compose(commands string) []byte {
	w.out = w.out[:0]
	for command := range strings.SplitSeq(commands, " ; ") {
		argv := strings.Fields(command)
		for i := range argv {
			argv[i] = os.Expand(argv[i], w.value)
		}
		w.out = oracle.AppendCommand(w.out, argv...)
	}
	return w.out
}

// value returns the expansion of the variable $name.
func (w *appWorker) value(name string) string {
	number := w.operation*1000 + w.number // unique across workers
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
		return scriptSHA(script)
	}
	return appTexts[name]
}

// lastID returns the job ID or stream entry ID in the most recent reply: the last line that begins with a digit.
func (w *appWorker) lastID() string {
	for _, line := range slices.Backward(bytes.Split(w.lastReply, []byte("\r\n"))) {
		if len(line) > 0 && '0' <= line[0] && line[0] <= '9' {
			return string(line)
		}
	}
	return ""
}
