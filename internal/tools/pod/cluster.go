package pod

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"vermilion/internal/tools/remote"
)

// clusterNode keeps a node of a cluster. Consecutive pods form a shard.
//
// The cluster handles ordinary failures by itself. A pod acts only for a master that lacks slots, which is how every
// server with an empty volume starts. Each call of tend derives the pod's standing from the server's reply and
// two marks on the volume, and takes at most one step, so a pod may be killed at any point. standingOf, survey.plan and
// succession decide, without I/O or a clock; the methods of clusterNode observe and execute.
//
//	joining ──becomes a replica, or takes free or lost slots──▶ placed ──an operator moves all slots away──▶ drained
//	   └──imports a first batch──▶ filling ──has its share────────┘
//
// There is one case in which a pod causes a failover. A server that has lost its volume starts with a new node ID. Only
// the pods can tell that it succeeds the old node, and that there is thus no point in waiting for that one. The pod
// then promotes the old node's best replica, and becomes a replica of it.
type clusterNode struct {
	*pod
	succession succession
}

// standing is how far a server has come in finding its place in the cluster.
type standing int

const (
	joining standing = iota // a master without slots, which looks for a master to copy or for slots
	filling                 // the master of a new shard, which imports slots until it has its share
	placed                  // a replica, or a master with slots; it is left alone
	drained                 // like joining, but it imports no slots, because its shard is being removed
)

// standingOf returns the standing of a server. hasSynced and isFilling tell whether its volume has syncedMark and
// fillingMark. Only they distinguish a new shard from one that an operator has made smaller.
func standingOf(self *remote.Node, share int, hasSynced, isFilling bool) standing {
	slots := self.NumSlots()
	switch {
	case !self.Is("master"):
		return placed
	case slots == 0 && hasSynced && !isFilling:
		return drained
	case slots == 0:
		return joining
	case slots < share && isFilling:
		return filling
	}
	return placed
}

// electionTime is how long a replica that was asked to take over is left alone.
const electionTime = 5 * time.Second

// succession paces the requests to a replica to take over from a master that has lost its volume.
type succession struct {
	began time.Time // since when there has been a replica to promote; zero if there is none
	asked time.Time // when one was last asked
}

// next returns the option of the CLUSTER FAILOVER to send now, or "" if that would disturb an election.
func (s *succession) next(now time.Time) string {
	if s.began.IsZero() {
		s.began = now
	}
	if now.Sub(s.asked) < electionTime {
		return ""
	}
	s.asked = now
	if now.Sub(s.began) < patience {
		return "FORCE"
	}
	return "TAKEOVER" // most masters are gone, so there can be no election
}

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
	state := standingOf(me.self, c.share(), c.hasMark(syncedMark), c.hasMark(fillingMark))
	if state != joining {
		if err := c.setMark(syncedMark); err != nil {
			return err
		}
	}
	if state != placed {
		return c.join(state)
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
		if n.ID != me.self.Master && s.mayForget(n) {
			if err := c.run(step{c.self, [][]string{{"CLUSTER", "FORGET", n.ID}}}); err != nil {
				return err
			}
		}
	}
	return nil
}

// join takes the next step to give this master a place in the cluster. It returns why the pod is not ready.
func (c *clusterNode) join(state standing) error {
	p := c.survey().plan()
	if p.heir == nil {
		c.succession.began = time.Time{}
	}
	var err error
	switch {
	case p.heir != nil:
		if option := c.succession.next(time.Now()); option != "" {
			err = c.run(step{p.heir.addr, [][]string{{"CLUSTER", "FAILOVER", option}}})
		}
	case p.imports && state == drained:
		return nil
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
