package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// A site is the server, or the three nodes, on which a feature is measured once.
type site struct {
	bench *bench
	bin   oracle.Binary
	temp  string // a directory that lasts for the whole section

	server    *server        // the only server, or the master; nil for a Raft group
	client    *oracle.Client // to server, or to the leader
	proxyAddr string         // the proxy port of a follower; "" without a Raft group
	pids      []int
	cleanups  []func()
}

func (s *site) start(f feature) (err error) {
	if f.group && s.bin.IsOurs {
		return s.startGroup()
	}
	nodes := make([]*server, 1)
	if f.group {
		nodes, err = startReplicated(s.bin, 2, alwaysArgs...)
	} else {
		nodes[0], err = startTCP(s.bin, serverCPU, f.args...)
	}
	if err != nil {
		return err
	}
	s.cleanups = append(s.cleanups, func() { stopAll(nodes...) })
	s.server, s.client = nodes[0], nodes[0].client
	for _, n := range nodes {
		s.pids = append(s.pids, n.PID())
	}
	return nil
}

func (s *site) startGroup() error {
	dir, err := os.MkdirTemp(s.temp, "")
	if err != nil {
		return err
	}
	options := grouptest.Options{Binary: s.bin, ElectionTimeout: durableElectionTimeout, ClientPorts: true}
	g, err := grouptest.Create(dir, options)
	if err != nil {
		return err
	}
	s.cleanups = append(s.cleanups, func() { _ = g.Close() }) // the measurement is over
	leader, err := g.Launch()
	if err != nil {
		return err
	}
	for _, n := range g.Nodes {
		s.pids = append(s.pids, n.Process.PID())
	}
	s.proxyAddr = g.Others(leader)[0].ProxyAddr
	s.client, err = s.dial(leader.Addr)
	return err
}

func (s *site) close() {
	for _, cleanup := range slices.Backward(s.cleanups) {
		cleanup()
	}
}

// dial opens a connection that lasts as long as the site, and waits until it is served.
func (s *site) dial(address string) (*oracle.Client, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	s.cleanups = append(s.cleanups, func() { conn.Close() })
	client := oracle.NewClient(conn)
	return client, replyErr(client.Do("PING"))
}

// cpuDuring returns the CPU time that all nodes use while f runs, in ms.
func (s *site) cpuDuring(f func() error) (float64, error) {
	total := func() (sum time.Duration, err error) {
		for _, pid := range s.pids {
			used, pidErr := cpuTime(pid)
			sum, err = sum+used, cmp.Or(err, pidErr)
		}
		return sum, err
	}
	before, beforeErr := total()
	err := f()
	after, afterErr := total()
	return ms(after - before), cmp.Or(beforeErr, err, afterErr)
}

// times calls f n times, or until it fails.
func times(n int, f func() error) (err error) {
	for i := 0; i < n && err == nil; i++ {
		err = f()
	}
	return err
}

// A usage works with a site that is filled to size n, and returns the CPU time that this takes in ms.
type usage func(s *site, n int) (float64, error)

// waitingTime is how long a server that mostly waits is measured.
const waitingTime = 2 * time.Second

func idle(s *site, _ int) (float64, error) {
	period := size(s.bench, waitingTime)
	time.Sleep(period) // until the work that the filling has caused is done
	return s.cpuDuring(func() error {
		time.Sleep(period)
		return nil
	})
}

func idleClients(s *site, n int) (float64, error) {
	err := times(n, func() error {
		_, err := s.dial(s.server.Addr)
		return err
	})
	if err != nil {
		return 0, err
	}
	period := size(s.bench, waitingTime)
	time.Sleep(period)
	perSecond, err := s.server.trickle(20, period)
	return perSecond * period.Seconds(), err
}

// blockedWorkers starts n workers at different times, which repeat a BRPOP that times out.
func blockedWorkers(s *site, n int) (float64, error) {
	timeout := size(s.bench, waitingTime) / 2
	var workers sync.WaitGroup
	s.cleanups = append(s.cleanups, workers.Wait) // runs after their connections are closed
	failed := make(chan error, n)
	for range n {
		client, err := s.dial(s.server.Addr)
		if err != nil {
			return 0, err
		}
		workers.Go(func() {
			failed <- times(math.MaxInt, func() error {
				return replyErr(client.Do("BRPOP", "high", "low", fmt.Sprint(timeout.Seconds())))
			})
		})
		time.Sleep(timeout / time.Duration(n))
	}
	used, err := idle(s, n)
	if len(failed) != 0 {
		return 0, <-failed
	}
	return used, err
}

