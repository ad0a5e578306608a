package server

import (
	"path/filepath"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/persistence"
)

// dataSource is where the data of a start comes from. Clients may change appendonly and dbfilename as soon as the
// server listens, which is before it loads the data. That must not have it begin with other files, or with none.
type dataSource struct {
	rdb    string // path
	useAOF bool   // by an append-only file, if there is one
}

func (srv *Server) recordDataSource() {
	srv.source = dataSource{rdb: filepath.Join(srv.Cfg.Dir(), srv.Cfg.Dbfilename), useAOF: srv.Cfg.Appendonly}
}

// LoadData reads the data at the start, after Start, and begins the append-only file. Until it has succeeded clients
// get LOADING, and nothing on disk is replaced. What goes wrong has been logged.
func (srv *Server) LoadData() error {
	srv.persist.Starting.Lock()
	defer srv.persist.Starting.Unlock()
	w := srv.persist.Loaders[0]
	state := &persistence.Loading{LoadState: engine.LoadState{Began: time.Now()}, Functions: srv.scripts.Lua.Libraries}
	path, useAOF := srv.source.rdb, srv.source.useAOF
	var preload bool
	var err error
	w.Exclusively(func() {
		srv.persist.ChangeLoading(state)
		preload, err = srv.persist.OpenAtStart(useAOF)
	})
	if err != nil {
		return err
	}
	switch {
	case preload:
		err = srv.persist.LoadPreloadFile(state)
	case useAOF && srv.persist.AOF.Set.Exists():
		err = srv.persist.LoadAOFAtStart(state)
	default:
		if err = srv.persist.LoadRDBAtStart(state, path); srv.persist.Loaded.Keys != 0 && useAOF {
			srv.Log.Warningf("There is no append-only file yet. It begins with the data of the RDB file.")
		}
	}
	srv.persist.AOF.Owned = useAOF
	if err == nil && useAOF {
		if err = srv.persist.StartAOF(); srv.Lifecycle.Exiting.Load() { // which may have cut it short
			err = nil
		} else if err != nil {
			srv.Log.Warningf("Can't open the append-only file: %s", logfile.Strerror(err))
		}
	}
	if err != nil {
		return err
	}
	w.Exclusively(func() {
		if srv.Lifecycle.Exiting.Load() { // SHUTDOWN or a signal came first
			return
		}
		srv.persist.ChangeLoading(nil)
		srv.startReplication()
		if srv.membership.Node != nil {
			srv.membership.Node.Join(w)
		}
	})
	return nil
}

// startReplication begins to follow the master of the configuration, when the data is loaded; the gate must be closed.
func (srv *Server) startReplication() {
	srv.ApplyExpiryMode()
	srv.NotifyReady() // before there is something to tell about the master
	if srv.IsReplica() {
		srv.Changes.SetIsMaster(false)
		srv.master.StartReplicating()
	}
}

// NotifyReady tells the supervisor that clients are served, as LoadData does; a Sentinel has no data to load.
func (srv *Server) NotifyReady() {
	status := "STATUS=Ready to accept connections"
	if srv.IsReplica() {
		status += " in read-only mode. Waiting for MASTER <-> REPLICA sync"
	}
	srv.Process.NotifySupervisor(status)
	srv.Process.NotifySupervisor("READY=1")
}
