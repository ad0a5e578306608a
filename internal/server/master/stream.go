package master

import (
	"vermilion/internal/server/engine"
)

// The way of the stream to the replicas:
//
//	changes.Log ──> stream.Append ──> end                   on any loop, when something changes
//	end of that loop's turn ── end is not announced ──>     each loop with replicas sends them what is new, once

// callReplicas has all loops send their replicas what is new in the stream. Called outside the gate, at the end of each
// turn of a loop, which is own, and by the cron.
func (a *Replicas) callReplicas(own *engine.Loop) {
	end := a.Changes.Replicas.End.Load()
	if a.announced.Load() == end {
		return
	}
	a.announced.Store(end) // a smaller one than another loop's has them called once too often
	for _, other := range a.loops {
		switch {
		case other.following.Load() == 0:
		case other.Loop == own:
			other.sendStream()
		case !other.called.Swap(true):
			other.Post(other.sendStream)
		}
	}
}

// askReplicas asks all replicas how far they are, if a command waits for that.
func (a *Replicas) askReplicas(l *engine.Loop) {
	if wanted := &a.askAcks; wanted.Load() && wanted.Swap(false) {
		l.Worker.Enter()
		if a.Pause.Kind == engine.NotPaused {
			a.RequestAcks()
		} else {
			wanted.Store(true) // the stream stands still
		}
		l.Worker.Leave()
	}
}

// RequestAcks has all replicas tell at once how far they are, which otherwise they do every second.
func (a *Replicas) RequestAcks() {
	a.Changes.Replicate(-1, []byte("REPLCONF"), []byte("GETACK"), []byte("*"))
}

// sendStream sends the loop's replicas what they have not got. Outside the gate. It leaves before the replies of
// clients: should the process stand still or end in between, replicas know more than clients, not less.
func (l *replicaLoop) sendStream() {
	l.called.Store(false)
	l.Enter()
	for i := len(l.replicas) - 1; i >= 0; i-- { // one that is too far behind leaves
		r := l.replicas[i]
		r.goOn()
		r.Conn.Hurry()
	}
	l.Leave()
}
