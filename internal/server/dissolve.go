package server

import (
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/server/engine"
)

// raftDissolve implements RAFT DISSOLVE, with the gate held exclusively. It is a shutdown that leaves the files of a
// single server: the data, then the users and settings, and last no Raft node. After a crash in between, the server
// either is still a node, or refuses to start until raft-dir is out of the way.
func (srv *Server) raftDissolve(s *engine.Session, c *command.Ctx) {
	writeFiles, err := srv.prepareDissolution()
	if err != nil {
		c.Error(srv.group.ErrorReply(err))
		return
	}
	hasExited := srv.finishShutdownWith(c.W, config.ShutdownSave|config.ShutdownNow, exitSteps{
		afterSave: func() bool {
			if err = writeFiles(); err != nil {
				return false
			}
			srv.group.Dissolve()
			return true
		},
		beforeExit: func() { // give the reply time to leave
			for deadline := time.Now().Add(time.Second); !s.IsClosed() && time.Now().Before(deadline); {
				time.Sleep(time.Millisecond)
			}
		},
	})
	switch {
	case hasExited:
		srv.Log.Warningf("The Raft group has been dissolved. The next start is that of a single server.")
		c.OK()
		s.CloseAfterReply()
	case err != nil:
		c.Error("ERR writing the configuration: " + logfile.Strerror(err))
	default:
		c.Error("ERR the data could not be saved; see the log")
	}
}

// prepareDissolution returns the function that writes the configuration of a single server, or why there can be none.
func (srv *Server) prepareDissolution() (writeFiles func() error, err error) {
	if err := srv.group.CheckDissolve(); err != nil {
		return nil, err
	}
	return srv.admin.PrepareStandalone()
}
