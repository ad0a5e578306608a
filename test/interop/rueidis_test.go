//go:build unix

package interop

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// connectRueidis connects to the Sentinel ports of a group.
func connectRueidis(t *testing.T, g *grouptest.Group, option rueidis.ClientOption) (client rueidis.Client) {
	option.InitAddress = leaderFirst(t, g, func(n *grouptest.Node) string { return n.SentinelAddr })
	option.Sentinel.MasterSet = grouptest.Name
	option.Password, option.Sentinel.Password = groupPassword, groupPassword
	oracle.Eventually(t, "a connection of rueidis", func() bool { // it fails during an election
		var err error
		client, err = rueidis.NewClient(option)
		return err == nil
	})
	return client
}

func testRueidisFailovers(t *testing.T, option rueidis.ClientOption, freeze bool) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{Password: groupPassword, ClientPorts: true})
	client := connectRueidis(t, g, option)
	writer := startWriter(t, "rueidis", client.Close, func(n int) error {
		push := client.B().Rpush().Key("rueidis").Element(strconv.Itoa(n)).Build()
		return client.Do(context.Background(), push).Error()
	})
	rideThroughFailovers(t, g, []*report{writer}, freeze)
}

func TestRueidisWithDefaultOptions(t *testing.T) {
	testRueidisFailovers(t, rueidis.ClientOption{}, false)
}

// By default, rueidis does not ping its Sentinel, and so never notices that it has frozen.
func TestRueidisLeavesFrozenNode(t *testing.T) {
	if !isFullRun(t) {
		t.Skip("rueidis takes many seconds to give up on a node")
	}
	sentinel := rueidis.SentinelOption{Dialer: net.Dialer{Timeout: time.Second, KeepAlive: time.Second}}
	testRueidisFailovers(t, rueidis.ClientOption{Sentinel: sentinel}, true)
}

// TestRueidisReadsFromFollowers also kills the follower that the client has chosen.
func TestRueidisReadsFromFollowers(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{
		Password: groupPassword, ClientPorts: true, ElectionTimeout: time.Second,
		Args: []string{"--raft-stale-reads", "yes"},
	})
	g.Must(t, "SET", "k", "v")
	client := connectRueidis(t, g, rueidis.ClientOption{ReplicaOnly: true})
	defer client.Close()
	readFromFollower := func() (port string) {
		oracle.Eventually(t, "a read from a follower", func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			replies := client.DoMulti(ctx, client.B().Get().Key("k").Build(), client.B().Info().Build())
			value, _ := replies[0].ToString()
			info, _ := replies[1].ToString()
			_, rest, _ := strings.Cut(info, "tcp_port:")
			port, _, _ = strings.Cut(rest, "\r")
			return value == "v" && strings.Contains(info, "role:slave")
		})
		return port
	}
	port := readFromFollower()
	g.Nodes[slices.IndexFunc(g.Nodes, func(n *grouptest.Node) bool { return n.Port == port })].Kill(t)
	readFromFollower()
}
