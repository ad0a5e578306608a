package server

import (
	"time"

	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/master"
)

// pendingShutdown is a shutdown that waits for replicas to have everything (shutdown-timeout). Clients may read
// meanwhile, but change nothing. It is written with the gate closed.
type pendingShutdown struct {
	flags   config.ShutdownFlags
	clients []*engine.Blocked // the SHUTDOWN commands that wait to hear of a failure

	announced bool // the log tells that a signal's shutdown waits for the initial AOF
}

const shutdownFailed = "ERR Errors trying to SHUTDOWN. Check logs."

// awaitReplicas has the shutdown wait if a replica lacks something, and says whether it does; the gate must be closed
// by w.
func (srv *Server) awaitReplicas(w *keyspace.Worker, f config.ShutdownFlags) bool {
	if f&config.ShutdownNow != 0 || srv.Cfg.ShutdownTimeout == 0 || srv.laggingReplicas(false) == 0 {
		return false
	}
	srv.pending.flags = f
	srv.Lifecycle.ShutdownDeadline.Store(w.Now + int64(srv.Cfg.ShutdownTimeout)*1000)
	if srv.Pause.Kind == engine.NotPaused {
		srv.replicas.RequestAcks()
	}
	srv.PauseClients(engine.PausedByShutdown, engine.PauseWrite, w.Now, engine.NoDeadline)
	srv.Log.Noticef("Waiting for replicas before shutting down.")
	return true
}

// blockForShutdown has the session wait for what becomes of the shutdown. If it succeeds there will be no reply.
func (srv *Server) blockForShutdown(s *engine.Session, c *command.Ctx) {
	s.Block(c, 0)
	s.Blocked.NoUnblock = true
	srv.pending.clients = append(srv.pending.clients, s.Blocked)
}

// pollReplicaWait goes on with a shutdown for which all replicas are ready, or which has waited long enough; the gate
// must be closed by w.
func (srv *Server) pollReplicaWait(w *keyspace.Worker) {
	if w.Now < srv.Lifecycle.ShutdownDeadline.Load() && srv.laggingReplicas(false) != 0 {
		return
	}
	if srv.persist.ShutdownSignal.Load() != 0 && srv.awaitsInitialAOF(srv.pending.flags) {
		return
	}
	if !srv.finishShutdown(w, srv.pending.flags) {
		srv.cancelShutdown(w)
	}
}

// cancelShutdown lets the server go on, and says how many clients waited for the shutdown and got an error; the gate
// must be closed by w.
func (srv *Server) cancelShutdown(w *keyspace.Worker) (ended int) {
	srv.persist.ShutdownSignal.Store(0)
	srv.Lifecycle.ShutdownDeadline.Store(0)
	failed := resp.Writer{Proto: 2}
	failed.Error(shutdownFailed)
	for _, b := range srv.pending.clients {
		if !b.Done {
			b.Done = true
			ended++
			b.Session.Loop.CountError(shutdownFailed, 1)
			b.Session.Loop.MailReply(b, failed.Buf)
		}
	}
	srv.pending.clients, srv.pending.announced = nil, false
	srv.EndPause(engine.PausedByShutdown, w.Now)
	return ended
}

// laggingReplicas counts the replicas that have not told that they have everything; the gate must be closed.
func (srv *Server) laggingReplicas(log bool) (n int) {
	end, now := srv.Changes.Stream.State().Offset, time.Now()
	srv.replicas.Each(func(r *master.Replica) {
		lag := end - max(r.Acked.Load(), 0)
		if lag == 0 {
			return
		}
		n++
		if log {
			srv.Log.Noticef("Lagging replica %s reported offset %d behind master, lag=%d, state=%s.",
				r.Label(), lag, r.LagSec(now), master.ReplicaStateNames[r.State])
		}
	})
	return n
}

// logReplicas tells at the end how many replicas have everything.
func (srv *Server) logReplicas() {
	if all := srv.replicas.Count(); all != 0 {
		srv.Log.Noticef("%d of %d replicas are in sync when shutting down.", all-srv.laggingReplicas(true), all)
	}
}
