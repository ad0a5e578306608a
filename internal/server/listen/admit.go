package listen

import (
	"crypto/tls"
	"net/netip"
	"slices"

	"vermilion/internal/config"
	"vermilion/internal/net/netpoll"
)

// acceptLimits is what the accepting goroutines need of the configuration.
type acceptLimits struct {
	maxclients int64
	others     int64          // how many of them may come from elsewhere than preferred; at least 1
	crowded    bool           // others would have been less
	preferred  []netip.Prefix // priority-subnets
	protected  bool           // protected mode is on and there is no password
	clientAuth tls.ClientAuthType
	userField  config.TLSClientUser
}

// ApplyLimits takes over the configuration; the gate must be closed. anybody says that the default user has no
// password.
func (p *Ports) ApplyLimits(anybody bool) {
	preferred, _ := config.ParseSubnets(p.Cfg.PrioritySubnets) // the configuration refuses wrong ones
	others := int64(p.Cfg.Maxclients)
	if len(preferred) != 0 {
		others -= int64(p.Cfg.MaxclientsReserved)
	}
	crowded := others < 1
	if before := p.limits.Load(); crowded && (before == nil || !before.crowded) {
		p.Log.Warningf("maxclients-reserved (%d) takes all places of maxclients (%d): only one client that does not "+
			"come from priority-subnets gets in. Reserve fewer.", p.Cfg.MaxclientsReserved, p.Cfg.Maxclients)
	}
	p.limits.Store(&acceptLimits{
		maxclients: int64(p.Cfg.Maxclients),
		others:     max(others, 1),
		crowded:    crowded,
		preferred:  preferred,
		protected:  p.Cfg.ProtectedMode && anybody,
		clientAuth: clientAuth(p.Cfg.TlsAuthClients),
		userField:  p.Cfg.TlsAuthClientsUser,
	})
}

// Admit decides on a new connection, on the accepting goroutine.
func (p *Ports) Admit(info *netpoll.Info) (ok bool, msg []byte) {
	lim := p.limits.Load()
	if !p.hasRoom(lim, info) {
		p.Left(info)
		p.Rejected.Add(1)
		if info.Preferred {
			p.RejectedPreferred.Add(1)
		}
		return false, []byte("-ERR max number of clients reached\r\n")
	}
	if !info.TLS && !p.welcome(lim, info) {
		return false, []byte(protectedModeReply)
	}
	p.Received.Add(1)
	return true, nil
}

// hasRoom counts a new client, and says whether it is one too many. Clients of priority-subnets find room until there
// are maxclients. The others leave them maxclients-reserved places, but one of them always finds room: a wrong number
// must not shut out the operator who could correct it.
func (p *Ports) hasRoom(lim *acceptLimits, info *netpoll.Info) bool {
	from := info.Remote.Addr().Unmap()
	info.Preferred = slices.ContainsFunc(lim.preferred, func(n netip.Prefix) bool { return n.Contains(from) })
	clients := p.Connected.Add(1)
	if info.Preferred {
		p.Preferred.Add(1)
		return clients <= lim.maxclients
	}
	return clients <= lim.maxclients && clients-p.Preferred.Load() <= lim.others
}

// Left counts a client no longer that Admit has let in.
func (p *Ports) Left(info *netpoll.Info) {
	p.Connected.Add(-1)
	if info.Preferred {
		p.Preferred.Add(-1)
	}
}

// Protects reports whether protected mode refuses connections from an address.
func (p *Ports) Protects(from netip.Addr) bool { return p.limits.Load().protects(from) }

func (lim *acceptLimits) protects(from netip.Addr) bool {
	return lim.protected && !from.Unmap().IsLoopback()
}

// welcome says whether protected mode lets a client in, and counts it if not.
func (p *Ports) welcome(lim *acceptLimits, info *netpoll.Info) bool {
	if info.Kind == netpoll.TCP && lim.protects(info.Remote.Addr()) {
		p.Left(info)
		p.Rejected.Add(1)
		return false
	}
	return true
}

const protectedModeReply = "-DENIED Redis is running in protected mode: no password is set for the default user, so only " +
	"connections from the loopback interface are accepted. To let other hosts in: set a password (requirepass, or an ACL " +
	"user), or run CONFIG SET protected-mode no from this host and make sure that no stranger can reach the port, or " +
	"set protected-mode no in the configuration file and restart.\r\n"
