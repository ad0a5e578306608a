// Package leaderfinder finds the leader of a Raft group, and opens links to it, for a relay outside the group.
package leaderfinder

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"vermilion/internal/base/network"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
)

const (
	// Each node is asked every idleInterval, and every searchInterval for searchPeriod after a call of Finder.Search.
	idleInterval   = time.Second
	searchInterval = 10 * time.Millisecond
	searchPeriod   = 100 * time.Millisecond
	// retryInterval is the least time between two connections to a node.
	retryInterval = 100 * time.Millisecond
	// answerTimeout applies to connecting, to logging in and to each question.
	answerTimeout = 3 * time.Second
	// maxNodes limits the number of addresses that the relay learns.
	maxNodes = 64
)

// A Finder knows the nodes of the group, and which of them leads. It has a connection to each, so that a silent one
// delays nothing.
type Finder struct {
	server  *remote.Server // its Hosts are never forgotten, because they may be the only names that work from here
	network network.Network
	log     *slog.Logger

	ctx       context.Context
	watchers  sync.WaitGroup
	setLeader func(address string)

	mu     sync.Mutex
	group  string // the first raft-group that a node has told
	nodes  map[string]*node
	leader string
}

// node is what the Finder knows of an address.
type node struct {
	term    int64  // in which it leads, or 0
	problem string // the last one that has been logged
	stop    context.CancelFunc
	wake    chan struct{}
}

// answer is the reply to RAFT RELAY NODES.
type answer struct {
	group string
	term  int64
	nodes []string
}

// New returns a Finder that begins with the hosts of server, and logs in as its user.
func New(server *remote.Server, network network.Network, log *slog.Logger) *Finder {
	return &Finder{server: server, network: network, log: log, nodes: map[string]*node{}}
}

// Start begins to ask the nodes, and calls setLeader for each change.
func (f *Finder) Start(setLeader func(address string)) (stop func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	f.ctx, f.setLeader = ctx, setLeader
	f.add(f.server.Hosts)
	return func() {
		cancel()
		f.watchers.Wait()
	}
}

// add starts to watch addresses. The caller must hold mu.
func (f *Finder) add(addresses []string) {
	for _, address := range addresses {
		if f.nodes[address] == nil && len(f.nodes) < maxNodes {
			ctx, cancel := context.WithCancel(f.ctx)
			n := &node{stop: cancel, wake: make(chan struct{}, 1)}
			f.nodes[address] = n
			f.watchers.Go(func() { f.watch(ctx, address, n) })
		}
	}
}

// Search implements proxy.Config.Search.
func (f *Finder) Search() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range f.nodes {
		select {
		case n.wake <- struct{}{}:
		default:
		}
	}
}

// Leader returns the address of the leader, or "".
func (f *Finder) Leader() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.leader
}

// watch asks a node again and again, until ctx is canceled.
func (f *Finder) watch(ctx context.Context, address string, n *node) {
	for {
		err := f.poll(ctx, address, n)
		if ctx.Err() != nil {
			return
		}
		f.mu.Lock()
		n.term = 0
		f.chooseLeader()
		// A node that stays down would otherwise fill the log, with another local port each time.
		if operation, ok := errors.AsType[*net.OpError](err); ok {
			err = operation.Err
		}
		if n.problem != err.Error() {
			n.problem = err.Error()
			f.log.Warn("Can't use a node", "node", address, "error", err)
		}
		f.mu.Unlock()
		if !n.pause(ctx, retryInterval, idleInterval, new(time.Time)) {
			return
		}
	}
}

// pause waits for short and, unless a search is on until searchEnd or begins, for the rest of long. It returns false if
// ctx has been canceled.
func (n *node) pause(ctx context.Context, short, long time.Duration, searchEnd *time.Time) bool {
	time.Sleep(short)
	if time.Now().Before(*searchEnd) {
		return ctx.Err() == nil
	}
	select {
	case <-ctx.Done():
	case <-n.wake:
		*searchEnd = time.Now().Add(searchPeriod)
	case <-time.After(long - short):
	}
	return ctx.Err() == nil
}

