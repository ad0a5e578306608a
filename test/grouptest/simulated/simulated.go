// Package simulated places the groups and clusters of package grouptest in a simulated world.
//
//	world.Run(t, func(t *testing.T, w *world.World) {
//		g := simulated.Start(t, w, grouptest.Options{})
//		leader := g.AwaitLeader(t)
//		simulated.PowerOff(t, leader)
//		g.Must(t, "SET", "k", "v")
//	})
//
// It is a package of its own so that tests with processes need not link the server.
package simulated

import (
	"fmt"
	"net"
	"strconv"
	"testing"
	"time"

	"vermilion/internal/testutil/simnet"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

// In returns the options with a Platform in the given world.
func In(w *world.World, options grouptest.Options) grouptest.Options {
	options.Platform = &platform{world: w}
	return options
}

// Start is grouptest.Start in a world.
func Start(t testing.TB, w *world.World, options grouptest.Options) *grouptest.Group {
	t.Helper()
	return grouptest.Start(t, In(w, options))
}

// Host returns the machine of a node, for its disk and its links. To start and stop the server, use the node itself.
func Host(n *grouptest.Node) *world.Node { return n.Machine.(*machine).Node }

// PowerOff is like Node.Kill, but crashes the whole machine; see world.Node.PowerOff.
func PowerOff(t testing.TB, n *grouptest.Node) {
	t.Helper()
	Host(n).PowerOff()
	n.Kill(t)
}

// platform implements grouptest.Platform.
type platform struct {
	world     *world.World
	bandwidth int // see Throttle
}

func (p *platform) Place(n *grouptest.Node, name string, options grouptest.Options) (grouptest.Machine, error) {
	m := &machine{Node: p.world.NewNode(name), node: n, clientPorts: options.ClientPorts}
	n.Dir = world.Dir
	m.setAddresses()
	return m, nil
}

func (p *platform) Dial(address string) (net.Conn, error) { return p.world.Dial(address) }

func (p *platform) Block(from, to *grouptest.Node) { p.world.Block(Host(from), Host(to)) }

func (p *platform) Filter(from, to *grouptest.Node) {
	p.world.SetLink(Host(from), Host(to), simnet.Link{Filtered: true, Bandwidth: p.bandwidth})
}

func (p *platform) RefuseNewConnections() {
	p.world.SetAllLinks(simnet.Link{Refused: true, Bandwidth: p.bandwidth})
}

func (p *platform) Throttle(delay time.Duration) {
	p.bandwidth = 0
	if delay != 0 {
		p.bandwidth = int((32 << 10) * time.Second / delay)
	}
	p.world.SetAllLinks(simnet.Link{Bandwidth: p.bandwidth})
}

func (p *platform) Heal() {
	p.world.Heal()
	if p.bandwidth != 0 {
		p.world.SetAllLinks(simnet.Link{Bandwidth: p.bandwidth})
	}
}

// machine implements grouptest.Machine.
type machine struct {
	*world.Node
	node        *grouptest.Node
	clientPorts bool
}

func (m *machine) setAddresses() {
	n := m.node
	n.Port = strconv.Itoa(m.Port)
	n.Addr, n.Entry = m.Addr(), m.Addr()
	if m.clientPorts {
		n.ProxyAddr = m.IP() + ":7379"
		n.SentinelAddr = m.IP() + ":26379"
		n.MetricsAddr = m.IP() + ":9121"
	}
}

func (m *machine) Launch(args []string) error {
	m.Args = append([]string{"--enable-protected-configs", "yes"}, args...) // as with processes
	if m.clientPorts {
		m.Args = append(m.Args, "--metrics-bind", "0.0.0.0")
	}
	return m.TryStart()
}

// Dial connects from the node's own machine, as with processes, because a node that is out of touch with its group
// accepts the commands of an operator only from there.
func (m *machine) Dial() (*oracle.Client, error) {
	if !m.IsRunning() {
		return nil, fmt.Errorf("%s is not running", m.Name)
	}
	conn, err := m.DialOut("localhost:" + m.node.Port)
	if err != nil {
		return nil, err
	}
	return oracle.NewClient(conn), nil
}

func (m *machine) Stop() error {
	m.Node.Stop()
	return nil
}

func (m *machine) Kill() error {
	err := m.Crashed()
	if m.IsRunning() {
		m.Node.Kill()
	}
	return err
}

func (m *machine) Pause(testing.TB)  { m.Node.Pause() }
func (m *machine) Resume(testing.TB) { m.Node.Resume() }
func (m *machine) Close()            {}

func (m *machine) Wipe() error {
	m.Node.Wipe()
	return nil
}

func (m *machine) ChangeAddress() error {
	m.ChangeIP()
	m.setAddresses()
	return nil
}
