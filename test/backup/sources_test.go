package backup

import (
	"slices"
	"strings"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// A source is a set of servers with one master.
type source interface {
	// address returns the SOURCE argument of redis-backup.
	address() string
	// master returns the current master.
	master() *tooltest.Server
	// awaitHealthy waits until the replicas have all writes.
	awaitHealthy()
	// failOver kills the master, and restarts it as a replica of the next one.
	failOver()
}

// generatedArgs bound the memory that generated commands can take.
var generatedArgs = slices.Concat(sourceArgs, []string{"--proto-max-bulk-len", "1mb", "--maxmemory", "100mb"})

// A group is a Raft group.
type group struct {
	t *testing.T
	*grouptest.Group
}

func startGroup(t *testing.T, bin oracle.Binary) source {
	options := grouptest.Options{Binary: bin, Args: generatedArgs, ElectionTimeout: grouptest.SteadyTimeout}
	return group{t, grouptest.Start(t, tooltest.GroupOptions(t, options))}
}

func (g group) address() string          { return g.Nodes[0].Addr }
func (g group) master() *tooltest.Server { return tooltest.InGroup(g.t, g.AwaitLeader(g.t)) }
func (g group) awaitHealthy()            { g.AwaitHealthy(g.t) }

func (g group) failOver() {
	leader := g.AwaitLeader(g.t)
	leader.Kill(g.t)
	g.AwaitLeader(g.t)
	leader.Start(g.t)
}

// A pair is a master and its replica, with a Sentinel. The Sentinel fails over only on request, so that a busy machine
// does not make it lose writes at other times.
type pair struct {
	t        *testing.T
	nodes    [2]*tooltest.Server // the master comes first
	sentinel *tooltest.Server
}

func startPair(t *testing.T, bin oracle.Binary) source {
	p := &pair{t: t}
	p.nodes = [2]*tooltest.Server{tooltest.Start(t, bin, generatedArgs...), tooltest.New(t, bin, generatedArgs...)}
	p.startReplica()
	p.sentinel = tooltest.StartSentinel(t, bin)
	for line := range strings.Lines(`DEBUG info-period 300 tilt-trigger 600000 min-link-reconnect-period 500
		MONITOR main ` + p.master().HostPort() + ` 1
		SET main down-after-milliseconds 600000 failover-timeout 20000`) {
		p.sentinel.Client(t).Must(t, strings.Fields("SENTINEL "+line)...)
	}
	p.awaitHealthy()
	return p
}

func (p *pair) startReplica() { p.nodes[1].Start("--replicaof", p.master().HostPort()) }

func (p *pair) address() string          { return "sentinel://" + p.sentinel.Addr + "/main" }
func (p *pair) master() *tooltest.Server { return p.nodes[0] }
func (p *pair) awaitHealthy()            { awaitReplica(p.t, p.nodes[0], p.nodes[1]) }

func awaitReplica(t *testing.T, master, replica *tooltest.Server) {
	t.Helper()
	m, r := master.Client(t), replica.Client(t)
	want := positionOf(t, m).offset
	tooltest.Eventually(t, "that the replica has all writes", func() bool {
		got := positionOf(t, r)
		return r.Info(t, "master_link_status") == "up" && got.id == positionOf(t, m).id && got.offset >= want
	})
}

// detachReplica makes the replica miss all further writes, so that the next failover loses them.
func (p *pair) detachReplica() {
	c := p.nodes[1].Client(p.t)
	c.Must(p.t, "CONFIG", "SET", "masterauth", "wrong")
	c.Must(p.t, "CLIENT", "KILL", "TYPE", "master")
}

// restart replaces both servers. The master starts with an RDB file, unless that is nil.
func (p *pair) restart(snapshot []byte) {
	for _, n := range p.nodes {
		n.Wipe()
	}
	if snapshot != nil {
		p.master().WriteFile("dump.rdb", snapshot)
	}
	p.master().Start()
	p.startReplica()
	p.awaitHealthy()
}

func (p *pair) failOver() {
	t := p.t
	c := p.sentinel.Client(t)
	runID := p.nodes[1].Client(t).Info(t, "run_id")
	tooltest.Eventually(t, "that the Sentinel knows the replica", func() bool {
		return strings.Contains(string(c.Must(t, "SENTINEL", "REPLICAS", "main").Raw), runID)
	})
	p.nodes[0].Wipe()
	// A Sentinel abandons an accepted failover if the replica's INFO is by then older than three periods.
	c.Must(t, "SENTINEL", "DEBUG", "info-period", "5000")
	defer c.Must(t, "SENTINEL", "DEBUG", "info-period", "300")
	command := []string{"SENTINEL", "FAILOVER", "main"}
	if p.sentinel.IsOurs { // which would wait until the master is down
		command = append(command, "FORCE")
	}
	c.AwaitAccepted(t, "^(NOGOODSLAVE|INPROG)", command...)
	tooltest.Eventually(t, "the failover", func() bool {
		return c.Must(t, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main").Is(p.nodes[1].HostPort())
	})
	slices.Reverse(p.nodes[:])
	p.startReplica()
}