// poll asks a node on one connection, until that fails.
func (f *Finder) poll(ctx context.Context, address string, n *node) error {
	conn, keep, err := f.dial(ctx, address)
	if err != nil {
		return err
	}
	defer keep()
	defer conn.Close()
	for searchEnd := time.Now().Add(searchPeriod); ; {
		a, err := ask(conn)
		if err == nil {
			err = f.learn(n, a)
		}
		if err != nil || !n.pause(ctx, searchInterval, idleInterval, &searchEnd) {
			return err
		}
	}
}

func ask(conn *remote.Conn) (a answer, err error) {
	reply, err := conn.Do("RAFT", "RELAY", "NODES")
	if refusal, _ := errors.AsType[remote.ReplyError](err); refusal.HasCode("ERR") {
		return a, fmt.Errorf("it is not the data port of a Raft group of this release: %w", err)
	}
	for pair := range slices.Chunk(reply.Elems, 2) {
		switch value := pair[len(pair)-1]; pair[0].Str {
		case "group":
			a.group = value.Str
		case "leads-in-term":
			a.term = value.Int
		case "nodes":
			a.nodes = textsOf(value)
		}
	}
	return a, err
}

func textsOf(array resp.Value) (texts []string) {
	for _, element := range array.Elems {
		texts = append(texts, element.Str)
	}
	return texts
}

// learn takes in the answer of a node. Only the leader's list of nodes is complete enough to forget others.
func (f *Finder) learn(n *node, a answer) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.group == "" {
		f.group = a.group
	}
	if a.group != f.group {
		return fmt.Errorf("it belongs to the group %q, not to %q", a.group, f.group)
	}
	n.term, n.problem = a.term, ""
	f.chooseLeader()
	isLeader := f.nodes[f.leader] == n
	for address, other := range f.nodes {
		if isLeader && other != n && !slices.Contains(a.nodes, address) && !slices.Contains(f.server.Hosts, address) {
			other.stop()
			delete(f.nodes, address)
		}
	}
	if isLeader || f.leader == "" {
		f.add(a.nodes)
	}
	return nil
}

// chooseLeader chooses the node that leads in the highest term. It may have several addresses. The caller must hold mu.
func (f *Finder) chooseLeader() {
	leader, term := "", int64(0)
	for address, n := range f.nodes {
		if n.term > term || (n.term == term && term != 0 && address == f.leader) {
			leader, term = address, n.term
		}
	}
	if leader == f.leader {
		return
	}
	f.leader = leader
	f.setLeader(leader)
	if leader != "" {
		f.log.Info("Found the leader", "node", leader, "term", term)
	}
}

// dial connects to a node and logs in. The connection is closed when ctx is canceled, unless keep has returned true.
func (f *Finder) dial(ctx context.Context, address string) (conn *remote.Conn, keep func() bool, err error) {
	server := *f.server
	server.DialTCP = func(host string) (net.Conn, error) {
		socket, err := f.network.Dial(ctx, net.Dialer{Timeout: answerTimeout}, host)
		if err == nil && server.TLS {
			socket = netpoll.TLSTransport(socket, nil)
		}
		return socket, err
	}
	socket, err := server.Connect(address)
	if err != nil {
		return nil, nil, err
	}
	keep = context.AfterFunc(ctx, func() { socket.Close() })
	conn = remote.NewConn(socket)
	conn.Timeout = answerTimeout
	socket.SetDeadline(time.Now().Add(answerTimeout)) // for the TLS handshake
	if err := server.Login(conn); err != nil {
		keep()
		conn.Close()
		return nil, nil, err
	}
	return conn, keep, nil
}

// DialLink implements proxy.Config.Dial.
func (f *Finder) DialLink(ctx context.Context, leader string) (net.Conn, error) {
	conn, keep, err := f.dial(ctx, leader)
	if err != nil {
		return nil, err
	}
	_, err = conn.Do("RAFT", "RELAY", "LINK")
	if !keep() {
		err = ctx.Err()
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	conn.SetDeadline(time.Time{})
	return conn.Conn, nil
}
