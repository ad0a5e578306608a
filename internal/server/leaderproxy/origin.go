package leaderproxy

import (
	"errors"
	"net"
	"net/netip"
	"time"

	"vermilion/internal/net/netpoll"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
)

// Origin describes a relayed client in the handshake of the bus.
type Origin struct {
	Remote netip.AddrPort `json:"remote"` // the client's address
	Local  netip.AddrPort `json:"local"`  // the address to which it has connected
	TLS    bool           `json:"tls"`
	// Names are the user names in the client's certificate, which the relaying node has verified.
	Names listen.CertifiedNames `json:"names,omitempty"`
	// Probe is set if there is no client, and the node only wants to know whether it could relay one.
	Probe bool `json:"probe,omitempty"`
}

// info returns the description of the client for the leader. peer is the address of the relaying node.
func (o Origin) info(peer netip.Addr) netpoll.Info {
	// A zone means nothing on another host, and may be any text.
	normalize := func(a netip.AddrPort) netip.AddrPort {
		ip := a.Addr().WithZone("").Unmap()
		if ip.IsLoopback() && !peer.IsLoopback() { // the client is local to that node, but not to this one
			ip = peer
		}
		return netip.AddrPortFrom(ip, a.Port())
	}
	return netpoll.Info{Kind: netpoll.TCP, Remote: normalize(o.Remote), Local: normalize(o.Local), TLS: o.TLS}
}

// Check returns the reason to refuse a client that another node wants to relay, or nil. The other nodes learn of a new
// leader slightly before it serves, so Check may wait for an election timeout.
func (p *Proxy) Check(from Origin) error {
	if !from.Remote.IsValid() || !from.Local.IsValid() {
		return errors.New("the address of the client is missing")
	}
	if r := p.route.Load(); r.Leader == (Leader{}) {
		select {
		case <-r.ctx.Done():
		case <-time.After(p.timeout):
		}
	}
	if !p.route.Load().Local {
		return errors.New("it does not serve as the leader")
	}
	return nil
}

// Adopt becomes the owner of a bus connection that has passed Check, and serves it as a client. No input after the
// handshake may have been read.
func (p *Proxy) Adopt(conn net.Conn, from Origin) {
	if from.Probe {
		conn.Close()
		return
	}
	c := listen.Client{Conn: conn, Info: from.info(netpoll.InfoOf(conn).Remote.Addr()), Names: from.Names}
	if p.engine.Ports.AdmitRelayed(&c) {
		p.engine.AdoptClient(c, engine.ProxyPort)
	}
}
