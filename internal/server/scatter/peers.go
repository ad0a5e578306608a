package scatter

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/cluster"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
)

// In a cluster each master has indexes of its own keys. The node that a client asks asks all masters, itself included,
// over internal connections. It opens these at the bus port, and shows the secret of the cluster there. Then it is a
// colleague (engine.Session.Colleague), which sends commands as a client does, and gets what a node has itself in a
// form that can be merged. links.go bounds the number of connections.
//
// No goroutine keeps a reader while it waits for another node: that one may be waiting for a reader of this one.

// Peers sends commands to the other nodes of a cluster, and answers their scatter-gather requests. It is safe for
// concurrent use.
type Peers struct {
	*engine.Engine
	ctx       context.Context // canceled by Close
	cancel    context.CancelFunc
	idle      listen.Links // idle connections
	limiter   limiter
	workers   chan *keyspace.Worker // for WithGate
	ownership *ownership            // nil until the slots first change; written with the gate closed
}

// New returns the Peers of a server. WithGate borrows its workers from the given pool. The pool must not be shared
// with long-running queries, which could hold all workers.
func New(e *engine.Engine, workers chan *keyspace.Worker) *Peers {
	p := &Peers{Engine: e, workers: workers}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// Context returns a context that is canceled by Close.
func (p *Peers) Context() context.Context { return p.ctx }

// CloseIdle closes the connections that have been idle for too long.
func (p *Peers) CloseIdle(now time.Time) { p.idle.CloseUnused(now.Add(-listen.IdleLink)) }

// Node is another master of the cluster, or this one, as the others reach it.
type Node struct {
	ID, address  string // address has the port of the cluster bus
	HasSlots     bool
	tls          bool
	OwnsSlotZero bool // it serves slot 0, and therefore runs each change of definitions first
	IsSelf       bool
}

// Masters returns all masters. It is an error if one that has keys is down.
func (p *Peers) Masters() ([]Node, error) { return p.Nodes(false) }

// Nodes returns all masters, and, if they are wanted, the replicas that are there.
func (p *Peers) Nodes(withReplicas bool) (all []Node, err error) {
	p.Hooks.ReadCluster(func(c *cluster.State) {
		served := 0
		for _, n := range c.Nodes() {
			down := n.Is(cluster.Fail | cluster.NoAddr)
			switch {
			case n.Is(cluster.Handshake) || down && n.NumSlots == 0,
				!n.Is(cluster.Master) && (!withReplicas || n.Is(cluster.PFail)):
				continue
			case down:
				err = fmt.Errorf("CLUSTERDOWN The node %s, which has a part of the documents, is down", n.ID)
				return
			}
			served += n.NumSlots
			host := n.IP
			if host == "" { // nobody has told this node yet where it is
				host = "127.0.0.1"
			}
			all = append(all, Node{
				ID: n.ID, address: net.JoinHostPort(host, strconv.Itoa(n.BusPort)), tls: c.TLS,
				HasSlots: n.NumSlots != 0, OwnsSlotZero: c.Owner(0) == n, IsSelf: n == c.Self,
			})
		}
		if served < cluster.Slots || !slices.ContainsFunc(all, func(node Node) bool { return node.OwnsSlotZero }) {
			err = errors.New(engine.ErrSlotUnbound)
		}
	})
	return all, err
}

// isReachable says whether this node takes another one for alive.
func (p *Peers) isReachable(id string) (reachable bool) {
	p.Hooks.ReadCluster(func(c *cluster.State) {
		n := c.Node(id)
		reachable = n != nil && !n.Is(cluster.PFail|cluster.Fail)
	})
	return reachable
}

// Close closes the connections to other nodes, but for those that wait for an answer.
func (p *Peers) Close() {
	p.cancel()
	p.idle.CloseUnused(time.Now())
}

// dialTimeout is how long it may take until a node has accepted a connection and its secret.
const dialTimeout = 5 * time.Second

// Dial opens an internal connection to a master, which lasts until ctx ends. A wrong secret is tried again, because it
// takes a moment until nodes that have just met agree on one.
func (p *Peers) Dial(ctx context.Context, node *Node) (*listen.Link, error) {
	for began := time.Now(); ; time.Sleep(dialTimeout / 50) {
		l, err := p.Ports.Dial(ctx, "", node.address, node.tls, dialTimeout)
		if err != nil {
			return nil, err
		}
		id := node.ID
		l.There = func() bool { return p.isReachable(id) }
		var secret string
		p.Hooks.ReadCluster(func(c *cluster.State) { secret = c.Secret })
		reply, err := l.Ask([]byte(listen.InternalGreeting + secret))
		if err == nil && !reply.IsError() {
			return l, nil
		}
		l.Close()
		if err != nil {
			return nil, err
		}
		if !strings.HasPrefix(reply.Str, "WRONGPASS") || time.Since(began) > dialTimeout {
			return nil, errors.New(reply.Str)
		}
	}
}

// Send sends a command about definitions to a master, and returns the reply, which may be an error reply. A question
// may come twice if a connection ends, an order must not: it gets a new connection.
func (p *Peers) Send(node *Node, argv [][]byte, atMostOnce bool) (resp.Value, error) {
	release, err := p.acquire(p.ctx, limitKey{node: node.ID, limit: maxControlPerNode})
	if err != nil {
		return resp.Value{}, err
	}
	defer release()
	return p.roundTrip(node, argv, atMostOnce)
}

// sendQuery is ask for a command that reads the index which its first argument names. It stops waiting for a connection
// when ctx ends.
func (p *Peers) sendQuery(ctx context.Context, node *Node, argv [][]byte) (resp.Value, error) {
	for _, l := range [...]limitKey{
		{node: node.ID, group: string(argv[1]), limit: maxQueriesPerGroup},
		{node: node.ID, limit: maxQueriesPerNode},
	} {
		release, err := p.acquire(ctx, l)
		if err != nil {
			return resp.Value{}, err
		}
		defer release()
	}
	return p.roundTrip(node, argv, false)
}

// acquire waits until a connection may be used. If the node has failed meanwhile that is an error, so that those in
// the queue do not wait for it one after the other.
func (p *Peers) acquire(ctx context.Context, l limitKey) (release func(), err error) {
	release, waited, err := p.limiter.acquire(ctx, l)
	if err != nil {
		return nil, fmt.Errorf("CLUSTERDOWN The node %s can't be asked: %w", l.node, err)
	}
	if waited && !p.isReachable(l.node) {
		release()
		return nil, fmt.Errorf("CLUSTERDOWN The node %s does not answer", l.node)
	}
	return release, nil
}

// roundTrip sends a command and reads the reply. The caller has entered a lane. A connection is opened only when none
// is idle, or in place of an idle one, so the lanes bound their number.
func (p *Peers) roundTrip(node *Node, argv [][]byte, atMostOnce bool) (resp.Value, error) {
	for {
		l := p.idle.Take(node.address)
		if l != nil && atMostOnce {
			l.Close()
			l = nil
		}
		reused := l != nil
		if !reused {
			var err error
			if l, err = p.Dial(context.Background(), node); err != nil {
				return resp.Value{}, fmt.Errorf("CLUSTERDOWN The node %s can't be asked: %w", node.ID, err)
			}
		}
		reply, err := l.Ask(resp.AppendCommandArgs(nil, argv))
		if err == nil {
			p.idle.Put(l)
			return reply, nil
		}
		l.Close()
		if !reused || listen.IsTimeout(err) {
			return resp.Value{}, fmt.Errorf("CLUSTERDOWN The node %s does not answer: %w", node.ID, err)
		}
	}
}

// SendAll is ask for several masters at once. The error is that of any of them, if one can't be asked.
func (p *Peers) SendAll(nodes []Node, argv [][]byte, atMostOnce bool) ([]resp.Value, error) {
	replies, failures := make([]resp.Value, len(nodes)), make([]error, len(nodes))
	var wg sync.WaitGroup
	for i := range nodes {
		wg.Go(func() {
			defer crash.Guard()
			replies[i], failures[i] = p.Send(&nodes[i], argv, atMostOnce)
		})
	}
	wg.Wait()
	for _, err := range failures {
		if err != nil {
			return nil, err
		}
	}
	return replies, nil
}

// IsPeerCommand reports whether another node of the cluster has sent the command.
func (p *Peers) IsPeerCommand(c *command.Ctx) bool {
	l := p.LoopOf(c.W)
	return l != nil && l.Running != nil && l.Running.Auth.Peer
}

// MayWait says whether a client can wait for other nodes. If not, that is the reply.
func MayWait(c *command.Ctx) bool {
	if c.MayBlock() && !c.InScript {
		return true
	}
	c.Error("Cannot perform `" + string(c.Args[0]) + "`: Cannot block")
	return false
}

// WithGate calls a short function inside the gate, for goroutines that are no event loops. It has workers of its own,
// because long searches may hold all readers.
func (p *Peers) WithGate(f func()) {
	w := <-p.workers
	w.Enter()
	defer func() {
		w.Leave()
		p.workers <- w
	}()
	f()
}
