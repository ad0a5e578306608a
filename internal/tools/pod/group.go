package pod

import (
	"errors"
	"fmt"
	"time"
)

// groupNode is the keeper of a node of a Raft group. It only has a new node added. The server does everything else,
// including the handover and the readiness probe.
type groupNode struct {
	*pod
	served bool // since this start
}

func (g *groupNode) prepare(args []string, _ time.Duration) ([]string, error) { return args, nil }

func (g *groupNode) leave(time.Duration) error { return nil }

func (g *groupNode) tend() error {
	if g.served {
		return nil
	}
	own, err := g.client.info(g.local(), "raft")
	switch {
	case err != nil:
		return err
	case own["raft_ready"] == "1":
		err := g.setMark(syncedMark)
		g.served = err == nil
		return err
	case g.hasMark(syncedMark) || own["raft_role"] != "joining": // it is a member, or was removed on purpose
		return fmt.Errorf("the server has the role %s, and does not serve yet", own["raft_role"])
	}
	leader, err := g.findLeader(g.others(g.servers))
	if err != nil {
		return err
	}
	// The leader refuses an address that it has already, such as that of a pod that has lost its volume.
	if _, err := g.client.call(leader, "RAFT", "ADD", g.self); err != nil {
		return err
	}
	return errors.New("the leader has added this node to the group")
}

// findLeader returns the one of the addresses whose server leads the group.
func (p *pod) findLeader(addrs []string) (string, error) {
	problems := []error{errors.New("found no leader of the group")}
	for _, addr := range addrs {
		f, err := p.client.info(addr, "raft")
		if f["raft_is_leader"] == "1" {
			return addr, nil
		}
		problems = append(problems, err)
	}
	return "", errors.Join(problems...)
}
