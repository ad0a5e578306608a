package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/test/oracle"
)

// measureApps measures the application workloads. The servers run over TCP, on all cores, with the default number of
// event loops.
func measureApps(b *bench) ([]*table, error) { return b.inBothSettings(appsTable) }

func appsTable(b *bench) (*table, error) {
	rounds, n := appRounds(b), size(b, appOperations)
	t := b.newCostTable("%s", appCaption(rounds, n))
	servers, err := b.startAll(startTCP, nil)
	if err != nil {
		return nil, err
	}
	defer stopAll(servers...)
	return t, compareApps(t, rounds, servers, apps, n)
}

// appOperations is the number of operations in a round of an application workload.
const appOperations = 2000

// appRounds returns the number of rounds for application workloads. A round of some takes well under a second, and its
// CPU time can differ by a third from the next one's.
func appRounds(b *bench) int { return 5 * b.rounds }

func appCaption(rounds, n int) string {
	return fmt.Sprintf("CPU time per operation in µs. Medians of %d rounds of %s operations.", rounds, thousands(n))
}

// compareApps adds a row to t for each workload. A round has n operations.
func compareApps(t *table, rounds int, servers []*server, workloads []app, n int) error {
	for _, a := range workloads {
		name := fmt.Sprintf("%s, %d workers", a.name, a.workers)
		err := compareOne(t, rounds, servers, name, func(srv *server) (float64, error) {
			// With save rules, FLUSHALL saves, which would outweigh a short round.
			if _, err := srv.cpuUntilIdle(srv.resetForApp); err != nil {
				return 0, err
			}
			return srv.withSnapshots(n, func() (float64, error) { return a.drive(srv, n) })
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// resetForApp removes all keys, and loads appScripts.
func (s *server) resetForApp() error {
	if _, err := s.do("FLUSHALL"); err != nil {
		return err
	}
	for _, script := range appScripts {
		if _, err := s.do("SCRIPT", "LOAD", script); err != nil {
			return err
		}
	}
	return nil
}

// drive runs n operations, divided among the workers, and returns the CPU time of one in microseconds. It needs
// resetForApp first.
func (a *app) drive(srv *server, n int) (float64, error) {
	workers := make([]*appWorker, a.workers)
	for i := range workers {
		workers[i] = &appWorker{srv: srv, number: i, conns: map[string]*oracle.Client{}}
		defer workers[i].close()
		if err := workers[i].runSteps(a.setup); err != nil {
			return 0, err
		}
	}
	each := n / len(workers)
	return cpuPer(srv.PID(), each*len(workers), func() error {
		errs := make([]error, len(workers))
		var done sync.WaitGroup
		for i, w := range workers {
			done.Go(func() { errs[i] = w.work(a.steps, each) })
		}
		done.Wait()
		return cmp.Or(errs...)
	})
}

// appWorker simulates one application thread and owns its connections.
type appWorker struct {
	srv       *server
	number    int
	operation int
	conns     map[string]*oracle.Client
	lastReply []byte // raw bytes of the last reply
	out       []byte
}

func (w *appWorker) close() {
	for _, c := range w.conns {
		c.Close()
	}
}

// work repeats the steps the given number of times.
func (w *appWorker) work(steps []step, operations int) error {
	for range operations {
		w.operation++
		if err := w.runSteps(steps); err != nil {
			return err
		}
	}
	return nil
}

// runSteps performs the steps once, opening connections as needed.
func (w *appWorker) runSteps(steps []step) (err error) {
	for _, st := range steps {
		c := w.conns[st.conn]
		if c == nil {
			if c, err = w.srv.dialApp(); err != nil {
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
