package localgroup

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"vermilion/internal/tools/clustermanager"
)

// runCluster is like runGroup for a durable cluster. Its clients follow the leaders by themselves, so it needs no
// relay.
func runCluster(ctx context.Context, o *options, dir string, out *log.Logger) error {
	port := o.cfg.Port
	groups := make([]*group, o.shards)
	for i := range groups {
		name := "s" + strconv.Itoa(i+1)
		g := &group{options: o, name: name}
		g.out = log.New(out.Writer(), name+": ", out.Flags()|log.Lmsgprefix)
		for j := range groupSize {
			g.nodes = append(g.nodes, newNode(port+i*groupSize+j, filepath.Join(dir, name), j+1))
		}
		groups[i] = g
	}
	return superviseAll(ctx, groups, func(ctx context.Context) error {
		if err := o.assemble(ctx, groups); err != nil || ctx.Err() != nil {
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
func (o *options) assemble(ctx context.Context, groups []*group) error {
	var leaders []*node
	var addresses []string
	for _, g := range groups {
		leader := g.awaitLeader(ctx)
		if leader == nil {
			return nil
		}
		leaders, addresses = append(leaders, leader), append(addresses, address(o.host(), leader.port))
	}
	info, err := o.raftInfo(leaders[0])
	if err != nil {
		return fmt.Errorf("asking the shard at %s for its cluster: %w", addresses[0], err)
	}
	if info["raft_cluster_id"] == "" {
		return o.create(addresses)
	}
	for i, from := range leaders {
		for _, to := range leaders {
			if err := o.meet(from, to); err != nil {
				return fmt.Errorf("connecting the shard at %s to the others: %w", addresses[i], err)
			}
		}
	}
	return nil
}

func (o *options) meet(from, to *node) error {
	conn, err := o.connect(from.port, 0)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Do("CLUSTER", "MEET", o.host(), strconv.Itoa(to.port))
	return err
}

// create does what redis-cli --cluster create does.
func (o *options) create(addresses []string) error {
	var output strings.Builder
	m := clustermanager.Manager{Options: clustermanager.Defaults, Out: bufio.NewWriter(&output), Err: &output}
	m.Command, m.Args = "create", addresses
	m.Yes = true
	m.Dial = func(_ string, port int) (clustermanager.Conn, error) {
		conn, err := o.connect(port, 0)
		if err != nil {
			return nil, err
		}
		return conn, nil
	}
	if !m.Run() {
		return fmt.Errorf("creating the cluster:\n%s", output.String())
	}
	return nil
}
