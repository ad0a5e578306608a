package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// An outage is a way to lose the leader of a group, and a way for a client to find the next one.
type outage struct {
	name   string
	depose func(leader *grouptest.Node) error
	// locate returns the address to which a client writes that knows only the given node.
	locate func(n *grouptest.Node) (address string, err error)
}

var outages = []outage{
	{"`RAFT TRANSFER`", transferLeadership, dataPort},
	{"`kill -9` of the leader", (*grouptest.Node).Abort, dataPort},
	{"The same, through the proxy port", (*grouptest.Node).Abort, proxyPort},
	{"The same, with Sentinel discovery", (*grouptest.Node).Abort, askSentinelPort},
	{"The leader falls silent (`kill -STOP`)", suspend, dataPort},
}

// measureFailover measures how long a group accepts no writes when its leader changes.
func measureFailover(b *bench) ([]*table, error) {
	dir, err := os.MkdirTemp("", "vermilion-bench")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	options := grouptest.Options{Binary: b.servers[0], ElectionTimeout: durableElectionTimeout, ClientPorts: true}
	group, err := grouptest.Create(dir, options)
	if err != nil {
		return nil, err
	}
	defer group.Close() //nolint:errcheck // the measurement is over
	t := &table{columns: []string{"Group"}}
	t.caption = fmt.Sprintf("Time without writes in ms, with `raft-election-timeout %d`. Medians of %d rounds.",
		durableElectionTimeout.Milliseconds(), b.rounds)
	for _, o := range outages {
		if err := compareOne(t, b.rounds, []*grouptest.Group{group}, o.name, o.measure); err != nil {
			return nil, err
		}
	}
	return []*table{t}, nil
}

// measure deposes the leader, and returns the time in ms until another node has acknowledged a write.
func (o outage) measure(g *grouptest.Group) (float64, error) {
	leader, err := g.Launch()
	if err != nil {
		return 0, err
	}
	time.Sleep(durableElectionTimeout) // a node that has started does not vote for so long
	start := time.Now()
	if err := o.depose(leader); err != nil {
		return 0, err
	}
	for time.Since(start) < time.Minute {
		for _, n := range g.Others(leader) {
			if o.write(n) == nil {
				elapsed := time.Since(start)
				return ms(elapsed), leader.Abort() // the next round restarts it, even if it is suspended
			}
		}
		time.Sleep(time.Millisecond)
	}
	return 0, errors.New("no other node has become the leader")
}

func (o outage) write(n *grouptest.Node) error {
	address, err := o.locate(n)
	if err == nil {
		_, err = askOnce(address, "SET", "probe", "1")
	}
	return err
}

// askOnce runs a command on a new connection. An error reply is an error.
func askOnce(address string, argv ...string) (oracle.Reply, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return oracle.Reply{}, err
	}
	defer conn.Close()
	reply, err := oracle.NewClient(conn).Do(argv...)
	if err == nil && reply.IsError() {
		err = errors.New(reply.String())
	}
	return reply, err
}

// transferLeadership does not wait for the reply, which comes only after the transfer.
func transferLeadership(leader *grouptest.Node) error {
	client, err := leader.Dial()
	if err != nil {
		return err
	}
	time.AfterFunc(durableElectionTimeout, func() { client.Close() })
	return client.Send("RAFT", "TRANSFER")
}

func suspend(n *grouptest.Node) error { return syscall.Kill(n.Process.PID(), syscall.SIGSTOP) }

func dataPort(n *grouptest.Node) (string, error) { return n.Addr, nil }

func proxyPort(n *grouptest.Node) (string, error) { return n.ProxyAddr, nil }

func askSentinelPort(n *grouptest.Node) (string, error) {
	reply, err := askOnce(n.SentinelAddr, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", n.Group().Name())
	if err != nil {
		return "", err
	}
	if len(reply.Elems) != 2 {
		return "", fmt.Errorf("asking for the leader: got %s", reply)
	}
	return net.JoinHostPort(string(reply.Elems[0].Text), string(reply.Elems[1].Text)), nil
}
