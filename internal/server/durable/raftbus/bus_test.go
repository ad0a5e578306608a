package raftbus

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/base/logfile"
	"vermilion/internal/base/preauth"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/durable/nodeauth"
	"vermilion/internal/server/listen"
	"vermilion/internal/testutil/testclock"
)

// testNode is the Host and the Network of a Bus on the loopback interface.
type testNode struct {
	Network  // nil: the node has no certificates
	bus      *Bus
	target   Target
	status   atomic.Pointer[raftgroup.Status]
	password atomic.Pointer[string]
	received chan raftgroup.Message
	lost     chan uint64            // the arguments of Disconnected
	neighbor atomic.Pointer[[]byte] // the one key that the node knows in other shards
}

func (n *testNode) ID() uint64                   { return n.target.ID }
func (n *testNode) Status() *raftgroup.Status    { return n.status.Load() }
func (n *testNode) Disconnected(id uint64)       { n.lost <- id }
func (n *testNode) Passwords() ([]string, error) { return []string{*n.password.Load()}, nil }
func (n *testNode) Protects(netip.Addr) bool     { return false }

func (n *testNode) Receive(m raftgroup.Message, _ bool) error {
	n.received <- m
	return nil
}

func (n *testNode) ListenTCP(int, string) ([]net.Listener, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	return []net.Listener{ln}, err
}

func (n *testNode) Dial(_ context.Context, to listen.Target) (net.Conn, error) {
	return net.Dial("tcp", to.Address)
}

func startNode(t *testing.T, id uint64, password string) *testNode {
	testclock.Real(t)
	n := &testNode{received: make(chan raftgroup.Message, 10), lost: make(chan uint64, 10)}
	n.status.Store(new(raftgroup.Status))
	n.password.Store(&password)
	cfg := Config{Group: "g", ElectionTimeout: time.Hour, Preauth: new(preauth.Budget)}
	n.bus = New(t.Context(), cfg, n, n, logfile.New())
	n.bus.Handle("open", LoggedIn, echo)
	n.bus.Handle("private", Members, echo)
	n.bus.Handle("shards", Shards, echo)
	n.neighbor.Store(new([]byte))
	n.bus.OpenToCluster("shop", func(key []byte) bool { return bytes.Equal(key, *n.neighbor.Load()) })
	if err := n.bus.Listen(0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.bus.Close)
	n.target = Target{Address: fmt.Sprint("127.0.0.1:1@", n.bus.listeners[0].Addr().(*net.TCPAddr).Port), ID: id}
	n.bus.SetCredentials(nodeauth.NewKeyring(func([]byte) error { return nil }), []string{password})
	n.bus.Start()
	return n
}

// key makes the node the only member of its group, and returns its public key.
func (n *testNode) key() []byte {
	n.status.Store(&raftgroup.Status{Members: []raftgroup.MemberStatus{{Member: raftgroup.Member{ID: n.ID()}}}})
	return n.bus.MemberKey(n.ID())
}

// echo refuses with its request, unless that is empty. It then fails with the text of the first frame.
func echo(c *Conn) error {
	var text string
	if err := c.Request(&text); err != nil || text != "" {
		return errors.New(text)
	}
	if err := c.Accept(); err != nil {
		return err
	}
	if err := c.ReadJSON(&text); err != nil {
		return err
	}
	return errors.New(text)
}

// wantResult uses an echo service, and checks the error with which that ends.
func (n *testNode) wantResult(t *testing.T, to Target, service, request, want string) {
	t.Helper()
	c, err := n.bus.Dial(t.Context(), to, service, request)
	if err == nil {
		defer c.Close()
		err = errors.Join(c.WriteJSON("served"), c.ReadVerdict())
	}
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("service %s: got %v, want %q", service, err, want)
	}
}

func TestServices(t *testing.T) {
	a, b := startNode(t, 1, ""), startNode(t, 2, "")
	a.wantResult(t, b.target, "open", "", "served")
	a.wantResult(t, b.target, "open", "not\nnow", "refused: not?now")
	a.wantResult(t, b.target, "other", "", "no service 'other'")
	a.wantResult(t, Target{Address: b.target.Address, ID: 3}, "open", "", "not 0000000000000003")
	startNode(t, 3, "guess").wantResult(t, b.target, "open", "", "wrong password")
}

// A node of another shard can use only the services for shards, and needs a password only until its key is known.
func TestLoginOfShards(t *testing.T) {
	a, b := startNode(t, 1, "secret"), startNode(t, 2, "secret")
	stranger := Target{Address: b.target.Address, Shard: &Shard{MayBeNew: true}}
	a.wantResult(t, stranger, "shards", "", "served")
	a.wantResult(t, stranger, "open", "", "another kind of login")
	a.wantResult(t, b.target, "shards", "", "another kind of login")

	c := startNode(t, 3, "old")
	known := Target{Address: b.target.Address, Shard: &Shard{Keys: [][]byte{b.key()}}}
	c.wantResult(t, known, "shards", "", "wrong password")
	b.neighbor.Store(new(c.key()))
	c.wantResult(t, known, "shards", "", "served")
}

