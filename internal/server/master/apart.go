package master

import (
	"strconv"

	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/replication"
	"vermilion/internal/server/engine"
)

// A replica may get its snapshot over a connection of its own, while the stream already flows over the first one: then
// nothing waits here for the end of the snapshot. See replication.Apart for what is said. The two connections are two
// sessions:
//
//	first       awaitsSecond ──> besideSnapshot ──────────────> Online
//	second      awaitsSnapshot ──> snapshotRunning ──> hasAll     (channel, rdbOnly)
//
// With a Redis the first one waits for the second. With a Valkey it is the other way round: the first one asks for the
// stream when the snapshot has begun, and maybe only when it is over. So the second one has a place in the stream,
// which is kept for a while even when it has gone.

// graceSec is how many seconds such a place is kept, unless DEBUG DELAY-RDB-CLIENT-FREE-SECONDS says otherwise.
const graceSec = 60

// announceApart is the reply to PSYNC that has a replica ask for its snapshot over a second connection.
func (a *Replicas) announceApart(r *Replica, c *command.Ctx) {
	if r.apart == replication.ApartValkey {
		a.Log.Noticef("Dual channel replication: Replica %s is capable of dual channel synchronization, and partial "+
			"sync isn't possible. Full sync will continue with dedicated RDB channel.", r.Label())
		c.Status("DUALCHANNELSYNC")
		return
	}
	r.follow(awaitsSecond)
	a.beginStream()
	a.addHalf(r)
	a.Log.Noticef("Replica %s is capable of rdb channel synchronization, and partial sync isn't possible. Full sync "+
		"will continue with dedicated rdb channel.", r.Label())
	c.Status("RDBCHANNELSYNC " + strconv.FormatInt(r.ID, 10))
}

// addHalf notes that of a replica's two connections this one waits for the other.
func (a *Replicas) addHalf(r *Replica) {
	a.mu.Lock()
	a.halves[r.ID] = r
	a.mu.Unlock()
}

// half returns the waiting connection whose session has an ID, or nil.
func (a *Replicas) half(id int64) *Replica {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.halves[id]
}

// dropHalf ends the waiting of r, if it waits, and says whether it did.
func (a *Replicas) dropHalf(r *Replica) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, ok := a.halves[r.ID]
	delete(a.halves, r.ID)
	return ok
}

// couple takes the ID of the replica's other connection, which waits for this one.
func (r *Replica) couple(c *command.Ctx, i int, unknown string) (id int64, ok bool) {
	id, ok = c.IntArg(i)
	if ok && r.all.half(id) == nil {
		c.Error(unknown + strconv.FormatInt(id, 10))
		return 0, false
	}
	return id, ok
}

// learn has a second connection take what the first one has told; the gate must be closed.
func (r *Replica) learn() {
	if first := r.all.half(r.firstID); first != nil {
		r.reads, r.plain, r.unchecked = first.reads, first.plain, first.unchecked
		return
	}
	for _, s := range r.all.Clients() { // that of a Valkey does not tell which one that is
		first, ok := s.Replica.(*Replica)
		if ok && first != r && first.apart == replication.ApartValkey && first.Label() == r.Label() {
			r.reads = max(r.reads, first.reads)
		}
	}
}

// place gives a replica its place in the stream, behind the snapshot that begins now; the gate must be closed. ok is
// false if the replica's connection for the stream is gone.
func (a *Replicas) place(r *Replica) (ok bool) {
	switch {
	case r.channel && r.firstID != 0:
		first := a.half(r.firstID)
		if first == nil {
			a.Log.Warningf("Replica %s has closed the connection for the stream, and gets no snapshot", r.Label())
			return false
		}
		a.dropHalf(first)
		first.reader = a.Changes.Stream.FollowEnd()
		first.State = besideSnapshot
		first.other, r.other = r, first
		a.Log.Noticef("Starting to deliver RDB and replication stream to replica: %s", first.Label())
		first.Post(first.next)
	case r.channel:
		r.reader = a.Changes.Stream.FollowEnd()
		a.addHalf(r)
	case !r.rdbOnly:
		r.reader = a.Changes.Stream.FollowEnd()
	}
	return true
}

// joinSnapshot is called when a session has got the stream behind a snapshot that has begun for second: a Valkey's
// first connection. The gate must be closed.
func (r *Replica) joinSnapshot(second *Replica) {
	r.all.dropHalf(second)
	second.reader.Close()
	second.reader = nil
	if !second.Gone && second.State != hasAll {
		r.other, second.other = second, r
	}
}

// complete tells the first connection that the second one has delivered the snapshot.
func (r *Replica) complete() {
	if first := r.other; first != nil {
		first.visit(func() {
			if first.State == besideSnapshot {
				first.synchronized()
			}
		})
	}
}

// AppendFlags implements Replica.
func (r *Replica) AppendFlags(dst []byte) []byte {
	if r.channel {
		dst = append(dst, 'C')
	}
	return dst
}

// part is called when a replica leaves; was is its state before that. Without one of the two connections the other is
// of no use, unless the snapshot is complete. It says whether the place in the stream is kept nevertheless.
func (r *Replica) part(was replicaState) (keep bool) {
	if r.channel && was == hasAll && r.all.half(r.ID) != nil {
		r.leftAt = r.Loop.Worker.Now
		return true
	}
	r.all.dropHalf(r)
	if other := r.other; other != nil && was != hasAll && was != Online {
		other.visit(func() {
			if other.State != hasAll && other.State != Online {
				other.Kill(errSync)
			}
		})
	}
	return false
}

// visit runs f on the replica's loop inside the gate, unless it has gone.
func (r *Replica) visit(f func()) {
	r.Post(func() {
		r.Loop.Enter()
		if !r.Gone {
			f()
		}
		r.Loop.Leave()
	})
}

// dropKept gives up the places in the stream that were kept for too long, or cost too much; the gate must be closed by
// w.
func (a *Replicas) dropKept(w *keyspace.Worker) {
	grace := int64(graceSec)
	if a.Debug.GraceSec != 0 {
		grace = a.Debug.GraceSec
	}
	limit := int64(a.Cfg.ClientOutputBufferLimit[config.ClientReplica].Hard)
	for _, r := range a.kept() {
		waited, behind := (w.Now-r.leftAt)/1000, r.reader.Behind()
		switch {
		case limit > 0 && behind > limit:
			a.Log.Warningf("Client %s scheduled to be closed ASAP for overcoming of output buffer limits.", r.LogLine())
		case waited <= grace:
			continue
		default:
			a.Log.Noticef("Dual channel replication: Replica main channel failed to establish PSYNC within the grace "+
				"period (%d seconds). Freeing RDB client %d.", waited, r.ID)
		}
		a.dropHalf(r)
		r.reader.Close()
	}
}

// kept are the halves that have gone and whose place in the stream is kept.
func (a *Replicas) kept() (list []*Replica) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.halves {
		if r.Gone {
			list = append(list, r)
		}
	}
	return list
}

// DropAll closes the connections of all replicas, which have to ask anew how to go on; the gate must be closed by w.
// The stream has no readers then.
func (a *Replicas) DropAll(w *keyspace.Worker) {
	a.Each(func(r *Replica) { r.KillFromOutside(w, engine.ErrKilled) })
	for _, r := range a.kept() {
		a.dropHalf(r)
		r.reader.Close()
	}
}
