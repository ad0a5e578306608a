package listen

import (
	"crypto/tls"
	"net/netip"
	"slices"
	"time"

	"vermilion/internal/base/preauth"
	"vermilion/internal/config"
	"vermilion/internal/net/netpoll"
)

// acceptLimits is an immutable copy of the configuration parameters that are needed to admit or reject a new
// connection.
type acceptLimits struct {
	maxclients      int64
	maxOrdinary     int64          // limit on clients outside priority-subnets; at least 1
	overReserved    bool           // maxclients-reserved left no room for other clients, so maxOrdinary was raised to 1
	prioritySubnets []netip.Prefix // parsed value of priority-subnets
	protected       bool           // protected mode is on and there is no password
	anonymous       bool           // clients need not authenticate
	authTimeout     time.Duration  // auth-timeout
	clientAuth      tls.ClientAuthType
	userField       config.TLSClientUser
}

// ApplyLimits publishes the current connection limits. noPassword is true if the default user has no password, and
// anonymous if it is also enabled. The gate must be held exclusively.
func (p *Ports) ApplyLimits(noPassword, anonymous bool) {
	preferred, _ := config.ParseSubnets(p.Cfg.PrioritySubnets) // validated when the parameter was set
	others := int64(p.Cfg.Maxclients)
	if len(preferred) != 0 {
		others -= int64(p.Cfg.MaxclientsReserved)
	}
	overReserved := others < 1
	if old := p.limits.Load(); overReserved && (old == nil || !old.overReserved) {
		p.Log.Warningf("maxclients-reserved (%d) reserves all of maxclients (%d), so only one client from "+
			"outside priority-subnets can connect. Reserve fewer connections.", p.Cfg.MaxclientsReserved,
			p.Cfg.Maxclients)
	}
	p.limits.Store(&acceptLimits{
		maxclients:      int64(p.Cfg.Maxclients),
		maxOrdinary:     max(others, 1),
		overReserved:    overReserved,
		prioritySubnets: preferred,
		protected:       p.Cfg.ProtectedMode && noPassword,
		anonymous:       anonymous,
		authTimeout:     time.Duration(p.Cfg.AuthTimeout) * time.Second,
		clientAuth:      clientAuth(p.Cfg.TlsAuthClients),
		userField:       p.Cfg.TlsAuthClientsUser,
	})
}

// Admit decides whether to accept a new connection. If it is rejected, msg is the error reply. Otherwise Admit sets
// info.Ticket, and Release must be called later. Admit runs on the accepting goroutine.
func (p *Ports) Admit(info *netpoll.Info) (ok bool, msg []byte) {
	conn := preauth.Conn{Bytes: sessionBytes, Authenticated: p.limits.Load().anonymous}
	if info.TLS { // the handshake comes first, even without a password
		conn = preauth.Conn{Bytes: preauth.HandshakeBytes, MayWait: true}
	}
	return p.admit(info, conn, false)
}

// sessionBytes is the fixed charge for an unauthenticated client that has no goroutine.
const sessionBytes = 2 << 10

// admit is like Admit, for a connection whose needs are described by conn.
func (p *Ports) admit(info *netpoll.Info, conn preauth.Conn, isResumed bool) (ok bool, msg []byte) {
	if !p.reserve(info, conn, isResumed) {
		p.Rejected.Add(1)
		if info.Preferred {
			p.RejectedPreferred.Add(1)
		}
		return false, []byte("-ERR max number of clients reached\r\n")
	}
	if !info.TLS && !p.checkProtectedMode(p.limits.Load(), info) {
		return false, []byte(protectedModeReply)
	}
	p.Received.Add(1)
	return true, nil
}

// reserve is the part of Admit that enforces maxclients. If that is reached, the new client takes the place of one that
// has not authenticated, but never that of one with a higher priority.
func (p *Ports) reserve(info *netpoll.Info, conn preauth.Conn, isResumed bool) bool {
	lim, addr := p.limits.Load(), info.Remote.Addr().Unmap()
	info.Preferred = slices.ContainsFunc(lim.prioritySubnets, func(n netip.Prefix) bool { return n.Contains(addr) })
	conn.Addr, conn.Class = addr, preauth.Client
	conn.Release = func() { p.Connected.Add(-1) }
	if info.Preferred {
		conn.Class = preauth.PriorityClient
		conn.Release = func() {
			p.Connected.Add(-1)
			p.Preferred.Add(-1)
		}
	}
	clients := p.Connected.Add(1)
	if info.Preferred {
		p.Preferred.Add(1)
	}
	if isResumed {
		clients -= lim.maxclients
	}
	if p.fits(clients, info.Preferred) || p.Preauth.Evict(preauth.Client) ||
		(info.Preferred && p.Preauth.Evict(preauth.PriorityClient)) {
		info.Ticket = p.Preauth.Add(conn)
	}
	if info.Ticket == nil {
		conn.Release()
	}
	return info.Ticket != nil
}

// fits reports whether a number of clients, which includes a new one, is within the limits. Clients from
// priority-subnets are limited only by maxclients. Other clients must leave maxclients-reserved connections free, but
// one is always admitted, so that a wrong setting cannot lock out the operator.
func (p *Ports) fits(clients int64, preferred bool) bool {
	lim := p.limits.Load()
	return clients <= lim.maxclients && (preferred || clients-p.Preferred.Load() <= lim.maxOrdinary)
}

// HasCapacity reports whether a client from outside priority-subnets would be accepted. Any goroutine may call it.
func (p *Ports) HasCapacity() bool {
	return p.limits.Load() == nil || p.fits(p.Connected.Load()+1-p.Preauth.Pending(preauth.Client), false)
}

// Release removes a client from the counters that Admit incremented.
func (p *Ports) Release(info *netpoll.Info) {
	if info.Ticket == nil { // the link to a master, which counts as a client without having been admitted
		p.Connected.Add(-1)
	}
	info.Ticket.Close()
}

// ExpireUnauthenticated enforces auth-timeout. It should be called periodically, on any goroutine.
func (p *Ports) ExpireUnauthenticated() { p.Preauth.Expire(p.limits.Load().authTimeout) }

// Protects reports whether protected mode refuses connections from an address.
func (p *Ports) Protects(addr netip.Addr) bool { return p.limits.Load().protects(addr) }

func (lim *acceptLimits) protects(addr netip.Addr) bool {
	return lim.protected && !addr.Unmap().IsLoopback()
}

// checkProtectedMode reports whether protected mode admits a client. If not, it removes the client from the connection
// counters and counts the rejection.
func (p *Ports) checkProtectedMode(lim *acceptLimits, info *netpoll.Info) bool {
	if info.Kind == netpoll.TCP && lim.protects(info.Remote.Addr()) {
		p.Release(info)
		p.Rejected.Add(1)
		return false
	}
	return true
}

const protectedModeReply = "-DENIED Redis is running in protected mode: no password is set for the default user, " +
	"so only connections from the loopback interface are accepted. To accept other hosts, either set a password " +
	"(requirepass or an ACL user), or disable protected mode after making sure that untrusted clients cannot reach " +
	"the port. To disable it, run CONFIG SET protected-mode no from this host, or set protected-mode no in the " +
	"configuration file and restart.\r\n"
