package world

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"vermilion/internal/base/simtime"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/simnet"
	"vermilion/internal/testutil/testclock"
	"vermilion/test/oracle"
)

// heapLimit makes the garbage collector work harder when many worlds run in parallel. Each server that starts allocates
// tens of megabytes, and oracle.Main would let the heap grow to five times what is in use.
const heapLimit = 2 << 30

func init() {
	simtime.Enable()
	debug.SetMemoryLimit(heapLimit)
}

// Patience is the simulated time after which a wait counts as a hang.
const Patience = 5 * time.Minute

// A World is a set of nodes and the network between them.
//
// Methods of a World or a Node that return no error fail the test if something goes wrong, and only the story's
// goroutine may call them. Any goroutine may call Dial, Do, Eventf and Log.
type World struct {
	// Rand is the source for the story's random choices. Only the story's goroutine may use it.
	Rand *rand.Rand

	t          *testing.T
	network    *simnet.Network
	clients    *simnet.Process // owns the test's connections
	nodes      []*Node
	isolated   []*Node                    // by Isolate, until Heal
	distances  map[[2]*Node]time.Duration // by SetDistance
	transcript *transcript
	servers    sync.WaitGroup // counts the servers that have not freed their resources
	schedules  *rand.Rand     // seeds the scheduler of each process
	points     points
}

// A Story is the body of a test. It must use the t that it is given.
type Story func(t *testing.T, w *World)

// Run plays a story in a new world, with the seed that package campaign selects.
func Run(t *testing.T, story Story) {
	t.Helper()
	RunSeed(t, campaign.Seed(t), story)
}

// RunSeed is like Run, for a test that tries several seeds.
func RunSeed(t *testing.T, seed uint64, story Story) {
	t.Helper()
	transcript := &transcript{title: fmt.Sprintf("%s with seed %d", t.Name(), seed)}
	running.Store(transcript, nil)
	defer running.Delete(transcript)
	testclock.Simulate(t, transcript.print, func(t *testing.T) {
		w := &World{Rand: rand.New(rand.NewPCG(seed, 1)), t: t, network: simnet.New(seed), transcript: transcript}
		w.distances = map[[2]*Node]time.Duration{}
		w.schedules = rand.New(rand.NewPCG(seed, 2))
		w.points = points{pauses: map[simtime.Point]time.Duration{}, raced: map[simtime.Point]bool{}}
		w.clients = w.network.NewHost("client").NewProcess()
		t.Cleanup(w.end)
		transcript.start()
		story(t, w)
	})
}

// end reports a failure, and frees the resources of all servers.
func (w *World) end() {
	for _, n := range w.nodes {
		if err := n.Crashed(); err != nil {
			w.t.Error(err)
		}
		if report := w.transcript.bugReport(n.Name); report != "" {
			w.t.Errorf("%s has logged a panic: %s", n, report)
		}
	}
	if w.t.Failed() {
		w.transcript.report(w.t)
	}
	for _, n := range w.nodes {
		n.abort(killed)
	}
	w.clients.End()
	freed := make(chan struct{})
	go func() {
		w.servers.Wait()
		close(freed)
	}()
	select {
	case <-freed:
	case <-time.After(time.Minute):
	}
}

func (w *World) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// Eventf adds a line to the events that a failed test prints. Faults are recorded without it.
func (w *World) Eventf(format string, args ...any) {
	w.transcript.add("", fmt.Sprintf(format, args...))
}

// CountLogged returns how many log lines contain a text, among all processes that the nodes have had.
func (w *World) CountLogged(text string) int { return w.transcript.count(text) }

// Await lets time pass until cond returns true. The test fails after Patience, or when a server has crashed.
func (w *World) Await(description string, cond func() bool) {
	w.t.Helper()
	for start := time.Now(); !cond(); time.Sleep(pollInterval(time.Since(start))) {
		for _, n := range w.nodes {
			w.check(n.Crashed())
		}
		if time.Since(start) > Patience {
			w.t.Fatalf("timed out after %v waiting for: %s", Patience, description)
		}
	}
}

