package server

import (
	"path/filepath"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/persistence"
)

// source is where the data of a start comes from. Clients may change appendonly and dbfilename as soon as the server
// listens, which is before it loads the data. That must not have it begin with other files, or with none.
type source struct {
	rdb    string // path
	logged bool   // by an append-only file, if there is one
}

func (srv *Server) noteSource() {
	srv.source = source{rdb: filepath.Join(srv.Cfg.Dir(), srv.Cfg.Dbfilename), logged: srv.Cfg.Appendonly}
}

// LoadData reads the data at the start, after Start, and begins the append-only file. Until it has succeeded clients
// get LOADING, and nothing on disk is replaced. What goes wrong has been logged.
func (srv *Server) LoadData() error {
	srv.persist.Starting.Lock()
	defer srv.persist.Starting.Unlock()
	w := srv.persist.Loaders[0]
	state := &persistence.Loading{LoadState: engine.LoadState{Began: time.Now()}, Functions: srv.scripts.Lua.Libraries}
	path, logged := srv.source.rdb, srv.source.logged
	var preload bool
	var err error
	w.Alone(func() {
		srv.persist.ChangeLoading(state)
		preload, err = srv.persist.OpenAtStart(logged)
	})
	if err != nil {
		return err
	}
	switch {
	case preload:
		err = srv.persist.LoadPreloadFile(state)
	case logged && srv.persist.AOF.Set.Exists():
		err = srv.persist.LoadAOFAtStart(state)
	default:
		if err = srv.persist.LoadRDBAtStart(state, path); srv.persist.Loaded.Keys != 0 && logged {
			srv.Log.Warningf("There is no append-only file yet. It begins with the data of the RDB file.")
		}
	}
	srv.persist.AOF.Owned = logged
	if err == nil && logged {
		if err = srv.persist.StartAOF(); srv.Exiting.Load() { // which may have cut it short
			err = nil
		} else if err != nil {
			srv.Log.Warningf("Can't open the append-only file: %s", logfile.Strerror(err))
		}
	}
	if err != nil {
		return err
	}
	w.Alone(func() {
		if srv.Exiting.Load() { // SHUTDOWN or a signal came first
			return
		}
		srv.persist.ChangeLoading(nil)
		srv.followAtStart()
		if srv.membership.Node != nil {
			srv.membership.Node.Join(w)
		}
	})
	return nil
}

// followAtStart begins to follow the master of the configuration, when the data is loaded; the gate must be closed.
func (srv *Server) followAtStart() {
	srv.ApplyExpiryMode()
	srv.TellReady() // before there is something to tell about the master
	if srv.IsReplica() {
		srv.Changes.SetIsMaster(false)
		srv.master.StartReplicating()
	}
}

// TellReady tells the supervisor that clients are served, as LoadData does; a Sentinel has no data to load.
func (srv *Server) TellReady() {
	status := "STATUS=Ready to accept connections"
	if srv.IsReplica() {
		status += " in read-only mode. Waiting for MASTER <-> REPLICA sync"
	}
	srv.Supervisor(status)
	srv.Supervisor("READY=1")
}
