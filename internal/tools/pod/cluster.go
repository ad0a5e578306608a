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
// A server that has lost its volume starts with a new node ID. Only the pods can tell that it succeeds the old node,
// and that there is thus no point in waiting for that one.
type clusterNode struct {
	*pod
	promotingSince time.Time // when this pod first asked a replica to take over
	promotedAt     time.Time // when it last did
}

// electionTime is how long a replica that was asked to take over is left alone.
const electionTime = 5 * time.Second

func (c *clusterNode) prepare(args []string, _ time.Duration) ([]string, error) {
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

// promote asks a replica to take over. It does not repeat the request so soon that it would disturb the election.
func (c *clusterNode) promote(replica *view, mode string) error {
	if time.Since(c.promotedAt) < electionTime {
		return nil
	}
	c.promotedAt = time.Now()
	return c.run(step{replica.addr, [][]string{{"CLUSTER", "FAILOVER", mode}}})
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
	isMaster := me.self.is("master")
	if isMaster && me.self.numSlots() == 0 {
		return c.join()
	}
	if err := c.setMark(syncedMark); err != nil {
		return err
	}
	if isMaster && c.hasMark(fillingMark) && me.self.numSlots() < c.share() {
		return c.join()
	}
	if err := c.remove(fillingMark); err != nil {
		return err
	}
	if me.info["cluster_state"] != "ok" {
		return errors.New("the cluster is down")
	}
	return nil
}

// share returns the least number of slots that each shard has in a balanced cluster.
func (c *clusterNode) share() int { return numSlots / (len(c.servers) / c.shardSize) }

func (c *clusterNode) survey() *survey {
	return &survey{views: askAll(c.servers, c.ask), me: slices.Index(c.servers, c.self), shardSize: c.shardSize}
}

func (c *clusterNode) forgetGone(me *view) error {
	s := c.survey()
	for _, n := range me.nodes {
		if n.id != me.self.master && s.mayForget(n) {
			if err := c.run(step{c.self, [][]string{{"CLUSTER", "FORGET", n.id}}}); err != nil {
				return err
			}
		}
	}
	return nil
}

// join takes the next step to give this master a place in the cluster. It returns why the pod is not ready.
func (c *clusterNode) join() error {
	p := c.survey().plan()
	if p.imports && c.hasMark(syncedMark) && !c.hasMark(fillingMark) {
		return nil // an operator has moved the slots away, in order to remove the shard
	}
	if p.heir == nil {
		c.promotingSince = time.Time{}
	} else if c.promotingSince.IsZero() {
		c.promotingSince = time.Now()
	}
	var err error
	switch {
	case p.heir != nil && time.Since(c.promotingSince) < patience:
		err = c.promote(p.heir, "FORCE")
	case p.heir != nil: // most masters are gone, so there can be no election
		err = c.promote(p.heir, "TAKEOVER")
	case p.imports:
		err = c.importSlots(p.step)
	case p.commands != nil:
		err = c.run(p.step)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", p.reason, err)
	}
	return errors.New(p.reason)
}

// importSlots starts a migration to this master. It first copies the functions, which a migration leaves behind.
func (c *clusterNode) importSlots(migration step) error {
	if !c.hasMark(fillingMark) {
		functions, err := c.client.call(migration.addr, "FUNCTION", "DUMP")
		if err != nil {
			return err
		}
		if _, err := c.client.call(c.local(), "FUNCTION", "RESTORE", functions.Str, "REPLACE"); err != nil {
			return err
		}
		if err := c.setMark(fillingMark); err != nil {
			return err
		}
	}
	return c.run(migration)
}

// leave has nothing to do: with shutdown-on-sigterm failover, a master hands over by itself.
func (c *clusterNode) leave(time.Duration) error { return nil }
