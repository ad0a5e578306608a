package search

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/cluster"
	"vermilion/internal/resp"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ports"
)

// In a cluster each master has indexes of its own keys. The node that a client asks asks all masters, itself included,
// over connections like those of clients. There it is no user, but shows the secret of the cluster: that makes it a
// colleague (engine.Session.Colleague), who gets what a node has itself, in a form that can be put together.
//
// No goroutine keeps a reader while it waits for another node: that one may be waiting for a reader of this one.

// master is another master of the cluster, or this one, as the others reach it.
type master struct {
	id, address string
	tls         bool
	leads       bool // it serves slot 0, and therefore what it says of definitions counts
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
				id: n.ID, address: net.JoinHostPort(host, strconv.Itoa(n.Port)), tls: c.TLS, leads: c.Owner(0) == n,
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

// dial connects to a master, until ctx ends.
func (s *Search) dial(ctx context.Context, m *master) (*ports.Link, error) {
	l, err := s.Ports.Dial(ctx, "", m.address, m.tls, dialing)
	if err != nil {
		return nil, err
	}
	l.There = func() bool { return s.isThere(m.id) }
	if err := s.logIn(l); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// logIn shows the cluster's secret. It takes a moment until nodes that have just met agree on one.
func (s *Search) logIn(l *ports.Link) error {
	for began := time.Now(); ; time.Sleep(dialing / 50) {
		var secret string
		s.Parts.Cluster(func(c *cluster.State) { secret = c.Secret })
		reply, err := l.Ask(resp.AppendCommand(nil, "AUTH", "internal connection", secret))
		switch {
		case err != nil:
			return err
		case !reply.IsError():
			return nil
		case time.Since(began) > dialing:
			return errors.New(reply.Str)
		}
	}
}

// ask returns a master's reply, which may be an error reply. A question may come twice if a connection ends, an order
// must not: it gets a connection of its own.
func (s *Search) ask(m *master, argv [][]byte, order bool) (resp.Value, error) {
	for {
		var l *ports.Link
		if !order {
			l = s.links.Take(m.address)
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
		if !kept || ports.IsTimeout(err) {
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
