package grouptest

import (
	"fmt"
	"strings"
)

// Verdicts is the reply of RAFT VERIFY: the verdict for each node, by address.
type Verdicts map[string]string

// AreSame reports whether all followers were found to have the leader's data.
func (v Verdicts) AreSame() bool {
	for _, verdict := range v {
		if verdict != "leader" && verdict != "same" {
			return false
		}
	}
	return true
}

// Verdicts sends RAFT VERIFY to the node.
func (n *Node) Verdicts() (Verdicts, error) {
	reply, err := n.Do("RAFT", "VERIFY")
	if err != nil || reply.IsError() {
		return nil, fmt.Errorf("RAFT VERIFY on %s: %s, %v", n, reply, err)
	}
	verdicts := Verdicts{}
	for _, item := range reply.Elems {
		f := fieldsOf(item)
		verdicts[f.text("address")] = f.text("verdict")
	}
	return verdicts, nil
}

// Verify repeats RAFT VERIFY until it finds the same data on all nodes. It returns an error if a running node has ever
// found a difference, even one that has been repaired or that was not confirmed.
func (g *Group) Verify() error {
	_, err := g.await(func() (*Node, error) {
		leader, _, err := g.leader()
		if err != nil {
			return nil, err
		}
		verdicts, err := leader.Verdicts()
		if err == nil && !verdicts.AreSame() && g.mismatch() == nil {
			err = fmt.Errorf("the verdicts are %v", verdicts)
		}
		return leader, err
	})
	if err != nil {
		return err
	}
	return g.mismatch()
}

func (g *Group) mismatch() error {
	for _, n := range g.Nodes {
		reply, err := n.Do("INFO", "raft")
		if err != nil || !strings.Contains(string(reply.Text), "raft_verify_mismatches:0") {
			return fmt.Errorf("%s has found a difference: %s, %v", n, reply, err)
		}
	}
	return nil
}
