package clustermanager

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager/plan"
)

// nodeError is a command that a node has refused or not answered.
type nodeError struct {
	addr, text string
	refused    bool // text is the node's own
}

func (e *nodeError) Error() string {
	if e.refused {
		return fmt.Sprintf("Node %s replied with error:\n%s", e.addr, e.text)
	}
	return fmt.Sprintf("[ERR] Node %s does not answer: %s", e.addr, e.text)
}

// refusal returns what a node said when it refused a command, "" if err is something else.
func refusal(err error) string {
	if e, ok := err.(*nodeError); ok && e.refused {
		return e.text
	}
	return ""
}

// isUnknownSubcommand reports whether a node has refused a subcommand because it does not have it.
func isUnknownSubcommand(err error) bool {
	return strings.Contains(strings.ToLower(refusal(err)), "unknown subcommand")
}

// reason is the text of a *nodeError without the node.
func reason(err error) string { return err.(*nodeError).text }

// do sends a command to a node and returns the reply, or a *nodeError.
func (m *Manager) do(n *plan.Node, args ...string) (resp.Value, error) {
	m.conns[n].Send(args...)
	return m.reply(n)
}

// reply returns the next reply of a node.
func (m *Manager) reply(n *plan.Node) (resp.Value, error) {
	v, err := m.conns[n].Reply()
	switch {
	case err != nil:
		return v, &nodeError{addr: n.Addr(), text: err.Error()}
	case v.IsError():
		return v, &nodeError{addr: n.Addr(), text: v.Str, refused: true}
	}
	return v, nil
}

// doAll sends a command to several nodes at once. It returns the first error.
func (m *Manager) doAll(nodes []*plan.Node, args ...string) (failed error) {
	for _, n := range nodes {
		m.conns[n].Send(args...)
		m.conns[n].Flush() // Reply tells what went wrong
	}
	for _, n := range nodes {
		if _, err := m.reply(n); failed == nil {
			failed = err
		}
	}
	return failed
}

// view returns the cluster as a node sees it.
func (m *Manager) view(n *plan.Node) (nodes []*plan.Node, myself *plan.Node, err error) {
	v, err := m.do(n, "CLUSTER", "NODES")
	if err != nil {
		return nil, nil, err
	}
	if nodes, myself, err = plan.Parse(v.Str); err != nil {
		return nil, nil, asidef("Error: %s", err)
	}
	return nodes, myself, nil
}

// connect connects and logs in to a server. Only its address is known of the node that it returns.
func (m *Manager) connect(dial func(string, int) (Conn, error), host string, port int, user, pass string) (*plan.Node, error) {
	n := &plan.Node{Host: host, Port: port}
	c, err := dial(host, port)
	if err != nil {
		return nil, asidef("Could not connect to Redis at %s: %s", n.Addr(), err)
	}
	m.conns[n] = c
	switch {
	case pass == "":
	case user == "":
		_, err = m.do(n, "AUTH", pass)
	default:
		_, err = m.do(n, "AUTH", user, pass)
	}
	return n, err
}

// enter connects to a node of a cluster and returns it with the cluster as it sees it.
func (m *Manager) enter(host string, port int) (n *plan.Node, view []*plan.Node, err error) {
	at, err := m.connect(m.Dial, host, port, m.User, m.Pass)
	if err != nil {
		return nil, nil, err
	}
	enabled, err := m.isClusterNode(at)
	switch {
	case refusal(err) != "":
		return nil, nil, failf("[ERR] Node %s %s", at.Addr(), refusal(err))
	case err != nil:
		return nil, nil, err
	case !enabled:
		return nil, nil, failf("[ERR] Node %s is not configured as a cluster node.", at.Addr())
	}
	if view, n, err = m.view(at); err != nil {
		return nil, nil, err
	}
	m.conns[n] = m.conns[at]
	delete(m.conns, at)
	// The cluster's name for it is where the others reach it; the user's is where we do.
	n.Known, n.Host, n.Port = n.Host, host, port
	return n, view, nil
}

func (m *Manager) isClusterNode(n *plan.Node) (bool, error) {
	v, err := m.do(n, "INFO", "cluster")
	return strings.Contains(v.Str, "cluster_enabled:1"), err
}

// load connects to the node that args name and to all others that it knows.
func (m *Manager) load(args []string) error {
	host, port, err := address(args)
	if err != nil {
		return err
	}
	return m.loadFrom(host, port)
}

