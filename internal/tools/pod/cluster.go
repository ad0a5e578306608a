package pod

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// clusterNode keeps a node of a cluster. Consecutive pods form a shard.
//
// The cluster handles ordinary failures by itself. A pod acts only for a master that lacks slots, which is how every
// server with an empty volume starts. Each call of tend takes at most one step, so a pod may be killed at any point.
// survey.plan decides, without I/O or a clock; the methods of clusterNode observe and execute.
//
// There is one case in which a pod causes a failover. A server that has lost its volume starts with a new node ID. Only
// the pods can tell that it succeeds the old node, and that there is thus no point in waiting for that one. The pod
// then tells the old node's replicas, of which the one with the most data takes over, and becomes a replica of it.
type clusterNode struct {
	*pod
	passive            // with shutdown-on-sigterm failover, a master hands over by itself
	accepted time.Time // when a replica has last agreed to take over
}

// electionTime is how long a replica that has agreed to take over is left alone.
const electionTime = 5 * time.Second

func (c *clusterNode) prepare(args []string) ([]string, error) {
	if c.shardSize < 1 || len(c.servers)%c.shardSize != 0 {
		return nil, fmt.Errorf("%d servers do not form shards of %d", len(c.servers), c.shardSize)
	}
	args = slices.Concat(args, []string{"--cluster-announce-hostname", hostOf(c.self), "--cluster-announce-ip", c.ip})
	return args, nil
}

func (c *clusterNode) ask(addr string) (*view, error) {
	if addr == c.self {
		return c.askNode(addr, c.local())
	}
	return c.askNode(addr, addr)
}

// run executes a step.
func (c *clusterNode) run(s step) error {
	for _, command := range s.commands {
		c.log.Info(strings.Join(command, " "), "server", s.addr)
	}
	if s.addr == c.self {
		s.addr = c.local()
	}
	_, err := c.client.pipeline(s.addr, s.commands...)
	return err
}

func (c *clusterNode) tend() error {
	me, err := c.ask(c.self)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(me.nodes, mayBeGone) {
		if err := c.forgetGone(me); err != nil {
			c.log.Warn("cannot forget the nodes that are gone", "error", err)
		}
	}
	if err := checkSynced(me.info); err != nil {
		return err
	}
	if me.self.Is("master") && len(me.self.Slots) == 0 {
		if err := c.join(); err != nil {
			return err
		}
	}
	if me.info["cluster_state"] != "ok" {
		return errors.New("the cluster is down")
	}
	return nil
}

func (c *clusterNode) survey() *survey {
	return &survey{views: askAll(c.servers, c.ask), me: slices.Index(c.servers, c.self), shardSize: c.shardSize}
}

func (c *clusterNode) forgetGone(me *view) error {
	s := c.survey()
	for _, n := range me.nodes {
		if n.ID != me.self.Master && s.mayForget(n) {
			if err := c.run(step{c.self, [][]string{{"CLUSTER", "FORGET", n.ID}}}); err != nil {
				return err
			}
		}
	}
	return nil
}

// join takes the next step to give this master a place in the cluster. It returns why the pod is not ready, or nil.
func (c *clusterNode) join() error {
	p := c.survey().plan()
	var err error
	if p.heirs != nil {
		err = c.askToTakeOver(p.heirs, p.failover)
	}
	if p.commands != nil {
		err = c.run(p.step)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", p.reason, err)
	case p.reason != "":
		return errors.New(p.reason)
	}
	return nil
}

func (c *clusterNode) askToTakeOver(replicas []string, option string) (err error) {
	if time.Since(c.accepted) < electionTime {
		return nil
	}
	for _, addr := range replicas {
		if err = c.run(step{addr, [][]string{{"CLUSTER", "FAILOVER", option, "IFBEST"}}}); err == nil {
			c.accepted = time.Now()
			break
		}
	}
	return err
}
