package server

import (
	"bytes"
	"context"
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/persistence"
)

// This file supports a server that is embedded in another program, such as a test. See also Server.Embedded.

// MoveClock sets the offset of the server's clock from the system clock. Before it returns, it deletes the keys that
// have expired by the new time, and replies to blocked commands that have timed out. The server must have been started.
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

// Seed seeds the random number generators of commands such as SPOP, to make their results reproducible. The server must
// have a single event loop. Seed does not affect the order of a large collection's hash table, so results that depend
// on that order still differ between servers.
func (srv *Server) Seed(n uint64) {
	_ = srv.WithGate(func(w *keyspace.Worker) { // fails only after Stop
		w.CloseGate()
		defer w.OpenGate()
		srv.Space.Seed(n)
	})
}

// Stall keeps the users of the keyspace, and Raft, from running until resume is closed. It simulates a stopped process,
// and returns at once.
func (srv *Server) Stall(resume <-chan struct{}) {
	go crash.Guarded(func() { srv.Space.NewWorker().Exclusively(func() { <-resume }) })()
	if srv.group != nil {
		go crash.Guarded(func() { srv.group.Stall(resume) })()
	}
}

// Shutdown is like SHUTDOWN, but does not wait for replicas. It returns false if the data could not be saved. The
// caller must call Stop afterwards.
func (srv *Server) Shutdown(save bool) bool {
	flags := config.ShutdownNosave
	if save {
		flags = config.ShutdownSave
	}
	_ = srv.WithGate(func(w *keyspace.Worker) { // fails only after Stop
		w.CloseGate()
		defer w.OpenGate()
		w.ReadClock()
		if srv.persist.Quiescent() {
			srv.finishShutdown(w, flags)
		}
	})
	return srv.Lifecycle.Exiting.Load()
}

// Read calls fn with the gate held exclusively. fn receives a function that executes a read-only command on a given
// database.
func (srv *Server) Read(fn func(run func(db int, args ...string) (resp.Value, error))) {
	_ = srv.WithGate(func(w *keyspace.Worker) { // fails only after Stop
		w.CloseGate()
		defer w.OpenGate()
		w.ReadClock()
		fn(func(db int, args ...string) (resp.Value, error) {
			row := cmdtable.Lookup([]byte(args[0]))
			c := command.Ctx{W: w, Cfg: srv.Cfg, DB: srv.Space.DB(db), Shared: srv.Shared, Row: row}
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

// Release frees the data of a stopped server, for a process that keeps running. It aborts any snapshot or backup in
// progress, closes the AOF, and waits for loading to end. The server must not be used afterwards. Further calls do
// nothing.
func (srv *Server) Release() { srv.released.Do(srv.release) }

func (srv *Server) release() {
	srv.persist.Starting.Lock()
	defer srv.persist.Starting.Unlock()
	w := srv.Space.NewWorker()
	w.Exclusively(srv.persist.ShutdownBackup)
	srv.persist.CloseGateAfterSnapshots(w, context.Background())
	srv.persist.CloseFiles(persistence.ExitAbruptly, false)
	srv.Space.Release(w)
	if srv.tier != nil {
		srv.tier.Close()
	}
}