func (m *Manager) loadFrom(host string, port int) error {
	first, view, err := m.enter(host, port)
	if err != nil {
		return err
	}
	m.nodes, m.unreachable = []*plan.Node{first}, 0
	for _, seen := range view {
		if seen == first {
			continue
		}
		if n := m.reach(seen); n != nil {
			m.nodes = append(m.nodes, n)
		} else if !seen.IsReplica() {
			m.unreachable++
		}
	}
	for _, n := range m.nodes {
		if n.IsReplica() && plan.ByID(m.nodes, n.Master) == nil {
			m.say(plan.Warning, "*** WARNING: %s claims to be slave of unknown node ID %s.\n", n.Addr(), n.Master)
		}
	}
	return nil
}

// reach connects to a node that another one has seen. It returns nil if that or the other one says that it has failed.
func (m *Manager) reach(seen *plan.Node) *plan.Node {
	if seen.Host == "" || seen.Port == 0 {
		return nil
	}
	n, _, err := m.enter(seen.Host, seen.Port)
	if err != nil {
		m.tell(err)
		return nil
	}
	if seen.Is("noaddr") || seen.Is("fail") {
		return nil
	}
	return n
}

// setSlot tells a node about a slot: that it is IMPORTING it from other, MIGRATING it to other, or that it is the NODE
// other's.
func (m *Manager) setSlot(n *plan.Node, slot int, state string, other *plan.Node) error {
	_, err := m.do(n, "CLUSTER", "SETSLOT", strconv.Itoa(slot), state, other.ID)
	return err
}

// hasDatabase tells whether a node has a database, and leaves it selected if so. It is an error if the user may not
// SELECT it: its keys would not be found, and a slot that moves would leave them behind.
func (m *Manager) hasDatabase(n *plan.Node, db int) (bool, error) {
	_, err := m.do(n, "SELECT", strconv.Itoa(db))
	switch text := refusal(err); {
	case strings.HasPrefix(text, "ERR "): // it is out of range, or a cluster has one only
		return false, nil
	case strings.HasPrefix(text, "NOPERM "):
		return false, fmt.Errorf("%w\n*** A slot may have keys in several databases. "+
			"Give the user the right to SELECT all of them", err)
	}
	return err == nil, err
}

// hasSeveral tells whether a node has more than one database; nearly all clusters have one. The first is selected
// afterwards.
func (m *Manager) hasSeveral(n *plan.Node) (several bool, err error) {
	if several, err = m.hasDatabase(n, 1); several {
		_, err = m.do(n, "SELECT", "0")
	}
	return several, err
}

// eachDatabase calls do for each database that the nodes have, while that is the selected one. several is what
// hasSeveral says of the first node, which also tells how many there are; that another one has fewer is an error.
func (m *Manager) eachDatabase(nodes []*plan.Node, several bool, do func(db int) error) error {
	err := do(0)
	if !several || err != nil {
		return err
	}
	for db := 1; err == nil; db++ {
		var more bool
		if more, err = m.hasDatabase(nodes[0], db); !more {
			break
		}
		if err = m.doAll(nodes[1:], "SELECT", strconv.Itoa(db)); err == nil {
			err = do(db)
		}
	}
	return cmp.Or(err, m.doAll(nodes, "SELECT", "0"))
}

// countKeys returns how many keys each master has in each of the slots, in all databases.
func (m *Manager) countKeys(slots ...int) (holders map[int][]plan.Holder, failed error) {
	masters := plan.Masters(m.nodes)
	holders = make(map[int][]plan.Holder, len(slots))
	for _, slot := range slots {
		for _, n := range masters {
			holders[slot] = append(holders[slot], plan.Holder{Node: n})
		}
	}
	if len(masters) == 0 {
		return holders, nil
	}
	several, err := m.hasSeveral(masters[0])
	if err != nil {
		return nil, err
	}
	return holders, m.eachDatabase(masters, several, func(int) (failed error) {
		for i, n := range masters {
			for _, slot := range slots {
				m.conns[n].Send("CLUSTER", "COUNTKEYSINSLOT", strconv.Itoa(slot))
			}
			for _, slot := range slots {
				v, err := m.reply(n)
				if failed == nil {
					failed = err
				}
				holders[slot][i].Keys += int(v.Int)
			}
		}
		return failed
	})
}

// knownAs is the host by which other nodes reach n.
func knownAs(n *plan.Node) string { return cmp.Or(n.Known, n.Host) }

// field returns the value of a name in a map, or in an array that has names and values in turn.
func field(v resp.Value, name string) (value resp.Value, found bool) {
	for i := 0; i+1 < len(v.Elems); i += 2 {
		if v.Elems[i].Str == name {
			return v.Elems[i+1], true
		}
	}
	return resp.Value{}, false
}

// texts returns the elements of an array of strings.
func texts(v resp.Value) []string {
	list := make([]string, 0, len(v.Elems))
	for _, e := range v.Elems {
		list = append(list, e.Str)
	}
	return list
}
