package servertest

import (
	"context"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/network"
	"vermilion/internal/base/simtime"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/simnet"
	"vermilion/internal/testutil/testclock"
)

// realOnly is set if this process runs only tests on the real clock, or benchmarks. Their servers then use the same
// mutexes and pipes as a user's. It reads the arguments itself, because the flags are parsed after initialization.
var realOnly = os.Getenv(testclock.Variable) == testclock.RealOnly ||
	slices.ContainsFunc(os.Args, func(arg string) bool {
		name, _, _ := strings.Cut(arg, "=")
		return name == "-test.bench"
	})

func init() {
	if !realOnly {
		simtime.Enable()
	}
}

// A machine is the simulated computer on which a test and all its servers run.
type machine struct {
	host    *simnet.Host
	sockets *simnet.Process // the test's own
	ports   atomic.Int32    // how many FreePort has returned
}

// machines maps the *testing.T of each running body of Run to its *machine.
var machines sync.Map

// machineOf returns the simulated machine of a test, or nil if the test runs on the real clock.
func machineOf(t testing.TB) *machine {
	m, _ := machines.Load(t)
	found, _ := m.(*machine)
	return found
}

// Run runs the body of a test on a simulated clock and network. The body must use the t that it is given, and must not
// call t.Run or t.Parallel.
func Run(t *testing.T, body func(t *testing.T)) {
	t.Helper()
	NeedSimulated(t)
	explain := func() { fmt.Fprintln(os.Stderr, t.Name(), "hangs") }
	testclock.Simulate(t, explain, func(t *testing.T) {
		host := simnet.NewOrdered().NewHost("localhost")
		m := &machine{host: host, sockets: host.NewProcess()}
		machines.Store(t, m)
		t.Cleanup(func() {
			m.sockets.End()
			time.Sleep(lingering)
			machines.Delete(t)
		})
		body(t)
	})
}

// NeedSimulated skips a test wherever Run would. A test calls it if it depends on what its simulated subtests find.
func NeedSimulated(t *testing.T) {
	t.Helper()
	if realOnly {
		t.Skip(testclock.NeedsSimulated)
	}
}

// lingering is the time after which the idle workers of a stopped server have ended. The clock stands still after the
// test, so they would otherwise keep the server's memory for good.
const lingering = 6 * time.Second

// FreePort returns an unused TCP port whose bus port is also unused.
func FreePort(t testing.TB) int {
	t.Helper()
	if m := machineOf(t); m != nil {
		return 7000 + int(m.ports.Add(1))
	}
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// networkOf returns the network on which a test reaches its servers.
func networkOf(t testing.TB) network.Network {
	if m := machineOf(t); m != nil {
		return m.sockets
	}
	return network.OS
}

// Listen opens a port of 127.0.0.1 that the test's servers can reach. It is closed when the test ends.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	ln, err := networkOf(t).Listen(net.ListenConfig{}, "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	return ln
}

// DialTCP is like net.Dial, on the network of the test's servers. Any goroutine may call it.
func DialTCP(t testing.TB, address string) (net.Conn, error) {
	return networkOf(t).Dial(context.Background(), net.Dialer{}, address)
}

// unsyncedDisk is the real disk without fsync, which can take seconds on a busy machine. Unlike with package faulty,
// a test can prepare and inspect the files with package os.
type unsyncedDisk struct{ fsys.FS }

func (unsyncedDisk) SyncDir(name string) error {
	_, err := os.Stat(name)
	return err
}

func (d unsyncedDisk) OpenFile(name string, flag int, perm fs.FileMode) (fsys.File, error) {
	f, err := d.FS.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return unsyncedFile{f}, nil
}

type unsyncedFile struct{ fsys.File }

func (unsyncedFile) Sync() error { return nil }
