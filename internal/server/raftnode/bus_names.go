package raftnode

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"vermilion/internal/config"
)

// followName closes a link when the host name of its address no longer resolves to the link's IP address. A link that
// was dialed while DNS was out of date would otherwise lead to the wrong node for as long as it works. The caller must
// call stop when the link has ended.
func (b *bus) followName(address string, link *wire) (stop func()) {
	g := b.group
	ctx, stop := context.WithCancel(g.ctx)
	a, _ := config.ParseRaftAddress(address) // it has been dialed
	remote, err := netip.ParseAddrPort(link.RemoteAddr().String())
	if _, notIP := netip.ParseAddr(a.Host); err != nil || notIP == nil {
		return stop
	}
	lookUp := func() ([]netip.Addr, error) { return net.DefaultResolver.LookupNetIP(ctx, "ip", a.Host) }
	g.spawn(func() {
		if awaitOtherIP(ctx, 2*g.timeout, lookUp, remote.Addr()) {
			g.log.Noticef("%s no longer resolves to %s. Connecting to that Raft node again.", a.Host, remote.Addr())
			link.close()
		}
	})
	return stop
}

// awaitOtherIP repeats a lookup until its answer lacks an IP address, and reports whether that happened before ctx was
// canceled. It ignores failed lookups, so that an outage of DNS does not break working links.
func awaitOtherIP(ctx context.Context, pause time.Duration, lookUp func() ([]netip.Addr, error), ip netip.Addr) bool {
	isSame := func(other netip.Addr) bool { return other.Unmap().WithZone("") == ip.Unmap().WithZone("") }
	for {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(pause):
		}
		if answer, err := lookUp(); err == nil && !slices.ContainsFunc(answer, isSame) {
			return true
		}
	}
}
