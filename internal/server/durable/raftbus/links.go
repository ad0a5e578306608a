package raftbus

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/preauth"
	"vermilion/internal/server/durable/nodeauth"
)

// link describes a bus connection. It does not change after the handshake.
type link struct {
	tcp    net.Conn
	ip     netip.Addr      // of the other end
	ticket *preauth.Ticket // nil if this node has dialed

	address, host string // what this node has dialed; "" if it has accepted the connection
	dialedAt      time.Time
	shard         *Shard // of the Target that this node has dialed

	wantsCertificates bool // this node had tls-replication
	certified         bool // both ends have shown a certificate

	selfID       uint64 // the ID by which the peer knows this node
	peer         nodeauth.Peer
	ignoreCancel func() bool                        // keeps the connection open beyond the context of newLink
	onClose      atomic.Pointer[context.CancelFunc] // see Conn.PassToLoop
}

// newLink returns the link for a new connection, and sets the deadline for its login. The connection is closed when
// ctx is canceled.
func (b *Bus) newLink(ctx context.Context, tcp net.Conn, ip netip.Addr) *link {
	l := &link{tcp: tcp, ip: ip, selfID: b.host.ID(), dialedAt: time.Now(), wantsCertificates: b.Encrypted()}
	l.ignoreCancel = context.AfterFunc(ctx, crash.Guarded(func() { tcp.Close() }))
	_ = tcp.SetDeadline(l.dialedAt.Add(b.timeout)) // the next read reports a closed connection
	return l
}

func (l *link) close() {
	l.ignoreCancel()
	l.tcp.Close()
	if onClose := l.onClose.Load(); onClose != nil {
		(*onClose)()
	}
}

// reaches reports whether the link may carry what is meant for the node with an ID, or for any node if that is 0.
func (l *link) reaches(id uint64) bool { return id == 0 || l.peer.ID == id }

// links holds the open links.
type links struct {
	mu   sync.Mutex // leaf lock
	list []*link    // never modified in place
}

func (ls *links) add(l *link) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.list = append(slices.Clip(ls.list), l)
}

func (ls *links) remove(l *link) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.list = slices.DeleteFunc(slices.Clone(ls.list), func(other *link) bool { return other == l })
}

func (ls *links) all() []*link {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.list
}

// find returns a link that meets a condition, or nil.
func (ls *links) find(condition func(*link) bool) *link {
	for _, l := range ls.all() {
		if condition(l) {
			return l
		}
	}
	return nil
}

// isMisdirected reports whether an address currently leads to another node than the one with an ID, and then has its
// name resolved again. The link stays open for now, because a node that has replaced the addressee needs the Hellos.
func (b *Bus) isMisdirected(address string, id uint64) bool {
	l := b.links.find(func(l *link) bool { return l.address == address && !l.reaches(id) })
	if l != nil {
		b.resolver.demote(l.host, l.ip)
	}
	return l != nil
}

// checkInterval returns the time within which a change of the members or the passwords closes a link.
func (b *Bus) checkInterval() time.Duration { return min(b.cfg.ElectionTimeout, time.Second) }

// awaitCheck waits until the periodic checks are due, and reports whether that was before ctx was canceled.
func (b *Bus) awaitCheck(ctx context.Context) bool { return b.beat.Wait(ctx, b.checkInterval()) }

// watchLinks keeps the stored keys up to date, and closes the links that a new handshake would not bring about.
func (b *Bus) watchLinks() {
	for b.awaitCheck(b.ctx) {
		for _, l := range b.links.all() {
			if reason := b.whyObsolete(l); reason != "" {
				b.log.Verbosef("Closing a Raft connection with %s: %s", l.ip, reason)
				b.links.remove(l)
				l.close()
			}
		}
		b.saveKeys()
	}
}

// whyObsolete returns the reason to close a link, or "".
func (b *Bus) whyObsolete(l *link) string {
	switch {
	case !b.accepts(l.peer.Password) && !b.trusts(l.peer):
		return "that node is not a member, and has not proved the current password or token"
	case l.selfID != b.host.ID(): // the peer would take all messages for the new ID to be misdirected
		return "this node has a new ID"
	case l.wantsCertificates != b.Encrypted():
		return "tls-replication has changed"
	// A proxy or a virtual IP address may lead elsewhere by now, without any change of a name.
	case l.address != "" && time.Since(l.dialedAt) > b.timeout && b.missesMember(l):
		return "the node there is not the member at " + l.address
	}
	return ""
}

// trusts reports whether the key of a peer suffices for the kind of login that it has made.
func (b *Bus) trusts(p nodeauth.Peer) bool {
	if p.ViaCluster {
		return b.cluster != nil && b.cluster.Knows(p.Key)
	}
	return b.currentKeys().Trusts(p)
}

// followName closes a link once its host name leads to another IP address, and a node logs in there. A wrong answer
// from DNS thus cannot end a link that works. followName returns when ctx is canceled.
func (b *Bus) followName(ctx context.Context, l *link) {
	for b.awaitCheck(ctx) {
		if !b.resolver.hasMoved(l.host, l.ip) {
			continue
		}
		if probe, err := b.Dial(ctx, Target{Address: l.address}, Messages, nil); err == nil {
			probe.Close()
			b.log.Verbosef("Closing a Raft connection with %s: %s has another address now", l.ip, l.host)
			l.close()
			return
		}
	}
}

// missesMember reports whether the group has members at the address of a link, and the link leads to none of them.
func (b *Bus) missesMember(l *link) (misses bool) {
	for _, m := range b.host.Status().Members {
		if m.RecordedAddress == l.address {
			if l.reaches(m.ID) {
				return false
			}
			misses = true
		}
	}
	return misses
}
