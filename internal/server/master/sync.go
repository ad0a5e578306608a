package master

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/replication"
	"vermilion/internal/server/engine"
)

// SYNC and PSYNC. A replica that was here before goes on where its link was cut, if the backlog still has what came
// since. Any other gets a snapshot, and then everything that the stream has got since the snapshot began:
//
//	PSYNC ──> follow ──> awaitsSnapshot ──> snapshotRunning ──> receivesFile ──> online  by way of a file
//	               │                               └──────────────────────────────^      straight into the connections
//	               └── +CONTINUE ─────────────────────────────────────────────────^      what was missed

// syncCommand is SYNC, or PSYNC replicationid offset [FAILOVER]; it runs with the gate closed.
func (a *Replicas) syncCommand(s *engine.Session, c *command.Ctx) {
	if s.IsReplica() || s.Monitoring {
		return // without a reply, as in Redis
	}
	if len(c.Args) > 3 && c.Is(3, "failover") && !a.TakeOver(s, c) {
		return
	}
	r := a.asReplica(s)
	switch {
	case a.Failover.State != NoFailover:
		c.Error("NOMASTERLINK Can't SYNC while failing over")
		return
	case a.Conditions.Any(engine.IsCutOff):
		c.Error("NOMASTERLINK Can't SYNC while not connected with my master")
		return
	case len(c.Buf) != 0 || s.Conn.Unsent() != 0:
		c.Error("ERR SYNC and PSYNC are invalid with pending output")
		return
	case r.filter && !r.eof:
		c.Error("ERR Filtered replica requires EOF capability")
		return
	}
	a.Log.Noticef("Replica %s asks for synchronization", r.Label())
	if r.channel {
		r.learn()
	}
	if len(c.Args) == 1 {
		r.old = true
	} else {
		wanted, ok := num.ParseInt(c.Args[2])
		if !ok {
			c.Error(command.ErrNotInteger)
			a.Log.Warningf("Replica %s asks for synchronization but with a wrong offset", r.Label())
			return
		}
		if a.continueReplica(r, c, string(c.Args[1]), wanted) {
			a.Partial++
			return
		}
		if !bytes.HasPrefix(c.Args[1], []byte("?")) {
			a.Refused++
		}
		if r.apart != replication.NotApart && !r.channel {
			a.announceApart(r, c)
			return
		}
	}
	a.Full++
	a.copyToReplica(r, c.W)
}

// continueReplica lets a replica go on that has had everything of the stream id up to the byte wanted, if that is
// possible.
func (a *Replicas) continueReplica(r *Replica, c *command.Ctx, id string, wanted int64) bool {
	st := a.Changes.Stream.State()
	reader, ok := a.Changes.Stream.Follow(id, wanted-1)
	if !ok {
		a.logRefusedReplica(r, &st, id, wanted)
		return false
	}
	r.reader = reader
	if second := a.half(r.secondID); second != nil && second.reader != nil {
		r.follow(besideSnapshot)
		r.joinSnapshot(second)
	} else {
		r.follow(Online)
		r.Acked.CompareAndSwap(-1, 0)
		r.ackedAt.Store(time.Now().Unix())
	}
	if r.psync2 {
		c.Status("CONTINUE " + st.ID)
	} else {
		c.Status("CONTINUE")
	}
	a.Log.Noticef("Partial resynchronization request from %s accepted. Sending %d bytes of backlog starting from offset %d.",
		r.Label(), reader.Behind(), wanted)
	a.CountGoodReplicas()
	r.Conn.WhenSent(r.next)
	return true
}

// logRefusedReplica tells why a replica can't go on where it was.
func (a *Replicas) logRefusedReplica(r *Replica, st *replication.State, id string, wanted int64) {
	name := r.Label()
	switch {
	case strings.HasPrefix(id, "?"):
		a.Log.Noticef("Full resync requested by replica %s", name)
	case !strings.EqualFold(id, st.ID) && !strings.EqualFold(id, st.Former):
		a.Log.Noticef("Partial resynchronization not accepted: Replication ID mismatch (Replica asked for '%s', my replication IDs are "+
			"'%s' and '%s')", id, st.ID, st.Former)
	case !st.Has(id, wanted-1):
		a.Log.Noticef("Partial resynchronization not accepted: Requested offset for second ID was %d, but I can reply up to %d",
			wanted, st.FormerEnd+1)
	default:
		a.Log.Noticef("Unable to partial resync with replica %s for lack of backlog (Replica request was: %d).", name, wanted)
		if wanted > st.Offset {
			a.Log.Warningf("Warning: replica %s tried to PSYNC with an offset that is greater than the master replication offset.", name)
		}
	}
}

