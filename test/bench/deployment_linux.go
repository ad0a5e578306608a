package main

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/internal/net/relay"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// A deployment is the set of processes of one measurement of lost writes.
//
// Each process listens on 127.0.0.1, where clients reach it. Its peers know it by another loopback address, from which
// it also connects. A relay listens there on the same port, so that a partition needs no privileges.
type deployment struct {
	bin   oracle.Binary
	dir   string
	addrs []string // the servers that can hold lossKey; the first is the master before the failure

	kill          func() error // sends SIGKILL to the master
	restart       func() error // starts the killed master of Sentinels or of a cluster again
	isolate, heal func()       // begin and end a partition between the master and all other processes

	started   int          // number of processes so far
	partition sync.RWMutex // locked while the relays hold back the master's traffic
	cleanups  []func()
}

// masterHost is the address by which its peers know the first process.
const masterHost = "127.0.0.10"

var failureTimeoutMS = strconv.FormatInt(failureTimeout.Milliseconds(), 10)

// A peer is a process of a deployment.
type peer struct {
	*oracle.Server
	host, port, busPort string // as the other processes know them
}

// newDeployment starts processes in a temporary directory. If it succeeds, the caller must close the deployment.
func newDeployment(bin oracle.Binary, deploy func(*deployment) error) (*deployment, error) {
	dir, err := os.MkdirTemp("", "vermilion-bench")
	if err != nil {
		return nil, err
	}
	d := &deployment{bin: bin, dir: dir}
	if err := deploy(d); err != nil {
		d.close()
		return nil, err
	}
	return d, nil
}

func (d *deployment) close() {
	defer os.RemoveAll(d.dir)
	for _, cleanup := range slices.Backward(d.cleanups) {
		cleanup()
	}
}

// deploySingle starts one server with an AOF, which is restarted when it has been killed.
func deploySingle(d *deployment) error {
	port, err := oracletest.FreePort()
	if err != nil {
		return err
	}
	args := []string{"--bind", "127.0.0.1", "--port", strconv.Itoa(port), "--appendonly", "yes", "--save", ""}
	launch := func() (*oracle.Server, error) {
		s, err := oracle.Launch(d.bin, d.dir, oracle.Options{Args: args})
		if err == nil {
			d.cleanups = append(d.cleanups, s.Kill)
		}
		return s, err
	}
	first, err := launch()
	d.addrs = []string{fmt.Sprint("127.0.0.1:", port)}
	d.kill = func() error {
		if err := first.Abort(); err != nil {
			return err
		}
		_, err := launch()
		return err
	}
	return err
}

// deployGroup starts a Raft group of three nodes.
func deployGroup(d *deployment) error {
	g, err := grouptest.Create(d.dir, grouptest.Options{Binary: d.bin, ElectionTimeout: failureTimeout, Relayed: true})
	if err != nil {
		return err
	}
	d.cleanups = append(d.cleanups, func() {
		if err := g.Close(); err != nil {
			progress("%v", err)
		}
	})
	leader, err := g.Launch()
	if err != nil {
		return err
	}
	d.addrs = []string{leader.Addr}
	for _, n := range g.Others(leader) {
		d.addrs = append(d.addrs, n.Addr)
	}
	d.kill = leader.Abort
	d.isolate = func() { g.Isolate(leader) }
	d.heal = g.Heal
	return nil
}

// deploySentinel starts a master, two replicas and three Sentinels.
func deploySentinel(d *deployment) error {
	servers, err := d.startPeers(3, "replica-announce-ip $HOST")
	if err != nil {
		return err
	}
	master := servers[0]
	d.addrs = []string{master.Addr, servers[1].Addr, servers[2].Addr}
	for _, replica := range servers[1:] {
		if err := replica.await("OK", "REPLICAOF", master.host, master.port); err != nil {
			return err
		}
		if err := replica.await("master_link_status:up", "INFO"); err != nil {
			return err
		}
	}
	// With the default failover-timeout, a split vote would be repeated only after six minutes.
	sentinels, err := d.startPeers(3, fmt.Sprintf("sentinel announce-ip $HOST\nsentinel monitor m %s %s 2\n"+
		"sentinel down-after-milliseconds m %s\nsentinel failover-timeout m 10000",
		master.host, master.port, failureTimeoutMS), "--sentinel")
	if err != nil {
		return err
	}
	return awaitAll(sentinels, "slaves=2,sentinels=3", "INFO")
}

