package raftnode

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/raftgroup"
)

// bus carries the messages between the nodes. Each node dials each other node, so every message arrives on a connection
// that its sender has opened.
type bus struct {
	group *Group
	// timeout is the time after which a silent connection counts as lost. It is long, because Raft has its own timers.
	timeout  time.Duration
	settings atomic.Pointer[busSettings]

	listeners []net.Listener
	strangers strangers

	credentials
	failedLogins failedLogins
	links        links
	resolver     resolver

	mu      sync.Mutex // leaf lock
	senders map[route]*sender
	notices map[route]raftgroup.Message // see sendEntries; nil unless flushNotices is due
}

// busSettings is a copy of the parameters for the bus, which must work while a command holds the gate.
type busSettings struct {
	user, password string
	encrypted      bool
}

// sender maintains the connection of one route.
type sender struct {
	route
	queue   chan raftgroup.Message
	problem atomic.Pointer[error] // why there is no connection; nil if there is one

	connected atomic.Bool
}

func newBus(g *Group) *bus {
	b := &bus{group: g, timeout: max(5*g.timeout, 5*time.Second), senders: map[route]*sender{}}
	b.resolver.ctx, b.resolver.lookup = g.ctx, net.DefaultResolver.LookupNetIP
	b.refresh = make(chan chan struct{})
	b.passwords.Store(new([]password))
	copySettings := func() error {
		cfg := g.cfg
		b.settings.Store(&busSettings{
			user: cfg.Masteruser, password: cmp.Or(cfg.Masterauth, cfg.Requirepass),
			encrypted: cfg.TlsReplication,
		})
		return nil
	}
	_ = copySettings() // cannot fail
	g.cfg.OnChange(copySettings, "masteruser", "masterauth", "requirepass", "tls-replication")
	return b
}

// enqueue queues a message. If the queue is full, the message is dropped, and Raft sends it again. The caller must hold
// mu.
func (b *bus) enqueue(r route, m raftgroup.Message) {
	s := b.senders[r]
	if s == nil {
		s = &sender{route: r, queue: make(chan raftgroup.Message, 1024)}
		b.senders[r] = s
		b.group.spawn(func() { b.runSender(s) })
	}
	select {
	case s.queue <- m:
	default:
	}
}

// runSender connects whenever there is a message and no connection. It ends when there has been no message for a while.
func (b *bus) runSender(s *sender) {
	g := b.group
	defer func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.senders, s.route)
	}()
	for {
		var first raftgroup.Message
		select {
		case <-g.ctx.Done():
			return
		case <-time.After(b.timeout):
			return
		case first = <-s.queue:
		}
		w, err := b.dial(g.ctx, s.address, handshake{})
		b.noteProblem(s, err)
		if err == nil {
			s.connected.Store(true)
			b.stream(s, w, first)
			s.connected.Store(false)
			continue
		}
		time.Sleep(g.timeout / raftgroup.TicksPerElection)
		for len(s.queue) != 0 { // they are obsolete by now
			<-s.queue
		}
	}
}

// noteProblem records the outcome of an attempt to connect, and logs it if it differs from the previous one.
func (b *bus) noteProblem(s *sender, err error) {
	log := b.group.log
	if err == nil {
		if s.problem.Swap(nil) != nil {
			log.Noticef("Connected to the Raft node %s", s.address)
		}
		return
	}
	if operation, ok := errors.AsType[*net.OpError](err); ok && operation.Source != nil {
		err = operation.Err // without the local port, which changes with each attempt
	}
	old := s.problem.Swap(&err)
	if b.group.ctx.Err() == nil && (old == nil || (*old).Error() != err.Error()) {
		log.Warningf("Can't connect to the Raft node %s: %v", s.address, err)
	}
}

// problemWith returns the reason why there is no connection to an address, or nil.
func (b *bus) problemWith(address string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return cmp.Or(b.problemOn(route{address: address}), b.problemOn(route{address: address, entries: true}))
}

// stream writes messages to a connection until it fails or falls idle, and then closes it.
func (b *bus) stream(s *sender, w *wire, m raftgroup.Message) {
	ctx, cancel := context.WithCancel(b.group.ctx)
	defer cancel()
	b.group.spawn(func() { b.followName(ctx, w.link) })
	lost := make(chan struct{})
	go func() {
		defer crash.Guard()
		defer close(lost)
		_, _ = io.Copy(io.Discard, w.in) // ends with the connection, or when the signs of life stop
	}()
	defer func() {
		_ = w.close() // closing a socket loses nothing
		<-lost
	}()
	const maxWrite = 256 << 10
	var out []byte
	for {
		var err error
		if out, err = appendMessage(out, m); err != nil {
			return
		}
		if len(s.queue) == 0 || len(out) > maxWrite {
			if _, err := w.Write(out); err != nil {
				return
			}
			out = out[:0]
		}
		select {
		case <-lost:
			return
		case m = <-s.queue:
		}
	}
}

// sendSnapshot sends a snapshot over a connection of its own, so that it does not delay the heartbeats.
func (m *member) sendSnapshot(address string, message raftgroup.Message, file raftgroup.SnapshotFile) error {
	g := m.group
	g.log.Noticef("Sending a Raft snapshot of %d bytes to %s", file.Size, address)
	err := m.transferSnapshot(address, message, file)
	if err != nil && m.ctx.Err() == nil {
		g.log.Warningf("Can't send the Raft snapshot to %s: %v", address, err)
		time.Sleep(g.timeout) // Raft would try again at the next heartbeat
	}
	return err
}

func (m *member) transferSnapshot(address string, message raftgroup.Message, file raftgroup.SnapshotFile) error {
	w, err := m.group.bus.dial(m.ctx, address, handshake{Snapshot: &file, node: message.Raft.GetTo()})
	if err != nil {
		return err
	}
	defer w.close() //nolint:errcheck // closing a socket loses nothing
	frame, err := appendMessage(nil, message)
	if err != nil {
		return err
	}
	if _, err := w.Write(frame); err != nil {
		return err
	}
	err = m.group.dir.readSnapshot(m.ctx, file, func(in io.Reader) error {
		_, err := io.CopyN(w, in, file.Size)
		return err
	})
	if err != nil {
		return err
	}
	return w.readVerdict()
}