// reload measures a start that loads an RDB file.
func reload(s *site, n int) (float64, error) {
	if _, err := s.server.do("SAVE"); err != nil {
		return 0, err
	}
	return restart(s, n)
}

// restart measures a start until the server has loaded its data.
func restart(s *site, _ int) (float64, error) {
	if err := s.server.restart(); err != nil {
		return 0, err
	}
	if err := (peer{Server: s.server.Server}).await("\nloading:0", "INFO", "persistence"); err != nil {
		return 0, err
	}
	used, err := cpuTime(s.server.PID())
	return ms(used), err
}

// each returns a usage that sends a pipeline n times.
func each(lines ...string) usage {
	request := encodeLines(lines)
	return func(s *site, n int) (float64, error) {
		return s.cpuDuring(func() error {
			return times(n, func() error { return roundTrip(s.client, request, len(lines)) })
		})
	}
}

// repeat returns a usage that sends a pipeline count times, whatever the size.
func repeat(count int, lines ...string) usage {
	return func(s *site, _ int) (float64, error) { return each(lines...)(s, size(s.bench, count)) }
}

// replicatedWrites writes n times, and waits each time until a second node has the write.
func replicatedWrites(s *site, n int) (float64, error) {
	if s.bin.IsOurs {
		return each("SET k v")(s, n)
	}
	return each("SET k v", "WAIT 1 0")(s, n)
}

// proxied connects through the proxy port of a follower. The clients of other servers connect to the master.
func proxied(w usage) usage {
	return func(s *site, n int) (used float64, err error) {
		if s.proxyAddr != "" {
			if s.client, err = s.dial(s.proxyAddr); err != nil {
				return 0, err
			}
		}
		return w(s, n)
	}
}

func scrapeMetrics(s *site, _ int) (float64, error) {
	if !s.bin.IsOurs {
		return math.NaN(), nil
	}
	port, err := oracletest.FreePort()
	if err != nil {
		return 0, err
	}
	if _, err := s.server.do("CONFIG", "SET", "metrics-port", strconv.Itoa(port)); err != nil {
		return 0, err
	}
	url := fmt.Sprintf("http://127.0.0.1:%d/metrics", port)
	return s.cpuDuring(func() error { return times(size(s.bench, 20), func() error { return get(url) }) })
}

// get requests a page, and discards it.
func get(url string) error {
	response, err := http.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

// tool returns a usage that saves the data, and measures one of the server's own tools. In args, $PORT and $DIR stand
// for the server's.
func tool(program string, args ...string) usage {
	return func(s *site, _ int) (float64, error) {
		if _, err := s.server.do("SAVE"); err != nil {
			return 0, err
		}
		return s.runTool(1, program, args...)
	}
}

func startCLI(s *site, n int) (float64, error) {
	return s.runTool(n, "redis-cli", "-p", "$PORT", "PING")
}

// runTool returns the CPU time of several runs of a tool, in ms.
func (s *site) runTool(runs int, program string, args ...string) (used float64, err error) {
	path := filepath.Join(filepath.Dir(s.bin.Path), program)
	if s.bin.IsOurs {
		if path, err = buildTool(s.temp, program); err != nil {
			return 0, err
		}
	}
	_, port, _ := strings.Cut(s.server.Addr, ":")
	args = slices.Clone(args)
	for i := range args {
		args[i] = strings.NewReplacer("$PORT", port, "$DIR", s.server.Dir).Replace(args[i])
	}
	err = times(runs, func() error {
		cmd := exec.Command(path, args...)
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%s: %w", cmd, err)
		}
		used += ms(cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime())
		return nil
	})
	return used, err
}

// buildTool returns the path of one of Vermilion's programs. It builds the program in dir, unless it is there already,
// or VERMILION_TOOLS names a directory that has it.
func buildTool(dir, program string) (string, error) {
	if tools := os.Getenv("VERMILION_TOOLS"); tools != "" {
		return filepath.Join(tools, program), nil
	}
	path := filepath.Join(dir, program)
	_, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		err = oracle.BuildProgram(program, path, nil)
	}
	return path, err
}
