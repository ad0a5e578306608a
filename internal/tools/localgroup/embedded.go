package localgroup

import (
	"context"
	"io"
	"net"
	"os"
	"strings"

	"vermilion/internal/base/network"
	"vermilion/internal/tools/cmdline"
	redisrelay "vermilion/internal/tools/relay"
)

// startRelay runs redis-relay in this process until ctx is canceled, and sets g.relayAddress.
func (g *group) startRelay(ctx context.Context) error {
	listener, err := net.Listen("tcp", address(loopback, 0))
	if err != nil {
		return err
	}
	g.relayAddress = listener.Addr().String()
	machine := cmdline.OS(io.Discard, io.Discard) // announceLeaders tells the user what happens
	machine.Network = withListener{network.OS, listener}
	machine.Notify = func(stop chan<- os.Signal, _ ...os.Signal) {
		context.AfterFunc(ctx, func() { stop <- os.Interrupt })
	}
	var nodes []string
	for _, n := range g.nodes {
		nodes = append(nodes, address(loopback, n.port))
	}
	user, password := g.credentials()
	go redisrelay.Execute([]string{"--user=" + user, "--password=" + password, strings.Join(nodes, ",")}, machine)
	return nil
}

// withListener is a network on which any address leads to a listener that is already open.
type withListener struct {
	network.Network
	listener net.Listener
}

// Listen implements network.Network.
func (w withListener) Listen(net.ListenConfig, string, string) (net.Listener, error) {
	return w.listener, nil
}
