//go:build unix

package interop

import (
	"net"
	"net/netip"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"

	"vermilion/internal/net/relay"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// testQueuesThroughMaintenance runs BullMQ and Sidekiq with a plain URL, which names a load balancer in front of the
// proxy ports of a Raft group. Every job whose submission was acknowledged must run, even though all nodes are
// restarted and then replaced. A job may run twice.
func testQueuesThroughMaintenance(t *testing.T, dir string) {
	node, script := oracletest.Program(t, "node"), filepath.Join(dir, "bullmq_group.js")
	ruby, sidekiq := oracletest.Program(t, "ruby"), oracletest.Program(t, "sidekiq")
	// Sidekiq loses a job if the reply to its BRPOP is lost, as it may be in an unplanned failover. The timeout is
	// therefore long enough for a busy machine.
	g := grouptest.Start(t, grouptest.Options{ClientPorts: true, ElectionTimeout: grouptest.SteadyTimeout})
	lb := startBalancer(t, g.Nodes)
	start := func(name, program string, args ...string) *report {
		cmd := exec.Command(program, args...)
		cmd.Env = append(cmd.Environ(), "REDIS_URL=redis://"+lb.address)
		return startProgram(t, name, cmd)
	}
	producers := []*report{
		start("BullMQ's producer", node, script, "produce"),
		start("Sidekiq's producer", ruby, "ruby/sidekiq_group.rb"),
	}
	workers := []*report{
		start("BullMQ's worker", node, script, "work"),
		start("Sidekiq's worker", sidekiq, "-r", "./ruby/sidekiq_group.rb", "-c", "4"),
	}
	clients := append(producers, workers...)
	awaitProgress(t, "the start", clients)

	for _, n := range g.Nodes {
		n.Stop(t)
		n.Start(t)
		g.AwaitHealthy(t)
		awaitProgress(t, "a restart", clients)
	}
	for _, old := range g.Others() {
		g.Add(t)
		g.AwaitHealthy(t)
		lb.setNodes(g.Nodes)
		g.Retire(t, old)
		lb.setNodes(g.Nodes)
		awaitProgress(t, "a replacement", clients)
	}

	for i, worker := range workers {
		acknowledged := producers[i].lines()
		oracle.Eventually(t, worker.name+" to run all acknowledged jobs", func() bool {
			return len(missing(acknowledged, worker.lines())) == 0
		})
	}
}

// balancer is a TCP load balancer without health checks. It passes each connection to the next proxy port that accepts
// it.
type balancer struct {
	address  string
	backends atomic.Pointer[[]string]
	turns    atomic.Int64
}

func startBalancer(t *testing.T, nodes []*grouptest.Node) *balancer {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	b := &balancer{address: ln.Addr().String()}
	b.setNodes(nodes)
	go relay.Relay{Dial: b.dial}.Serve(ln)
	return b
}

func (b *balancer) setNodes(nodes []*grouptest.Node) {
	var backends []string
	for _, n := range nodes {
		backends = append(backends, n.ProxyAddr)
	}
	b.backends.Store(&backends)
}

func (b *balancer) dial(netip.Addr) (conn net.Conn, err error) {
	backends, turn := *b.backends.Load(), int(b.turns.Add(1))
	for i := range backends {
		if conn, err = net.Dial("tcp", backends[(turn+i)%len(backends)]); err == nil {
			break
		}
	}
	return conn, err
}
