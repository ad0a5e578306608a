package cluster

import (
	"testing"
	"time"
)

// After a restart of the whole cluster, nodes may have each other's former addresses. They must all reconnect, even two
// nodes that reach themselves at the address that they know for the other.
func TestNodesSwapAddresses(t *testing.T) {
	seeds(t, 100, func(seed uint64) {
		w := newWorld(t, seed, 3, 1)
		for _, m := range w.nodes {
			m.crash()
		}
		a, b := int(seed)%6, int(seed+1+seed/6%5)%6
		w.nodes[a], w.nodes[b] = w.nodes[b], w.nodes[a]
		for i, m := range w.nodes {
			m.settings.Port, m.settings.Bus = firstPort+i, firstPort+i+BusOffset
			m.Start()
			m.boot()
		}
		w.until(20*time.Second, func() bool { return w.disagreement() == "" && w.connected() })
	})
}

// connected reports whether every node has a connection to every other node.
func (w *world) connected() bool {
	for _, m := range w.nodes {
		for _, n := range m.s.Nodes() {
			if !n.Connected() || n.Is(NoAddr) {
				return false
			}
		}
	}
	return true
}
