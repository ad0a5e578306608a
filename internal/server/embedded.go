package server

import (
	"bytes"
	"context"
	"sync"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
)

// What a server needs that runs inside another program, such as a test. See also Server.Guest.

// MoveClock sets how far the server's time is ahead of the system's. When it returns, keys whose time has come by then
// are gone and commands that have waited for too long have their reply. The server must have been started.
func (srv *Server) MoveClock(offset time.Duration) {
	srv.Space.SetClockOffset(offset)
	var turns sync.WaitGroup
	for _, l := range srv.Loops {
		turns.Add(1)
		if !l.Post(func() {
			defer turns.Done()
			l.Clock.Sync(time.Now(), offset)
			l.HandleTimeouts()
		}) {
			turns.Done()
		}
	}
	turns.Wait()
	expired := make(chan struct{})
	select {
	case <-srv.Cron.Quit:
	case srv.Cron.Calls <- func() {
		srv.Cron.ExpireAll()
		srv.tracking.TrackingCron(srv.Cron.Worker, time.Now())
		close(expired)
	}:
		<-expired
	}
}

// Seed makes what commands choose by chance repeatable, as far as it depends on nothing else: a large collection's
// members lie in an order of this server's own. It must run one event loop.
func (srv *Server) Seed(n uint64) {
	_ = srv.WithGate(func(w *keyspace.Worker) { // fails once the server has ended
		w.CloseGate()
		defer w.OpenGate()
		srv.Space.Seed(n)
	})
}

// Shutdown does what SHUTDOWN does, but does not wait for replicas; Stop has to follow. It returns false if the data
// could not be saved.
func (srv *Server) Shutdown(save bool) bool {
	flags := config.ShutdownNosave
	if save {
		flags = config.ShutdownSave
	}
	_ = srv.WithGate(func(w *keyspace.Worker) { // fails once the server has ended
		w.CloseGate()
		defer w.OpenGate()
		w.Now = srv.Space.Now().UnixMilli()
		if srv.persist.Quiescent() {
			srv.finishShutdown(w, flags)
		}
	})
	return srv.Lifecycle.Exiting.Load()
}

// Read calls f with a function that runs commands which read data, on the database of an index. Nothing changes
// meanwhile.
func (srv *Server) Read(f func(run func(db int, args ...string) (resp.Value, error))) {
	_ = srv.WithGate(func(w *keyspace.Worker) { // fails once the server has ended
		w.CloseGate()
		defer w.OpenGate()
		w.Now = srv.Space.Now().UnixMilli()
		f(func(db int, args ...string) (resp.Value, error) {
			c := command.Ctx{W: w, Cfg: srv.Cfg, DB: srv.Space.DB(db), Shared: srv.Shared, Row: cmdtable.Lookup([]byte(args[0]))}
			c.Proto = 2
			for _, a := range args {
				c.Args = append(c.Args, []byte(a))
			}
			for _, ref := range c.Row.RoutingKeys(c.Args, nil) {
				c.Keys = append(c.Keys, srv.Space.Key(c.Args[ref.Pos]))
			}
			srv.Handler(c.Row)(&c)
			return resp.NewReader(bytes.NewReader(c.Buf)).Read()
		})
	})
}

// Release ends after Stop what still works for the server, and gives the memory of the data back, for a process that
// goes on. The server must not be used any more. A snapshot or backup that is still being written is cut short, the
// append-only file is closed, and data that is still being loaded is waited for. Only the first call does something.
func (srv *Server) Release() { srv.released.Do(srv.release) }

func (srv *Server) release() {
	srv.persist.Starting.Lock()
	defer srv.persist.Starting.Unlock()
	w := srv.Space.NewWorker()
	w.Exclusively(srv.persist.ShutdownBackup)
	srv.persist.CloseGateAfterSnapshots(w, context.Background())
	srv.persist.CloseAOF()
	srv.Space.Release(w)
}
