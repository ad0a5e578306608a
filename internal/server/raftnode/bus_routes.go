package raftnode

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/raftgroup"
)

// route identifies one of the two connections on which a node sends messages to another. Entries have their own, so
// that heartbeats, votes and Hellos do not wait behind megabytes on a slow link. Raft tolerates the reordering, and the
// receiver treats both connections alike.
type route struct {
	address string
	entries bool
}

// send queues a message on its route.
func (b *bus) send(address string, m raftgroup.Message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	control, entries := route{address: address}, route{address: address, entries: true}
	// While a node is down, one sender is enough to try it. Raft sends entries again when a heartbeat is answered.
	isUp := b.isConnected(control) || b.isConnected(entries)
	if m.Raft.GetType() == pb.MsgApp {
		if isUp {
			b.enqueue(entries, m)
		}
		return
	}
	b.enqueue(control, m)
	if m.Hello != nil && isUp {
		b.enqueue(entries, keepAlive(m))
	}
}

// keepAlive returns a message that keeps the route for entries open, so that a new leader need not connect first. It is
// a Hello, because older builds answer only those with signs of life. It says nothing about its sender, because it may
// arrive after later ones.
func keepAlive(hello raftgroup.Message) raftgroup.Message {
	hello.Hello = &raftgroup.Hello{To: hello.Hello.To, Addresses: hello.Hello.Addresses}
	return hello
}

// isConnected reports whether a route has a connection. The caller must hold mu.
func (b *bus) isConnected(r route) bool {
	s := b.senders[r]
	return s != nil && s.connected.Load()
}

// problemOn returns the reason why a route has no connection, or nil. The caller must hold mu.
func (b *bus) problemOn(r route) error {
	if s := b.senders[r]; s != nil {
		if err := s.problem.Load(); err != nil {
			return *err
		}
	}
	return nil
}
