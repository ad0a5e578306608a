package replica_test

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"vermilion/internal/base/network"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
)

// The old connection stays silent, as when TCP has backed off during a reboot of the master's machine.
func TestRestartedMasterIsNoticed(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		file := snapshotFile(t)
		m, c := newFakeMaster(t), servertest.Start(t, 1).Dial()
		c.Want("config set repl-ping-replica-period 1 repl-timeout 100000", "OK")
		c.Want(m.replicaofCommand(), "OK")
		m.accept().write("+FULLRESYNC " + testID + " 0\r\n$EOF:" + testMark + "\r\n" + file + testMark)
		c.AwaitField("master_link_status", "up")
		if l := m.accept(); !strings.HasPrefix(l.psync, testID) { // it answers the probe with no lineage
			t.Errorf("the replica asks for %s", l.psync)
		}
	})
}

// lossyNetwork never completes the first connection attempt.
type lossyNetwork struct {
	network.Network
	attempts atomic.Int32
}

func (n *lossyNetwork) Dial(ctx context.Context, options net.Dialer, address string) (net.Conn, error) {
	if n.attempts.Add(1) == 1 {
		<-ctx.Done()
	}
	return n.Network.Dial(ctx, options, address)
}

func TestHangingConnectionAttemptIsOvertaken(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1, func(s *server.Server) { s.Ports.Net = &lossyNetwork{Network: s.Ports.Net} })
		m, c := newFakeMaster(t), ts.Dial()
		c.Want("config set repl-timeout 100000", "OK")
		c.Want(m.replicaofCommand(), "OK")
		m.accept()
	})
}
