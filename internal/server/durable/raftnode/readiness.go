package raftnode

import (
	"errors"
	"fmt"

	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/engine"
)

var (
	errBroken       = errors.New("the dataset of this node is broken")
	errShuttingDown = errors.New("this node is shutting down")
)

// CheckLeader returns nil if the node serves as the leader, and otherwise the reason why it does not. Any goroutine may
// call it, and it does not block.
func (g *Group) CheckLeader() error {
	switch s := g.Status(); {
	case g.engine.Lifecycle.Exiting.Load():
		return errShuttingDown
	case s.Role == raftgroup.Removed:
		return errors.New("this node has been removed from the group, or the group has been replaced")
	case s.Leader == "":
		return errors.New("this node knows no leader")
	case s.Role != raftgroup.Leader:
		return fmt.Errorf("the leader is %s", clientAddress(s.Leader))
	case s.Defect != "":
		return errBroken
	case g.engine.Conditions.Any(engine.NotLeader):
		return errors.New("this node is taking over or handing over the leadership")
	case !g.leadsMajority():
		return errors.New("a majority has not confirmed this node's leadership recently")
	}
	return nil
}

// CheckReady is like CheckLeader, but also accepts a voter or a standby that has caught up with the leader, can open
// new connections to it, and could take over. When a restarted node passes this check, the next one can be restarted.
//
// A leader with an impediment is not ready, unless no follower is healthy. No follower depends on another node's
// health. Clients thus keep a way in for whatever still works, such as reads during a pause of the writes, and a
// rolling update can repair a fault that all nodes share.
func (g *Group) CheckReady() error {
	s := g.Status()
	switch {
	case g.proxy.isLeaving.Load():
		return errShuttingDown
	case s.Role == raftgroup.Leader && s.Impediment.Severity != raftgroup.Fit && s.HasHealthyFollower:
		return errors.New("this node " + s.Impediment.Reason)
	case g.engine.Lifecycle.Exiting.Load(), s.Leader == "", s.Role == raftgroup.Leader, s.Role == raftgroup.Removed:
		return g.CheckLeader()
	case s.Role != raftgroup.Follower && s.Role != raftgroup.Standby:
		return errors.New("this node is not a voter yet")
	case s.Defect != "":
		return errBroken
	case !s.Readable:
		return errors.New("this node is loading its data")
	case !s.CaughtUp:
		return errors.New("this node lags behind the leader")
	case g.indexes.IsRebuilding():
		return errors.New("this node " + buildsIndexes)
	case s.WrongClock:
		return errors.New("the clock of this node is wrong")
	case !g.acceptsClients():
		return errors.New("this node " + atMaxclients)
	}
	return g.health.checkLeaderLink(s)
}
