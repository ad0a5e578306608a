package localgroup

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"vermilion/internal/tools/clustermanager"
	"vermilion/internal/tools/remote"
)

// runCluster is like runGroup for a durable cluster. Its clients follow the leaders by themselves, so it needs no
// relay.
func runCluster(ctx context.Context, port, shards int, dir string, out *log.Logger) error {
	groups := make([]*group, shards)
	for i := range groups {
		name := "s" + strconv.Itoa(i+1)
		g := &group{name: name, args: []string{"--raft-cluster", "local"}, out: out}
		g.out = log.New(out.Writer(), name+": ", out.Flags()|log.Lmsgprefix)
		for j := range groupSize {
			g.nodes = append(g.nodes, newNode(port+i*groupSize+j, filepath.Join(dir, name), j+1))
		}
		groups[i] = g
	}
	return superviseAll(ctx, groups, func(ctx context.Context) error {
		if err := assemble(ctx, groups); err != nil || ctx.Err() != nil {
			return err
		}
		out.Printf("The cluster is ready: redis-cli -c -p %d. Stop it with Ctrl-C.", port)
		var announcing sync.WaitGroup
		for _, g := range groups {
			announcing.Go(func() { g.announceLeaders(ctx, func() {}) })
		}
		announcing.Wait()
		return nil
	})
}

// assemble creates the cluster. If it exists, its shards are told each other's ports, which may have changed.
func assemble(ctx context.Context, groups []*group) error {
	var leaders []*node
	var addresses []string
	for _, g := range groups {
		leader := g.awaitLeader(ctx)
		if leader == nil {
			return nil
		}
		leaders, addresses = append(leaders, leader), append(addresses, address(leader.port))
	}
	if leaders[0].raftInfo()["raft_cluster_id"] == "" {
		return create(addresses)
	}
	for _, from := range addresses {
		for _, to := range leaders {
			if err := meet(from, to.port); err != nil {
				return fmt.Errorf("connecting the shard at %s to the others: %w", from, err)
			}
		}
	}
	return nil
}

func meet(from string, port int) error {
	conn, err := net.Dial("tcp", from)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = remote.NewConn(conn).Do("CLUSTER", "MEET", host, strconv.Itoa(port))
	return err
}

// create does what redis-cli --cluster create does.
func create(addresses []string) error {
	var output strings.Builder
	m := clustermanager.Manager{Options: clustermanager.Defaults, Out: bufio.NewWriter(&output), Err: &output}
	m.Command, m.Args = "create", addresses
	m.Yes = true
	m.Dial = func(_ string, port int) (clustermanager.Conn, error) {
		conn, err := net.Dial("tcp", address(port))
		if err != nil {
			return nil, err
		}
		return remote.NewConn(conn), nil
	}
	if !m.Run() {
		return fmt.Errorf("creating the cluster:\n%s", output.String())
	}
	return nil
}
