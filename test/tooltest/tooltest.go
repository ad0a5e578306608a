// Package tooltest runs redis-backup and redis-migrate, and the servers that they work on, either in a simulated world
// (package world) or as processes. A test is written once for both:
//
//	tooltest.OnEach(t, []string{"ours", oracletest.Valkey9}, func(t *testing.T, bin oracle.Binary) {
//		source, target := tooltest.Start(t, tooltest.Ours(t)), tooltest.Start(t, bin)
//		tool := tooltest.Command{Program: "redis-migrate", Args: []string{"--once", source.Addr, target.Addr}}
//		status := tool.Start(t).Wait(time.Minute)
//	})
//
// The t that a function is given decides. If it is that of a story which [Simulate] plays, the function uses the
// story's world, and otherwise processes and the real clock. Inside a story, t.Run and t.Parallel are not allowed, so
// each subtest is a story of its own.
//
// In a world, the tools run in the test's process, on a machine named tools. Their files are on the real disk, and they
// see the test's environment. The temporary servers of a restore are simulated too. Nothing limits their memory.
package tooltest

import (
	"net"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
	"vermilion/test/grouptest"
	"vermilion/test/grouptest/simulated"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

// A simulation is the world of one test.
type simulation struct {
	*world.World
	tools   *world.Node // the machine of the tools, and of the test's relays
	doors   string      // a directory that outlasts the goroutines of killed tools; see process
	servers int         // how many have been named
	ports   int         // how many FreePort has returned
}

// simulations holds the simulation of each story that is being played, by its t.
var simulations sync.Map

// simulationOf returns nil for a test that uses processes.
func simulationOf(t *testing.T) *simulation {
	value, _ := simulations.Load(t)
	s, _ := value.(*simulation)
	return s
}

// Simulate plays a story in a new world.
func Simulate(t *testing.T, story func(t *testing.T)) {
	t.Helper()
	doors := t.TempDir()
	world.Run(t, func(t *testing.T, w *world.World) {
		simulations.Store(t, &simulation{World: w, tools: w.NewNode("tools"), doors: doors})
		t.Cleanup(func() { simulations.Delete(t) })
		story(t)
	})
}

// IsSimulated reports whether t is that of a story.
func IsSimulated(t *testing.T) bool { return simulationOf(t) != nil }

// Case runs a parallel subtest that plays a story.
func Case(t *testing.T, name string, story func(t *testing.T)) {
	t.Helper()
	CaseOn(t, name, "ours", func(t *testing.T, _ oracle.Binary) { story(t) })
}

// CaseOn runs a parallel subtest with a server that oracle.Named knows: in a world for ours, and otherwise with
// processes.
func CaseOn(t *testing.T, name, server string, test func(t *testing.T, bin oracle.Binary)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		if server != "ours" {
			testclock.Real(t)
			t.Parallel()
			test(t, oracle.Named(t, server))
			return
		}
		t.Parallel()
		Simulate(t, func(t *testing.T) { test(t, Ours(t)) })
	})
}

// OnEach is CaseOn for several servers, after which the subtests are named.
func OnEach(t *testing.T, servers []string, test func(t *testing.T, bin oracle.Binary)) {
	t.Helper()
	for _, server := range servers {
		CaseOn(t, server, server, test)
	}
}

// Ours is like oracle.Ours, but builds nothing for a story.
func Ours(t *testing.T) oracle.Binary {
	t.Helper()
	if !IsSimulated(t) {
		return oracle.Ours(t)
	}
	return oracle.Binary{
		Name: "ours", Path: simulatedServer, IsOurs: true, Compresses: os.Getenv(oracle.CompressVariable) != "",
	}
}

// simulatedServer is the only program that the machine of the tools has in a world.
const simulatedServer = "simulated-redis-server"

// GroupOptions returns the options with the Platform of the test.
func GroupOptions(t *testing.T, options grouptest.Options) grouptest.Options {
	if s := simulationOf(t); s != nil {
		return simulated.In(s.World, options)
	}
	return options
}

// Eventually is like oracle.Eventually, but polls less often the longer it waits. In a world, each poll costs as much
// as it does in real time, while the waiting is free.
func Eventually(t *testing.T, description string, cond func() bool) {
	t.Helper()
	limit := oracletest.HangTimeout()
	for start := time.Now(); !cond(); time.Sleep(max(5*time.Millisecond, time.Since(start)/16)) {
		if time.Since(start) > limit {
			t.Fatalf("timed out after %v waiting for: %s", limit, description)
		}
	}
}

// Dialer returns a function that connects to a TCP address. Any goroutine may call that, also after the test.
func Dialer(t *testing.T) func(address string) (net.Conn, error) {
	if s := simulationOf(t); s != nil {
		return s.Dial
	}
	return func(address string) (net.Conn, error) { return net.Dial("tcp", address) }
}

// Host returns the IP address of the machine on which the tools run.
func Host(t *testing.T) string {
	if s := simulationOf(t); s != nil {
		return s.tools.IP()
	}
	return "127.0.0.1"
}

// FreePort returns a port that is free on all machines.
func FreePort(t *testing.T) string {
	t.Helper()
	if s := simulationOf(t); s != nil {
		const first = 10_000
		s.ports++
		return strconv.Itoa(first + s.ports)
	}
	port, err := oracletest.FreePort()
	check(t, err)
	return strconv.Itoa(port)
}

// Serve opens a port until the test ends, and returns its address. It calls handle in a new goroutine for each
// connection, which it closes afterwards.
func Serve(t *testing.T, handle func(net.Conn)) (address string) {
	t.Helper()
	var l net.Listener
	if s := simulationOf(t); s != nil {
		l = s.tools.Listen(Host(t) + ":0")
	} else {
		var err error
		l, err = net.Listen("tcp", Host(t)+":0")
		check(t, err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				defer conn.Close()
				handle(conn)
			}()
		}
	}()
	return l.Addr().String()
}

// Relay is like Serve, but also gives relay a connection to the server at an address.
func Relay(t *testing.T, address string, relay func(client, server net.Conn)) string {
	t.Helper()
	dial := Dialer(t)
	return Serve(t, func(client net.Conn) {
		if server, err := dial(address); err == nil {
			defer server.Close()
			relay(client, server)
		}
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