func TestMembersNeedNoPassword(t *testing.T) {
	a, b := startNode(t, 1, ""), startNode(t, 2, "")
	a.wantResult(t, b.target, "private", "", "only a member")
	members := []raftgroup.MemberStatus{{Member: raftgroup.Member{ID: 1}}, {Member: raftgroup.Member{ID: 2}}}
	a.status.Store(&raftgroup.Status{Members: members})
	b.status.Store(&raftgroup.Status{Members: members})
	b.password.Store(new("changed"))
	a.wantResult(t, b.target, "private", "", "served")
}

func TestNewPasswordEndsLinks(t *testing.T) {
	a, b := startNode(t, 1, ""), startNode(t, 2, "")
	c, err := a.bus.Dial(t.Context(), b.target, "open", "")
	if err != nil {
		t.Fatal(err)
	}
	b.password.Store(new("changed"))
	if err := c.ReadVerdict(); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want the end of the connection", err)
	}
}

func TestNewTokenEndsLinks(t *testing.T) {
	a, b := startNode(t, 1, ""), startNode(t, 2, "")
	for _, token := range []string{"first", "second"} {
		c, err := a.bus.Dial(t.Context(), b.target, "open", "")
		if err != nil {
			t.Fatal(err)
		}
		b.bus.SetToken(token)
		if err := c.ReadVerdict(); !errors.Is(err, io.EOF) {
			t.Errorf("got %v, want the end of the connection", err)
		}
		a.bus.SetToken(token)
	}
}

func TestMessagesArrive(t *testing.T) {
	a, b := startNode(t, sampleMessages[0].From, ""), startNode(t, 2, "")
	// The second Hello also sends a keepAlive ahead of the entries, which the Host must not see.
	for _, i := range []int{0, 0, 1} {
		a.bus.Send(b.target.Address, sampleMessages[i])
		if got := <-b.received; !sameMessage(got, sampleMessages[i]) {
			t.Errorf("got %+v, want %+v", got, sampleMessages[i])
		}
	}
}

// Send must not wait for a node that has stopped reading. What it has written itself must stay whole, and in order with
// what it has queued.
func TestSendToFullSocket(t *testing.T) {
	a, b := startNode(t, sampleMessages[0].From, ""), startNode(t, 2, "")
	a.bus.Send(b.target.Address, sampleMessages[0])
	<-b.received
	control := route{address: b.target.Address}
	sent := uint64(0)
	send := func() (direct bool) {
		sent++
		entries := []*pb.Entry{{Data: make([]byte, maxDirectSize/2)}}
		a.bus.mu.Lock()
		defer a.bus.mu.Unlock()
		a.bus.enqueue(control, raftgroup.Message{From: a.ID(), Raft: &pb.Message{Index: new(sent), Entries: entries}})
		return a.bus.senders[control].idle
	}
	awaitIdle := func() {
		for idle := false; !idle; time.Sleep(time.Millisecond) {
			a.bus.mu.Lock()
			idle = a.bus.senders[control].idle
			a.bus.mu.Unlock()
		}
	}
	for range 2 {
		first := sent + 1
		awaitIdle()
		for direct := true; direct; {
			direct = send()
		}
		if runtime.GOOS == "linux" && sent == first {
			t.Error("an idle sender has queued a small message")
		}
		for range 100 {
			send()
		}
		for want := first; want <= sent; want++ {
			if got := (<-b.received).Raft.GetIndex(); got != want {
				t.Fatalf("got message %d, want %d", got, want)
			}
		}
	}
}

// A probe must not make a follower suspect its leader.
func TestOnlyConnectionsWithMessagesAreMissed(t *testing.T) {
	message := sampleMessages[0]
	a, b := startNode(t, message.From, ""), startNode(t, 2, "")
	for want, m := range []raftgroup.Message{keepAlive, message} {
		c, err := a.bus.Dial(t.Context(), b.target, Messages, nil)
		if err != nil {
			t.Fatal(err)
		}
		// The malformed frame ends the Handler, and the verdict follows.
		if err := errors.Join(c.WriteMessage(m), c.WriteFrame([]byte("?"))); err != nil {
			t.Fatal(err)
		}
		if err := c.ReadVerdict(); err == nil || len(b.lost) != want {
			t.Fatalf("got %v and %d calls of Disconnected, want an error and %d", err, len(b.lost), want)
		}
		c.Close()
	}
	if id := <-b.lost; id != a.ID() {
		t.Errorf("got the ID %d, want %d", id, a.ID())
	}
}