// copyToReplica has a replica get a snapshot: the one that is being written for another, a new one, or a later one. The
// gate is closed by w.
func (a *Replicas) copyToReplica(r *Replica, w *keyspace.Worker) {
	cfg, saving := a.Cfg, a.persist.Saving
	r.since = w.Now
	if cfg.ReplDisableTcpNodelay {
		r.Conn.SetNoDelay(false)
	}
	r.follow(awaitsSnapshot)
	a.beginStream()
	switch {
	case r.filter:
		if !r.rdbOnly {
			r.reader = a.Changes.Stream.FollowEnd()
		}
		st := a.Changes.Stream.State()
		r.fullResync(st.ID, st.Offset)
		a.sendFunctions(r)
	case a.sockets != nil:
		a.Log.Noticef("Current BGSAVE has socket target. Waiting for next BGSAVE for SYNC")
	case saving != nil:
		if first := a.firstOfSnapshot(r); first == nil {
			a.Log.Noticef("Can't attach the replica to the current BGSAVE. Waiting for next BGSAVE for SYNC")
		} else {
			st := a.Changes.Stream.State()
			if !r.rdbOnly {
				r.reader, _ = a.Changes.Stream.Follow(st.ID, first.start) // the other's reader keeps what follows
			}
			r.fullResync(st.ID, first.start)
			a.Log.Noticef("Waiting for end of BGSAVE for SYNC")
		}
	case cfg.ReplDisklessSync && r.eof && cfg.ReplDisklessSyncDelay != 0:
		a.Log.Noticef("Delay next BGSAVE for diskless SYNC")
	case a.persist.SnapshotRunning():
		a.Log.Noticef("No BGSAVE in progress, but another BG operation is active. BGSAVE for replication delayed")
	default:
		a.startSync(w)
	}
}

// firstOfSnapshot is a replica for which the running snapshot is written and whose place in the stream another one can
// take as well.
func (a *Replicas) firstOfSnapshot(r *Replica) (first *Replica) {
	a.Each(func(o *Replica) {
		if first == nil && o.State == snapshotRunning && (!o.rdbOnly || r.rdbOnly) {
			first = o
		}
	})
	if r.channel || first == nil || first.eof && !r.eof || first.psync2 && !r.psync2 || r.format() != a.Cfg.RdbVersion {
		return nil
	}
	return first
}

// beginStream begins to keep a backlog, if there is none; the gate must be closed. Changes without a backlog were not
// counted, so the stream gets a new replication ID.
func (a *Replicas) beginStream() {
	if a.Changes.Stream.State().Active {
		return
	}
	a.Changes.Stream.Renew()
	a.Changes.Stream.Begin()
	a.Changes.Hook()
	st := a.Changes.Stream.State()
	a.Log.Noticef("Replication backlog created, my new replication IDs are '%s' and '%s'", st.ID, st.Former)
}

// syncIsDue says whether it is time to begin the snapshot that replicas wait for, the gate being closed. One that goes
// straight to them waits for a while, so that others can have it too.
func (a *Replicas) syncIsDue(now int64) bool {
	cfg, waiting, longest := a.Cfg, 0, int64(0)
	a.Each(func(r *Replica) {
		if r.State == awaitsSnapshot {
			waiting++
			longest = max(longest, now-r.since)
		}
	})
	most := cfg.ReplDisklessSyncMaxReplicas
	return waiting != 0 && !a.persist.SnapshotRunning() &&
		(!cfg.ReplDisklessSync || most > 0 && waiting >= most || longest >= int64(cfg.ReplDisklessSyncDelay)*1000)
}

// startSync begins a snapshot for all replicas that wait for one and read the same version of the format as the first
// of them; the gate must be closed by w and no snapshot be running.
func (a *Replicas) startSync(w *keyspace.Worker) {
	var list []*Replica
	eof, want := true, snapshotKind{}
	a.Each(func(r *Replica) {
		if r.State != awaitsSnapshot {
			return
		}
		kind := r.wants()
		if len(list) == 0 {
			want = kind
		}
		if kind == want {
			list = append(list, r)
			eof = eof && r.eof
		}
	})
	// The file of this server's own data is written in its own version.
	sockets := eof && (a.Cfg.ReplDisklessSync || want.version != a.Cfg.RdbVersion)
	target := "disk"
	if sockets {
		target = "replicas sockets"
	}
	if want.apart {
		target += " (rdb-channel)"
	}
	a.Log.Noticef("Starting BGSAVE for SYNC with target: %s", target)
	st := a.Changes.Stream.State()
	list = slices.DeleteFunc(list, func(r *Replica) bool {
		if !a.place(r) {
			r.KillFromOutside(w, errSync)
			return true
		}
		r.fullResync(st.ID, st.Offset)
		return false
	})
	if len(list) == 0 {
		return
	}
	a.Changes.Replicas.DB = -1 // what follows the snapshot begins with a SELECT
	if sockets {
		a.startSocketSave(w, list, want)
	} else {
		a.persist.StartSave(w)
		a.wanted = a.persist.Saving
		a.fileIsOurs = a.Cfg.RdbDelSyncFiles
	}
	if b := a.persist.Saving; b != nil {
		a.SnapshotBegins(w.Now, b.Done)
	}
}
