package relay

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/relay"
	"vermilion/test/grouptest"
	"vermilion/test/grouptest/simulated"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// A stage is a group in a world, and a machine for redis-relay.
type stage struct {
	*grouptest.Group
	t     *testing.T
	world *world.World
	app   *world.Node
	ports int // how many relays have been started
}

func newStage(t *testing.T, w *world.World, options grouptest.Options) *stage {
	t.Helper()
	options.ClientPorts = true
	s := &stage{Group: simulated.Start(t, w, options), t: t, world: w, app: w.NewNode("app")}
	time.Sleep(time.Second) // a new node refuses remote clients until it has checked that it is up to date
	return s
}

// simulate plays a story in a world of its own, in parallel with the other tests.
func simulate(t *testing.T, options grouptest.Options, story func(*testing.T, *stage)) {
	t.Helper()
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) { story(t, newStage(t, w, options)) })
}

// A program is a running redis-relay.
type program struct {
	addr, metricsAddr string
	signals           chan<- os.Signal
	exited            chan int
}

// startRelay starts redis-relay, and tells it of one node.
func (s *stage) startRelay(args ...string) *program {
	s.t.Helper()
	s.ports++
	at := func(base int) string { return net.JoinHostPort(s.app.IP(), strconv.Itoa(base+s.ports)) }
	p := &program{addr: at(7000), metricsAddr: at(9000), exited: make(chan int, 1)}
	sockets, notified := s.app.NewProcess(), make(chan chan<- os.Signal, 1)
	machine := &cmdline.Machine{
		Stdout: io.Discard, Stderr: eventWriter{s.world}, Network: sockets, SurviveClosedOutput: func() {},
		Listen: func(network, address string) (net.Listener, error) {
			return sockets.Listen(net.ListenConfig{}, network, address)
		},
		Notify: func(signals chan<- os.Signal, _ ...os.Signal) { notified <- signals },
	}
	args = append(args, "--listen", p.addr, "--metrics", p.metricsAddr, s.Nodes[0].Addr)
	go func() {
		p.exited <- relay.Execute(args, machine)
		close(p.exited)
	}()
	p.signals = <-notified
	s.t.Cleanup(func() { p.stop() })
	time.Sleep(100 * time.Millisecond)
	return p
}

// stop sends SIGTERM, and returns the exit status.
func (p *program) stop() int {
	select {
	case p.signals <- syscall.SIGTERM:
	default:
	}
	return <-p.exited
}

type eventWriter struct{ world *world.World }

func (w eventWriter) Write(line []byte) (int, error) {
	w.world.Eventf("redis-relay: %s", bytes.TrimSpace(line))
	return len(line), nil
}

func (s *stage) dial(address string) *oracle.Client {
	s.t.Helper()
	conn, err := s.Dial(address)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { conn.Close() })
	return oracle.NewClient(conn)
}

// get returns the response to an HTTP request, or "" if the connection fails.
func (s *stage) get(address, path string) string {
	conn, err := s.Dial(address)
	if err != nil {
		return ""
	}
	defer conn.Close()
	io.WriteString(conn, "GET "+path+" HTTP/1.0\r\n\r\n")
	response, _ := io.ReadAll(conn)
	return string(response)
}

// loseReplies keeps the leader's output from reaching redis-relay, and returns the leader.
func (s *stage) loseReplies() *grouptest.Node {
	s.t.Helper()
	leader := s.AwaitHealthy(s.t)
	time.Sleep(300 * time.Millisecond) // the relay has its link
	s.world.Block(host(leader), s.app)
	return leader
}

// crash kills the leader, so that its last output is lost, and starts it again when another one leads.
func (s *stage) crash(leader *grouptest.Node) {
	s.t.Helper()
	time.Sleep(20 * time.Millisecond) // what has been sent commits
	s.world.Reset(host(leader), s.app)
	leader.Kill(s.t)
	s.Heal()
	s.AwaitLeader(s.t)
	leader.Start(s.t)
}

// failOver runs the commands of meanwhile, whose replies the relay does not get, and replaces the leader.
func (s *stage) failOver(meanwhile func()) {
	s.t.Helper()
	leader := s.loseReplies()
	meanwhile()
	s.crash(leader)
}

// send writes command lines in one piece.
func send(t *testing.T, c *oracle.Client, lines ...string) {
	t.Helper()
	var pipeline []byte
	for _, line := range lines {
		pipeline = oracle.AppendCommand(pipeline, strings.Fields(line)...)
	}
	if err := c.Write(pipeline); err != nil {
		t.Fatal(err)
	}
}

// null stands for a null reply in wantReplies.
const null = "(null)"

func wantReplies(t *testing.T, c *oracle.Client, replies ...string) {
	t.Helper()
	for _, want := range replies {
		if got, err := c.Read(); !got.Is(want) && (want != null || !got.Null) {
			t.Fatalf("got %s, %v; want %.100q", got, err, want)
		}
	}
}

func isEnd(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) }

func wantClosed(t *testing.T, c *oracle.Client) {
	t.Helper()
	if reply, err := c.Read(); !isEnd(err) {
		t.Fatalf("got %s, %v; want the end of the connection", reply, err)
	}
}

func host(n *grouptest.Node) *world.Node { return simulated.Host(n) }

func (s *stage) wantResponse(address, path, part string) {
	s.t.Helper()
	if response := s.get(address, path); !strings.Contains(response, part) {
		s.t.Errorf("the response to %s lacks %q: %q", path, part, response)
	}
}
