package ft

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

// master is another master of the cluster, or this one, as the others reach it.
type master struct {
	id, address string // address has the port of the cluster bus
	hasSlots    bool
	tls         bool
	leads       bool // it serves slot 0, and therefore runs each change of definitions first
	isSelf      bool
}

// masters returns all masters. It is an error if one that has keys is down.
func (s *Search) masters() ([]master, error) { return s.nodes(false) }

// nodes returns all masters, and, if they are wanted, the replicas that are there.
func (s *Search) nodes(replicas bool) (all []master, err error) {
	s.Parts.Cluster(func(c *cluster.State) {
		served := 0
		for _, n := range c.Nodes() {
			gone := n.Is(cluster.Fail | cluster.NoAddr)
			switch {
			case n.Is(cluster.Handshake) || gone && n.NumSlots == 0,
				!n.Is(cluster.Master) && (!replicas || n.Is(cluster.PFail)):
				continue
			case gone:
				err = fmt.Errorf("CLUSTERDOWN The node %s, which has a part of the documents, is down", n.ID)
				return
			}
			served += n.NumSlots
			host := n.IP
			if host == "" { // nobody has told this node yet where it is
				host = "127.0.0.1"
			}
			all = append(all, master{
				id: n.ID, address: net.JoinHostPort(host, strconv.Itoa(n.BusPort)), tls: c.TLS,
				hasSlots: n.NumSlots != 0, leads: c.Owner(0) == n, isSelf: n == c.Self,
			})
		}
		if served < cluster.Slots || !slices.ContainsFunc(all, func(m master) bool { return m.leads }) {
			err = errors.New(engine.ErrSlotUnbound)
		}
	})
	return all, err
}

// isThere says whether this node takes another one for alive.
func (s *Search) isThere(id string) (is bool) {
	s.Parts.Cluster(func(c *cluster.State) {
		n := c.Node(id)
		is = n != nil && !n.Is(cluster.PFail|cluster.Fail)
	})
	return is
}

// CloseLinks closes the connections to other nodes, but for those that wait for an answer.
func (s *Search) CloseLinks() {
	s.quit()
	s.links.CloseUnused(time.Now())
}

// dialing is how long it may take until a node has accepted a connection and its secret.
const dialing = 5 * time.Second

// dial opens an internal connection to a master, which lasts until ctx ends. A wrong secret is tried again, because it
// takes a moment until nodes that have just met agree on one.
func (s *Search) dial(ctx context.Context, m *master) (*listen.Link, error) {
	for began := time.Now(); ; time.Sleep(dialing / 50) {
		l, err := s.Ports.Dial(ctx, "", m.address, m.tls, dialing)
		if err != nil {
			return nil, err
		}
		id := m.id
		l.There = func() bool { return s.isThere(id) }
		var secret string
		s.Parts.Cluster(func(c *cluster.State) { secret = c.Secret })
		reply, err := l.Ask([]byte(listen.InternalGreeting + secret))
		if err == nil && !reply.IsError() {
			return l, nil
		}
		l.Close()
		if err != nil {
			return nil, err
		}
		if !strings.HasPrefix(reply.Str, "WRONGPASS") || time.Since(began) > dialing {
			return nil, errors.New(reply.Str)
		}
	}
}

// ask sends a command about definitions to a master, and returns the reply, which may be an error reply. A question may
// come twice if a connection ends, an order must not: it gets a new connection.
func (s *Search) ask(m *master, argv [][]byte, order bool) (resp.Value, error) {
	release, err := s.enterLane(s.ctx, lane{node: m.id, limit: maxDefinitionsPerNode})
	if err != nil {
		return resp.Value{}, err
	}
	defer release()
	return s.exchange(m, argv, order)
}

// query is ask for a command that reads the index which its first argument names. It stops waiting for a connection
// when ctx ends.
func (s *Search) query(ctx context.Context, m *master, argv [][]byte) (resp.Value, error) {
	for _, l := range [...]lane{
		{node: m.id, index: string(argv[1]), limit: maxQueriesPerIndex},
		{node: m.id, limit: maxQueriesPerNode},
	} {
		release, err := s.enterLane(ctx, l)
		if err != nil {
			return resp.Value{}, err
		}
		defer release()
	}
	return s.exchange(m, argv, false)
}

// enterLane waits until a connection may be used. If the node has failed meanwhile that is an error, so that those in
// the queue do not wait for it one after the other.
func (s *Search) enterLane(ctx context.Context, l lane) (release func(), err error) {
	release, waited, err := s.lanes.acquire(ctx, l)
	if err != nil {
		return nil, fmt.Errorf("CLUSTERDOWN The node %s can't be asked: %w", l.node, err)
	}
	if waited && !s.isThere(l.node) {
		release()
		return nil, fmt.Errorf("CLUSTERDOWN The node %s does not answer", l.node)
	}
	return release, nil
}

// exchange sends a command and reads the reply. The caller has entered a lane. A connection is opened only when none is
// idle, or in place of an idle one, so the lanes bound their number.
func (s *Search) exchange(m *master, argv [][]byte, order bool) (resp.Value, error) {
	for {
		l := s.links.Take(m.address)
		if l != nil && order {
			l.Close()
			l = nil
		}
		kept := l != nil
		if !kept {
			var err error
			if l, err = s.dial(context.Background(), m); err != nil {
				return resp.Value{}, fmt.Errorf("CLUSTERDOWN The node %s can't be asked: %w", m.id, err)
			}
		}
		reply, err := l.Ask(resp.AppendCommandArgs(nil, argv))
		if err == nil {
			s.links.Put(l)
			return reply, nil
		}
		l.Close()
		if !kept || listen.IsTimeout(err) {
			return resp.Value{}, fmt.Errorf("CLUSTERDOWN The node %s does not answer: %w", m.id, err)
		}
	}
}

// askAll is ask for several masters at once. The error is that of any of them, if one can't be asked.
func (s *Search) askAll(of []master, argv [][]byte, order bool) ([]resp.Value, error) {
	replies, failures := make([]resp.Value, len(of)), make([]error, len(of))
	var all sync.WaitGroup
	for i := range of {
		all.Go(func() {
			defer crash.Guard()
			replies[i], failures[i] = s.ask(&of[i], argv, order)
		})
	}
	all.Wait()
	for _, err := range failures {
		if err != nil {
			return nil, err
		}
	}
	return replies, nil
}
