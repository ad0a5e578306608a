package localgroup

import (
	"log/slog"
	"time"

	"vermilion/internal/base/network"
	"vermilion/internal/base/preauth"
	"vermilion/internal/base/process"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/proxy"
	"vermilion/internal/tools/leaderfinder"
	"vermilion/internal/tools/remote"
)

// startRelay runs the relay of redis-relay in this process, and sets g.relayAddress.
func (g *group) startRelay() (stop func(), err error) {
	nodes := new(remote.Server)
	nodes.User, nodes.Password = g.credentials()
	for _, n := range g.nodes {
		nodes.Hosts = append(nodes.Hosts, address(loopback, n.port))
	}
	finder := leaderfinder.New(nodes, network.OS, slog.New(slog.DiscardHandler)) // see announceLeaders
	var newcomers preauth.Budget
	admit := func(info *netpoll.Info) (ok bool, reply []byte) {
		info.Ticket = newcomers.Add(preauth.Conn{Addr: info.Remote.Addr(), Class: preauth.Client})
		return info.Ticket != nil, nil
	}
	relay, err := proxy.New(proxy.Config{
		Loops: 1, Options: netpoll.Options{Net: network.OS, Accept: admit},
		ElectionTimeout: time.Second, MaxMemory: process.MemoryLimit() / 4,
		Dial: finder.DialLink, Search: finder.Search, Logf: g.out.Printf,
	})
	if err != nil {
		return nil, err
	}
	listener, err := relay.Poll.Listen("tcp", address(loopback, 0))
	if err != nil {
		relay.Close()
		return nil, err
	}
	g.relayAddress = listener.Addr()
	stopFinder := finder.Start(relay.SetLeader)
	return func() {
		stopFinder()
		relay.Close()
	}, nil
}