// pollInterval grows with the time that has been waited, so that a long wait costs little and is late by little.
func pollInterval(waited time.Duration) time.Duration {
	return min(max(waited/16, time.Millisecond), 250*time.Millisecond)
}

// Dial connects from the test's machine to a port of a node, which is given by its name or IP address.
func (w *World) Dial(address string) (net.Conn, error) { return dial(w.clients, address) }

// dialTimeout ends an attempt to connect to a machine that is off or cut off.
const dialTimeout = time.Second

func dial(from *simnet.Process, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), dialTimeout)
	defer cancel()
	return from.Dial(ctx, net.Dialer{}, address)
}

// Connect is like Dial, but returns a client.
func (w *World) Connect(address string) (*oracle.Client, error) {
	conn, err := w.Dial(address)
	if err != nil {
		return nil, err
	}
	return oracle.NewClient(conn), nil
}

// Others returns all nodes except the given ones.
func (w *World) Others(except ...*Node) []*Node {
	return slices.DeleteFunc(slices.Clone(w.nodes), func(n *Node) bool { return slices.Contains(except, n) })
}

// Block holds back all data from one node to another until Heal: a one-way partition. New connections between the two
// hang, whichever of them dials.
func (w *World) Block(from, to *Node) {
	w.Eventf("the link from %s to %s is blocked", from, to)
	w.block(from, to)
}

func (w *World) block(from, to *Node) {
	w.network.ChangeLink(from.host, to.host, func(l *simnet.Link) { l.Blocked = true })
}

// Isolate separates the given nodes from all others until Heal. They still reach each other.
func (w *World) Isolate(nodes ...*Node) {
	w.Eventf("%s: cut off from the other nodes", nodes)
	w.isolated = append(w.isolated, nodes...)
	for _, other := range w.Others(nodes...) {
		for _, n := range nodes {
			w.block(n, other)
			w.block(other, n)
		}
	}
}

// SetLink replaces the properties of the link from one node to another, such as its delay, until Heal. A link that is
// blocked or filtered stays so.
func (w *World) SetLink(from, to *Node, link simnet.Link) {
	w.Eventf("the link from %s to %s becomes %+v", from, to, link)
	w.network.ChangeLink(from.host, to.host, replaceWith(link))
}

// SetAllLinks is SetLink for all pairs of nodes.
func (w *World) SetAllLinks(link simnet.Link) {
	w.Eventf("all links become %+v", link)
	for _, from := range w.nodes {
		for _, to := range w.Others(from) {
			w.network.ChangeLink(from.host, to.host, replaceWith(link))
		}
	}
}

func replaceWith(link simnet.Link) func(*simnet.Link) {
	return func(l *simnet.Link) {
		old := *l
		*l = link
		l.Blocked = l.Blocked || old.Blocked
		l.Filtered = l.Filtered || old.Filtered
	}
}

// Reset aborts the connections between two nodes. Unread data is lost, and both can reconnect at once.
func (w *World) Reset(a, b *Node) {
	w.Eventf("the connections between %s and %s are reset", a, b)
	w.network.Reset(a.host, b.host)
}

// Heal restores all links, and delivers the data that they have held back.
func (w *World) Heal() {
	w.Eventf("the network heals")
	w.isolated = nil
	w.network.Heal()
	for pair, delay := range w.distances {
		w.SetDistance(pair[0], pair[1], delay)
	}
}

// SetDistance gives the links between two nodes a delay in each direction that Heal does not undo.
func (w *World) SetDistance(a, b *Node, delay time.Duration) {
	delete(w.distances, [2]*Node{b, a})
	w.distances[[2]*Node{a, b}] = delay
	set := func(l *simnet.Link) { l.Delay = delay }
	w.network.ChangeLink(a.host, b.host, set)
	w.network.ChangeLink(b.host, a.host, set)
}

// SetName makes a host name resolve to a node, or to nothing if n is nil.
func (w *World) SetName(name string, n *Node) {
	w.Eventf("the name %s now means %v", name, n)
	var host *simnet.Host
	if n != nil {
		host = n.host
	}
	w.network.SetName(name, host)
}
