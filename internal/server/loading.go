package server

import (
	"path/filepath"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/persistence"
)

// dataSource records which files to load at startup. The server accepts clients before it loads its data. Without this
// record, a client that changes appendonly or dbfilename could make the server load the wrong files, or none.
type dataSource struct {
	rdb    string // path of the RDB file
	useAOF bool   // load the AOF instead, if it exists
}

func (srv *Server) recordDataSource() {
	srv.source = dataSource{rdb: filepath.Join(srv.Cfg.Dir(), srv.Cfg.Dbfilename), useAOF: srv.Cfg.Appendonly}
}

// LoadData loads the data and opens the AOF. It must be called after Start. Until it succeeds, clients get the LOADING
// error, and the server does not overwrite its RDB file or AOF. Any error that it returns has already been logged.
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
		err = srv.persist.LoadRDBAtStart(state, path)
		if srv.persist.Loaded.Keys != 0 && useAOF {
			srv.Log.Warningf("No append-only file found. Creating one from the data in the RDB file.")
		}
	}
	srv.persist.AOF.Owned = useAOF
	if err == nil && useAOF {
		err = srv.persist.StartAOF()
		if srv.Lifecycle.Exiting.Load() { // a shutdown may have aborted writing the AOF, which is not a startup error
			err = nil
		} else if err != nil {
			srv.Log.Warningf("Can't open the append-only file: %s", logfile.Strerror(err))
		}
	}
	if err != nil {
		return err
	}
	w.Exclusively(func() {
		if srv.Lifecycle.Exiting.Load() { // a shutdown began during loading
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

// startReplication connects to the configured master, if any, once the data is loaded. The gate (the global big-reader
// lock) must be held exclusively.
func (srv *Server) startReplication() {
	srv.ApplyExpiryMode()
	// report readiness first, so that it does not overwrite a later status about the link to the master
	srv.NotifyReady()
	if srv.IsReplica() {
		srv.Changes.SetIsMaster(false)
		srv.replicaRole.StartReplicating()
	}
}

// NotifyReady notifies the process supervisor that the server accepts clients. LoadData calls it; a Sentinel, which
// loads no data, calls it directly.
func (srv *Server) NotifyReady() {
	status := "STATUS=Ready to accept connections"
	if srv.IsReplica() {
		status += " in read-only mode. Waiting for MASTER <-> REPLICA sync"
	}
	srv.Process.NotifySupervisor(status)
	srv.Process.NotifySupervisor("READY=1")
}
