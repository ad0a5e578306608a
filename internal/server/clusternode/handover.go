package clusternode

import (
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/server/master"
)

// handOverTime is how long a master that is about to end waits for a replica to take over.
const handOverTime = time.Second

// HandOver orders a replica that has everything to take over from this master, which is about to end; the gate must be
// closed. What it returns waits for that, and is to be called outside of the gate. Outside of a cluster, where
// shutdown-on-sigterm may ask for it, too, nothing happens.
func (ms *Membership) HandOver() (await func()) {
	await = func() {}
	if ms.Node == nil {
		return await
	}
	isMaster := false
	ms.Node.Read(func(s *cluster.State) { isMaster = s.Self.Is(cluster.Master) })
	if !isMaster {
		return await
	}
	var heir *master.Replica
	old, end := false, ms.Changes.Stream.State().Offset
	ms.replicas.Each(func(r *master.Replica) {
		old = old || r.Node == ""
		if r.State == master.Online && r.Acked.Load() == end {
			heir = r
		}
	})
	switch {
	case old: // it would not understand what all replicas get
		ms.Log.Noticef("Unable to perform auto failover on shutdown since there are legacy replicas.")
		return await
	case heir == nil:
		ms.Log.Noticef("Unable to find a replica to perform the auto failover on shutdown.")
		return await
	}
	ms.Changes.Replicate(-1, []byte("CLUSTER"), []byte("FAILOVER"), []byte("FORCE"),
		[]byte("REPLICAID"), []byte(heir.Node))
	ms.Log.Noticef("Perform auto failover to replica %s on shutdown.", heir.Node)
	return func() {
		until := time.Now().Add(handOverTime)
		for time.Now().Before(until) && ms.follows(heir) {
			time.Sleep(5 * time.Millisecond)
		}
	}
}

// follows says whether a replica is still there; one that has taken over is not.
func (ms *Membership) follows(heir *master.Replica) (yes bool) {
	ms.replicas.Each(func(r *master.Replica) { yes = yes || r == heir })
	return yes
}