// deployCluster starts three masters with one replica each.
func deployCluster(d *deployment) error {
	nodes, err := d.startPeers(6, "cluster-enabled yes\ncluster-port $BUS\ncluster-announce-ip $HOST\n"+
		"cluster-node-timeout "+failureTimeoutMS)
	if err != nil {
		return err
	}
	const slots = 16384
	masters, replicas := nodes[:3], nodes[3:]
	d.addrs = []string{masters[0].Addr, replicas[0].Addr}
	for i, n := range masters {
		first, last := i*slots/len(masters), (i+1)*slots/len(masters)-1
		err = errors.Join(err, n.await("OK", "CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(i+1)),
			n.await("OK", "CLUSTER", "ADDSLOTSRANGE", strconv.Itoa(first), strconv.Itoa(last)))
	}
	err = errors.Join(err, awaitAll(nodes[1:], "OK", "CLUSTER", "MEET", masterHost, nodes[0].port, nodes[0].busPort))
	if err != nil {
		return err
	}
	for i, replica := range replicas {
		id, err := masters[i].ask("CLUSTER", "MYID")
		if err != nil {
			return err
		}
		if err := replica.await("OK", "CLUSTER", "REPLICATE", id); err != nil {
			return err
		}
		if err := awaitAll(nodes, "slave "+id, "CLUSTER", "NODES"); err != nil {
			return err
		}
	}
	return errors.Join(awaitAll(replicas, "master_link_status:up", "INFO"),
		awaitAll(nodes, "cluster_state:ok", "CLUSTER", "INFO"))
}

// startPeers starts n processes behind relays. In their configuration file, $HOST and $BUS stand for the process's host
// and busPort. The first process of a deployment is the master that fails.
func (d *deployment) startPeers(n int, config string, args ...string) (peers []peer, err error) {
	for range n {
		p := peer{host: fmt.Sprint("127.0.0.", 10+d.started)}
		d.started++
		if p.port, err = d.openRelay(p.host); err != nil {
			return nil, err
		}
		if p.busPort, err = d.openRelay(p.host); err != nil {
			return nil, err
		}
		dir, err := os.MkdirTemp(d.dir, "")
		if err != nil {
			return nil, err
		}
		options := oracle.Options{
			TCP:        true,
			ConfigFile: strings.NewReplacer("$HOST", p.host, "$BUS", p.busPort).Replace(config) + "\n",
			Args: append([]string{"--port", p.port, "--bind-source-addr", p.host, "--repl-diskless-sync-delay", "0"},
				args...),
		}
		if p.Server, err = d.spawn(dir, options); err != nil {
			return nil, err
		}
		p.Addr = "127.0.0.1:" + p.port
		if p.host == masterHost {
			d.kill = p.Abort
			d.restart = func() error {
				_, err := d.spawn(dir, options)
				return err
			}
			d.isolate = d.partition.Lock
			d.heal = d.partition.Unlock
		}
		peers = append(peers, p)
	}
	return peers, awaitAll(peers, "PONG", "PING")
}

func (d *deployment) spawn(dir string, options oracle.Options) (*oracle.Server, error) {
	s, err := oracle.Spawn(d.bin, dir, options)
	if err == nil {
		d.cleanups = append(d.cleanups, s.Kill)
	}
	return s, err
}

// ask runs a command on a new connection, and returns the text of the reply.
func (p peer) ask(argv ...string) (string, error) {
	client, err := p.Dial()
	if err != nil {
		return "", err
	}
	defer client.Close()
	reply, err := client.Do(argv...)
	return string(reply.Text), err
}

// await repeats a command until its reply contains want.
func (p peer) await(want string, argv ...string) error {
	for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		text, err := p.ask(argv...)
		if strings.Contains(text, want) {
			return nil
		}
		if time.Since(start) > lossPatience {
			return errors.Join(err, fmt.Errorf("%q: got %q, want %q; log:\n%s", argv, text, want, p.Log.Tail()))
		}
	}
}

func awaitAll(peers []peer, want string, argv ...string) error {
	for _, p := range peers {
		if err := p.await(want, argv...); err != nil {
			return err
		}
	}
	return nil
}

// openRelay chooses a free port, and relays the connections to that port of host to the same port of 127.0.0.1.
func (d *deployment) openRelay(host string) (port string, err error) {
	number, err := oracletest.FreePort()
	if err != nil {
		return "", err
	}
	port = strconv.Itoa(number)
	listener, err := net.Listen("tcp", net.JoinHostPort(host, port))
	if err != nil {
		return "", err
	}
	d.cleanups = append(d.cleanups, func() { listener.Close() })
	go relay.Relay{
		Dial: func(netip.Addr) (net.Conn, error) { return net.Dial("tcp", "127.0.0.1:"+port) },
		Hold: func(source netip.Addr, _ bool) {
			if host == masterHost || source.String() == masterHost { // a partition isolates the master
				d.awaitHealed()
			}
		},
	}.Serve(listener)
	return port, nil
}

// awaitHealed waits until there is no partition.
func (d *deployment) awaitHealed() {
	d.partition.RLock()
	defer d.partition.RUnlock()
}
