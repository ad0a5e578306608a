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

// This file implements SYNC and PSYNC. A reconnecting replica resumes at its offset if the backlog still covers that
// offset. Any other replica receives a snapshot, followed by the stream from the snapshot's offset:
//
//	PSYNC ──> register ──> waitSnapshot ──> snapshotRunning ──> sendingFile ──> Online  disk-based
//	               │                               └────────────────────────────^       diskless
//	               └── +CONTINUE ───────────────────────────────────────────────^       partial resynchronization

// syncCommand implements SYNC and PSYNC replicationid offset [FAILOVER]. It runs with the gate held exclusively.
func (a *Master) syncCommand(s *engine.Session, c *command.Ctx) {
	if s.IsReplica() || s.IsMonitor() {
		return // no reply, as in Redis
	}
	if len(c.Args) > 3 && c.Is(3, "failover") && !a.TakeOver(s, c) {
		return
	}
	r := a.asReplica(s)
	switch {
	case a.Failover.State != NoFailover:
		c.Error("NOMASTERLINK Can't SYNC while failing over")
		return
	case a.Conditions.Any(engine.MasterLinkDown):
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
	if r.rdbChannel {
		r.inheritOptions()
	}
	if len(c.Args) == 1 {
		r.legacySync = true
	} else {
		wanted, ok := num.ParseInt(c.Args[2])
		if !ok {
			c.Error(command.ErrNotInteger)
			a.Log.Warningf("Replica %s asks for synchronization but with a wrong offset", r.Label())
			return
		}
		if a.tryPartialResync(r, c, string(c.Args[1]), wanted) {
			a.PartialSyncs++
			return
		}
		if !bytes.HasPrefix(c.Args[1], []byte("?")) {
			a.RejectedPartialSyncs++
		}
		if r.dualChannel != replication.SingleChannel && !r.rdbChannel {
			a.replyDualChannel(r, c)
			return
		}
	}
	a.FullSyncs++
	a.requestFullSync(r, c.W)
}

// tryPartialResync attempts a partial resynchronization and reports whether it succeeded. id and wanted are the
// arguments of PSYNC, so wanted is the 1-based number of the first missing byte.
func (a *Master) tryPartialResync(r *Replica, c *command.Ctx, id string, wanted int64) bool {
	st := a.Changes.Stream.State()
	reader, ok := a.Changes.Stream.ReaderAt(id, wanted-1)
	if !ok {
		a.logPartialResyncFailure(r, &st, id, wanted)
		return false
	}
	r.reader = reader
	if second := a.findUnpaired(r.rdbChannelID); second != nil && second.reader != nil {
		r.register(streamingDuringSnapshot)
		r.joinSnapshot(second)
	} else {
		r.register(Online)
		r.Acked.CompareAndSwap(-1, 0)
		r.ackedAt.Store(time.Now().Unix())
	}
	if r.psync2 {
		c.Status("CONTINUE " + st.ID)
	} else {
		c.Status("CONTINUE")
	}
	a.Log.Noticef("Partial resynchronization request from %s accepted. Sending %d bytes of backlog starting from offset %d.",
		r.Label(), reader.Unread(), wanted)
	a.CountGoodReplicas()
	r.Conn.WhenSent(r.next)
	return true
}

// logPartialResyncFailure logs why a partial resynchronization is not possible.
func (a *Master) logPartialResyncFailure(r *Replica, st *replication.State, id string, wanted int64) {
	name := r.Label()
	switch {
	case strings.HasPrefix(id, "?"):
		a.Log.Noticef("Full resync requested by replica %s", name)
	case !strings.EqualFold(id, st.ID) && !strings.EqualFold(id, st.PrevID):
		a.Log.Noticef("Partial resynchronization not accepted: Replication ID mismatch (Replica asked for '%s', my replication IDs are "+
			"'%s' and '%s')", id, st.ID, st.PrevID)
	case !st.HasPrefix(id, wanted-1):
		a.Log.Noticef("Partial resynchronization not accepted: Requested offset for second ID was %d, but I can reply up to %d",
			wanted, st.PrevEnd+1)
	default:
		a.Log.Noticef("Unable to partial resync with replica %s for lack of backlog (Replica request was: %d).", name, wanted)
		if wanted > st.Offset {
			a.Log.Warningf("Warning: replica %s tried to PSYNC with an offset that is greater than the master replication offset.", name)
		}
	}
}

// requestFullSync arranges a full synchronization. The replica joins the running snapshot, starts a new one, or waits
// for a later one. w holds the gate exclusively.
func (a *Master) requestFullSync(r *Replica, w *keyspace.Worker) {
	cfg, saving := a.Cfg, a.persist.Saving
	r.since = w.Now
	if cfg.ReplDisableTcpNodelay {
		r.Conn.SetNoDelay(false)
	}
	r.register(waitSnapshot)
	a.createBacklog()
	switch {
	case r.filter:
		if !r.rdbOnly {
			r.reader = a.Changes.Stream.ReaderAtEnd()
		}
		st := a.Changes.Stream.State()
		r.fullResync(st.ID, st.Offset)
		a.sendFunctions(r)
	case a.diskless != nil:
		a.Log.Noticef("Current BGSAVE has socket target. Waiting for next BGSAVE for SYNC")
	case saving != nil:
		if first := a.findJoinableReplica(r); first == nil {
			a.Log.Noticef("Can't attach the replica to the current BGSAVE. Waiting for next BGSAVE for SYNC")
		} else {
			st := a.Changes.Stream.State()
			if !r.rdbOnly {
				// the other replica's reader has retained the stream from this offset
				r.reader, _ = a.Changes.Stream.ReaderAt(st.ID, first.start)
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

// findJoinableReplica returns a replica whose running snapshot and stream offset r can share, or nil.
func (a *Master) findJoinableReplica(r *Replica) (first *Replica) {
	a.Each(func(o *Replica) {
		if first == nil && o.State == snapshotRunning && (!o.rdbOnly || r.rdbOnly) {
			first = o
		}
	})
	if r.rdbChannel || first == nil || first.eof && !r.eof || first.psync2 && !r.psync2 || r.rdbVersion() != a.Cfg.RdbVersion {
		return nil
	}
	return first
}

// createBacklog creates the backlog if there is none. Writes made without a backlog are missing from the stream, so the
// stream gets a new replication ID. The gate must be held exclusively.
func (a *Master) createBacklog() {
	if a.Changes.Stream.State().Active {
		return
	}
	a.Changes.Stream.ResetHistory()
	a.Changes.Stream.CreateBacklog()
	a.Changes.UpdateReplicaSink()
	st := a.Changes.Stream.State()
	a.Log.Noticef("Replication backlog created, my new replication IDs are '%s' and '%s'", st.ID, st.PrevID)
}

// syncIsDue reports whether to start the snapshot that replicas are waiting for. A diskless transfer is delayed by
// repl-diskless-sync-delay, so that more replicas can share it. The gate must be held exclusively.
func (a *Master) syncIsDue(now int64) bool {
	cfg, waiting, longest := a.Cfg, 0, int64(0)
	a.Each(func(r *Replica) {
		if r.State == waitSnapshot {
			waiting++
			longest = max(longest, now-r.since)
		}
	})
	maxReplicas := cfg.ReplDisklessSyncMaxReplicas
	return waiting != 0 && !a.persist.SnapshotRunning() &&
		(!cfg.ReplDisklessSync || maxReplicas > 0 && waiting >= maxReplicas || longest >= int64(cfg.ReplDisklessSyncDelay)*1000)
}

// startSync starts a snapshot for all waiting replicas that need the same snapshotKind as the first one. w must hold
// the gate exclusively, and no snapshot may be running.
func (a *Master) startSync(w *keyspace.Worker) {
	var list []*Replica
	eof, want := true, snapshotKind{}
	a.Each(func(r *Replica) {
		if r.State != waitSnapshot {
			return
		}
		kind := r.requiredKind()
		if len(list) == 0 {
			want = kind
		}
		if kind == want {
			list = append(list, r)
			eof = eof && r.eof
		}
	})
	// The RDB file on disk always uses the configured version, so any other version requires a diskless transfer.
	sockets := eof && (a.Cfg.ReplDisklessSync || want.version != a.Cfg.RdbVersion)
	target := "disk"
	if sockets {
		target = "replicas sockets"
	}
	if want.dualChannel {
		target += " (rdb-channel)"
	}
	a.Log.Noticef("Starting BGSAVE for SYNC with target: %s", target)
	st := a.Changes.Stream.State()
	list = slices.DeleteFunc(list, func(r *Replica) bool {
		if !a.attachReader(r) {
			r.KillAsync(w, errSync)
			return true
		}
		r.fullResync(st.ID, st.Offset)
		return false
	})
	if len(list) == 0 {
		return
	}
	a.Changes.Replicas.DB = -1 // the stream after the snapshot must start with a SELECT
	if sockets {
		a.startDisklessTransfer(w, list, want)
	} else {
		a.persist.StartSave(w)
		a.syncSnapshot = a.persist.Saving
		a.fileIsForSync = a.Cfg.RdbDelSyncFiles
	}
	if b := a.persist.Saving; b != nil {
		a.SnapshotBegins(w.Now, b.Done)
	}
}
