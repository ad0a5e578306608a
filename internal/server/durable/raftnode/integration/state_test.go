package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/server"
	"vermilion/internal/server/durable/groupstate"
	"vermilion/internal/server/durable/raftnode"
	"vermilion/internal/server/servertest"
)

// notes is a kind of group state that only this test knows: a text to which each record is appended.
type notes struct {
	text     string
	registry *groupstate.Registry
	proposer *groupstate.Proposer
}

func (n *notes) Snapshot() []byte { return []byte(n.text) }

func (n *notes) Apply(record []byte) error {
	n.text += string(record)
	return nil
}

func (n *notes) Restore(snapshot []byte) error {
	n.text = string(snapshot)
	return nil
}

// notebook holds the notes of each node.
type notebook map[*server.Server]*notes

func (b notebook) register(srv *server.Server) {
	n := &notes{registry: srv.Hooks.Group.(*raftnode.Group).Shared.Registry}
	n.proposer = n.registry.Register("notes", n)
	b[srv] = n
}

// add proposes a note, following the leader as a client does.
func (b notebook) add(t *testing.T, g group, note string) {
	t.Helper()
	isLeaderChange := startsWith("this node is not the leader", "the leader has changed")
	wantPrefix(t, repeatWhile(t, isLeaderChange, func() string {
		n := b[g.leader().Server]
		return fmt.Sprint(n.registry.Commit(t.Context(), func(w *keyspace.Worker) error {
			if strings.Contains(n.text, note) {
				return n.proposer.Propose(w, nil)
			}
			return n.proposer.Propose(w, []byte(note))
		}))
	}), "<nil>")
}

func (b notebook) await(t *testing.T, g group, want string) {
	t.Helper()
	for _, node := range g {
		w := node.Space.NewWorker()
		eventually(t, want+".", func() (text string) {
			w.Exclusively(func() { text = b[node.Server].text })
			return text + "."
		})
	}
}

func TestRegisteredStateSurvivesAndIsVerified(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		b := notebook{}
		g := startGroup(t, func(_ int, srv *server.Server) { b.register(srv) })
		b.add(t, g, "one")
		lost := g.leader()
		lost.Stop()
		g = g.without(lost)
		b.add(t, g, "two")
		b.await(t, g, "onetwo")

		for _, node := range g { // a new node then gets these notes from a snapshot
			c := node.Dial()
			c.Await("the snapshot covers the log", func() bool {
				c.Line("raft snapshot")
				return c.InfoField("raft_snapshot_index") == c.InfoField("raft_commit_index")
			})
		}
		g = append(g, servertest.StartConfigured(t, 1, func(cfg *config.Config) {
			cfg.Port = lost.Cfg.Port
			cfg.RaftGroup, cfg.RaftNodes = lost.Cfg.RaftGroup, lost.Cfg.RaftNodes
		}, b.register))
		g.awaitReady()
		b.await(t, g, "onetwo")

		g.wantSame(t) // the new node has no vote until then
		damaged := g.follower()
		damaged.Space.NewWorker().Exclusively(func() { b[damaged.Server].text = "damaged" })
		if reply := g.verify(t); !strings.Contains(reply, "the notes") {
			t.Errorf("RAFT VERIFY: %s", reply)
		}
		g.awaitRepair(t)
		b.await(t, g, "onetwo")
	})
}
