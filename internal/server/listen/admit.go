package listen

import (
	"crypto/tls"
	"net/netip"
	"slices"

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
	clientAuth      tls.ClientAuthType
	userField       config.TLSClientUser
}

// ApplyLimits publishes the current connection limits. noPassword is true if the default user has no password. The gate
// must be held exclusively.
func (p *Ports) ApplyLimits(noPassword bool) {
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
		clientAuth:      clientAuth(p.Cfg.TlsAuthClients),
		userField:       p.Cfg.TlsAuthClientsUser,
	})
}

// Admit decides whether to accept a new connection. If it is rejected, msg is the error reply. Admit runs on the
// accepting goroutine.
func (p *Ports) Admit(info *netpoll.Info) (ok bool, msg []byte) {
	if !p.reserve(info) {
		return false, []byte("-ERR max number of clients reached\r\n")
	}
	if !info.TLS && !p.checkProtectedMode(p.limits.Load(), info) {
		return false, []byte(protectedModeReply)
	}
	p.Received.Add(1)
	return true, nil
}

// reserve is the part of Admit that enforces maxclients. If it returns true, Release must be called later.
func (p *Ports) reserve(info *netpoll.Info) bool {
	if p.reserveSlot(p.limits.Load(), info) {
		return true
	}
	p.Release(info)
	p.Rejected.Add(1)
	if info.Preferred {
		p.RejectedPreferred.Add(1)
	}
	return false
}

// reserveSlot counts a new client and reports whether it is within the limits. Clients from priority-subnets are
// limited only by maxclients. Other clients must leave maxclients-reserved connections free, but one is always
// admitted, so that a wrong setting cannot lock out the operator.
func (p *Ports) reserveSlot(lim *acceptLimits, info *netpoll.Info) bool {
	addr := info.Remote.Addr().Unmap()
	info.Preferred = slices.ContainsFunc(lim.prioritySubnets, func(n netip.Prefix) bool { return n.Contains(addr) })
	clients := p.Connected.Add(1)
	if info.Preferred {
		p.Preferred.Add(1)
		return clients <= lim.maxclients
	}
	return clients <= lim.maxclients && clients-p.Preferred.Load() <= lim.maxOrdinary
}

// HasCapacity reports whether a client from outside priority-subnets would be accepted. Any goroutine may call it.
func (p *Ports) HasCapacity() bool {
	lim, clients := p.limits.Load(), p.Connected.Load()+1
	return lim == nil || (clients <= lim.maxclients && clients-p.Preferred.Load() <= lim.maxOrdinary)
}

// Release removes a client from the counters that Admit incremented.
func (p *Ports) Release(info *netpoll.Info) {
	p.Connected.Add(-1)
	if info.Preferred {
		p.Preferred.Add(-1)
	}
}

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
