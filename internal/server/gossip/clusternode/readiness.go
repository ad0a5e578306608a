package clusternode

import (
	"errors"

	"vermilion/internal/server/engine"
)

// CheckReady returns nil if the node serves its part of a working cluster, and otherwise the reason why it does not.
// Any goroutine may call it, and it does not wait for the gate.
func (m *Node) CheckReady() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch e := m.membership.engine; {
	case e.Lifecycle.Exiting.Load():
		return errors.New("this node is shutting down")
	case e.Loading():
		return errors.New("this node is loading its data")
	case e.Conditions.Any(engine.AwaitsReplicas | engine.Yielding):
		return errors.New("this master has restarted, and a replica may have newer data")
	case e.Conditions.Any(engine.AwaitsFirstSync | engine.DataDiscarded):
		return errors.New("this replica does not have its master's data yet")
	case m.state.Down():
		return errors.New("the cluster is down")
	case !m.state.Ready():
		return errors.New("this node is not in contact with a majority of the masters")
	}
	return nil
}
