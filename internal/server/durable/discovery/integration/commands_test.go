package integration_test

import (
	"slices"
	"strings"
	"testing"

	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/server"
	"vermilion/internal/server/durable/discovery"
	"vermilion/internal/server/servertest"
)

// group returns three voters, of which one is unreachable, and a learner. This node is the first, and the second leads.
func group() discovery.Topology {
	return discovery.Topology{Name: "g", Term: 7, Self: 0, Leader: 1, Nodes: []discovery.Node{
		{ID: "id-a", Host: "a", Port: 1, Voter: true},
		{ID: "id-b", Host: "b", Port: 2, Voter: true, Reachable: true},
		{ID: "id-c", Host: "c", Port: 3, Voter: true},
		{ID: "id-d", Host: "d", Port: 4, Reachable: true},
	}}
}

// dial connects to a server that answers from a fixed topology. The server is still loading, which must not matter.
func dial(t *testing.T, topology discovery.Topology) *servertest.Client {
	return servertest.StartEmpty(t, 1, func(*config.Config) {}, func(s *server.Server) {
		s.Commands = cmdtable.GroupTable()
		discovery.New(s.Engine, nil, func() discovery.Topology { return topology })
	}).Dial()
}

// wantFields checks some of the fields of a description, given as alternating names and values.
func wantFields(t *testing.T, description resp.Value, fields string) {
	t.Helper()
	got := map[string]string{}
	for pair := range slices.Chunk(description.Elems, 2) {
		got[pair[0].Str] = pair[1].Str
	}
	for pair := range slices.Chunk(strings.Fields(fields), 2) {
		if got[pair[0]] != pair[1] {
			t.Errorf("%s is %q, want %q", pair[0], got[pair[0]], pair[1])
		}
	}
}

func TestWithLeader(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := dial(t, group())
		c.Want("sentinel get-master-addr-by-name g", "*[$b $2 ]")
		c.Want("sentinel get-primary-addr-by-name g", "*[$b $2 ]")
		c.Want("sentinel replicas g", "*[]")
		c.Want("sentinel slaves g", "*[]")
		c.Want("sentinel myid", "id-a")
		c.Want("sentinel ckquorum g", "OK 2 usable Sentinels. Quorum and failover authorization can be reached")
		for proto, kind := range map[string]resp.Type{"2": resp.TypeArray, "3": resp.TypeMap} {
			c.Do("HELLO", proto)
			for _, leader := range []resp.Value{
				c.Line("sentinel master g"), c.Line("sentinel primary g"),
				c.Line("sentinel masters").Elems[0], c.Line("sentinel primaries").Elems[0],
			} {
				wantFields(t, leader, "name g ip b port 2 runid id-b flags master config-epoch 7 quorum 2 num-other-sentinels 3")
				if leader.Type != kind {
					t.Errorf("RESP%s: a description has the type %c", proto, leader.Type)
				}
			}
			peers := c.Line("sentinel sentinels g").Elems
			if len(peers) != 3 {
				t.Fatalf("got %d other nodes, want 3", len(peers))
			}
			wantFields(t, peers[0], "name id-b ip b port 2 flags sentinel")
			wantFields(t, peers[1], "ip c flags s_down,sentinel,disconnected")
		}
	})
}

func TestWithoutLeader(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		topology := group()
		topology.Leader, topology.Nodes[1].Reachable = -1, false
		c := dial(t, topology)
		for line, want := range map[string]string{
			"get-master-addr-by-name g": "-MASTERDOWN ",
			"master g":                  "-MASTERDOWN ",
			"masters":                   "*[]",
			"sentinels g":               "*[*[$name $id-b ",
			"ckquorum g":                "-NOQUORUM 1 usable",
		} {
			if got := servertest.Flat(c.Line("sentinel " + line)); !strings.HasPrefix(got, want) {
				t.Errorf("%s: got %s, want %s...", line, got, want)
			}
		}
	})
}

func TestBeforeJoining(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := dial(t, discovery.Topology{Name: "g", Self: -1, Leader: -1})
		c.Want("sentinel sentinels g", "*[]")
		c.Want("sentinel myid", "-ERR This node has not joined its Raft group yet")
	})
}

func TestOtherName(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := dial(t, group())
		c.Want("sentinel get-master-addr-by-name G", "null")
		for _, name := range []string{"master", "replicas", "sentinels", "ckquorum"} {
			c.Want("sentinel "+name+" G", "-ERR No such master with that name")
		}
	})
}

func TestEverySubcommandIsBound(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := dial(t, group())
		for _, row := range cmdtable.GroupTable().Lookup([]byte("sentinel")).Sub {
			if row.Flags&cmdtable.Discovery == 0 { // FAILOVER belongs to package raftnode
				continue
			}
			if v := c.Do([]string{"sentinel", row.Name, "g"}[:row.Arity]...); v.Type == resp.TypeError {
				t.Errorf("%s: %s", row.Name, v.Str)
			}
		}
	})
}

func TestEventsCannotBeForged(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := dial(t, group())
		for _, channel := range []string{"+switch-master", "+slave", "+sdown", "-sdown"} {
			if reply := c.Do("PUBLISH", channel, "g b 2 attacker 1"); !strings.Contains(reply.Str, "is reserved") {
				t.Errorf("PUBLISH %s: %v", channel, reply)
			}
		}
	})
}
