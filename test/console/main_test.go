package console

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/tools/console"
	"vermilion/test/oracle"
)

const toolEnv = "REDIS_CONSOLE_TEST_TOOL"

func TestMain(m *testing.M) {
	if os.Getenv(toolEnv) != "" {
		os.Exit(console.Main(os.Args[1:], os.Stdout, os.Stderr))
	}
	// Tests mostly wait for the page's next poll, so run more of them than there are cores.
	flag.Set("test.parallel", fmt.Sprint(2*runtime.GOMAXPROCS(0)))
	code := oracle.Main(m)
	closeChromium()
	os.Exit(code)
}

// serve starts a server for one test.
func serve(t testing.TB, args ...string) *oracle.Server {
	t.Helper()
	return oracle.Start(t, oracle.Real(t), oracle.Options{TCP: true, Args: args})
}

// everyServer runs a subtest against Vermilion, Redis 7, Redis 8 and Valkey 9.
func everyServer(t *testing.T, test func(t *testing.T, bin oracle.Binary)) {
	t.Helper()
	for name, bin := range map[string]oracle.Binary{
		"ours": oracle.Ours(t), "redis7": oracle.Real(t),
		"redis8": oracle.Newer(t, oracletest.Redis8), "valkey9": oracle.Newer(t, oracletest.Valkey9),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, bin)
		})
	}
}

// cluster starts Vermilion masters that share the slots evenly.
func cluster(t *testing.T, masters int) (nodes []*oracle.Server) {
	t.Helper()
	return clusterOf(t, oracle.Ours(t), masters)
}

func clusterOf(t *testing.T, bin oracle.Binary, masters int) (nodes []*oracle.Server) {
	t.Helper()
	var addresses []string
	for i := range masters {
		nodes = append(nodes, clusterNodeOf(t, bin))
		addresses = append(addresses, nodes[i].Addr)
	}
	oracletest.FormCluster(t, addresses, nil)
	return nodes
}

// clusterNode starts a cluster node that has not joined a cluster yet.
func clusterNode(t *testing.T, args ...string) *oracle.Server {
	t.Helper()
	return clusterNodeOf(t, oracle.Ours(t), args...)
}

func clusterNodeOf(t *testing.T, bin oracle.Binary, args ...string) *oracle.Server {
	t.Helper()
	bus, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	args = append(args, "--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(bus),
		"--cluster-node-timeout", "30000") // a slow machine must not cause a failover
	return startKillable(t, bin, oracle.Options{TCP: true, Args: args})
}

// addToCluster makes s join the cluster of known, without slots, and waits until s has learned of all slots.
func addToCluster(t *testing.T, known, s *oracle.Server) {
	t.Helper()
	c := s.Client(t)
	host, port, _ := strings.Cut(s.Addr, ":")
	bus := string(c.Must(t, "CONFIG", "GET", "cluster-port").Elems[1].Text)
	known.Client(t).Must(t, "CLUSTER", "MEET", host, port, bus)
	oracle.Eventually(t, "that "+s.Addr+" knows the whole cluster", func() bool {
		return strings.Contains(string(c.Must(t, "CLUSTER", "INFO").Text), "cluster_state:ok")
	})
}

// sentinel starts a Sentinel.
func sentinel(t *testing.T, config string) *oracle.Server {
	t.Helper()
	return startKillable(t, oracle.Ours(t), oracle.Options{TCP: true, ConfigFile: config, Args: []string{"--sentinel"}})
}

// startKillable starts a server that the test may kill. Cleanup kills it instead of checking for a clean exit.
func startKillable(t *testing.T, bin oracle.Binary, options oracle.Options) *oracle.Server {
	t.Helper()
	s, err := oracle.Spawn(bin, t.TempDir(), options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Kill)
	oracle.Eventually(t, "that "+s.Addr+" answers", func() bool {
		c, err := s.Dial()
		if err == nil {
			c.Close()
		}
		return err == nil
	})
	return s
}

// start starts redis-console and returns its URL. The process is stopped when the test ends.
func start(t testing.TB, args ...string) (address string) {
	t.Helper()
	address, _ = launch(t, args...)
	return address
}

// launch is like start, but also returns a function that stops the console with SIGTERM.
func launch(t testing.TB, args ...string) (address string, stop func()) {
	t.Helper()
	return launchExactly(t, append([]string{"--allow", "127.0.0.1"}, args...)...)
}

// launchExactly is like launch, but does not allow the other nodes of this machine.
func launchExactly(t testing.TB, args ...string) (address string, stop func()) {
	t.Helper()
	cmd := exec.Command(os.Args[0], append([]string{"--listen", "127.0.0.1:0"}, args...)...)
	cmd.Env = append(os.Environ(), toolEnv+"=1")
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		if err := cmd.Wait(); err != nil {
			t.Errorf("redis-console %q: %v", args, err)
		}
	})
	t.Cleanup(stop)
	lines := bufio.NewReader(out)
	line, err := lines.ReadString('\n')
	go io.Copy(io.Discard, lines) // the console prints one line per server
	address = regexp.MustCompile(`https?://\S+`).FindString(line)
	if err != nil || address == "" {
		t.Fatalf("redis-console printed %q: %v", line, err)
	}
	return address, stop
}
