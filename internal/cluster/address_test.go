package cluster

import (
	"testing"
	"time"
)

// A cluster that starts again as a whole may find its nodes at each other's addresses. All find each other there, also
// two that reach themselves where they look for the other one.
func TestAddressesChangeHands(t *testing.T) {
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
		w.until(20*time.Second, func() bool { return w.agreed() == "" && w.connected() })
	})
}

// connected says whether each node has a connection to each other one.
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
