package server

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/persistence"
)

// copyDebugger is SCRIPT DEBUG YES at work: a script is debugged in a second server inside this process, on a copy of
// the data. So no other client waits for it, and what the script changes goes with the copy:
//
//	client ─> session ── heard ──> tunnel ─> the only session of the copy: EVAL, under SCRIPT DEBUG SYNC
//	client <─ session <─ post ──── tunnel <──┘
//	          keyspace ─ snapshot ─────────> keyspace of the copy
type copyDebugger struct {
	srv    *Server
	size   int64 // what reserveCopy has returned
	client *engine.Session
	origin debugOrigin
	call   []byte      // EVAL with its arguments
	input  chan []byte // what the client sends; reading pauses until it has been taken
	ctx    context.Context
	cancel context.CancelFunc // the client has gone
}

// debugOrigin is what the session in the copy takes over from the client's.
type debugOrigin struct {
	user      string
	db, proto int
}

// debugInCopy runs a command with a script in a copy of the server. From now on the connection is the debugger's, and
// ends with it.
func (srv *Server) debugInCopy(s *engine.Session, c *command.Ctx) {
	if !c.MayBlock() {
		c.Error("ERR Scripts of a transaction can only be debugged with SCRIPT DEBUG SYNC")
		return
	}
	size, ok := srv.reserveCopy()
	if !ok {
		c.Error("ERR Not enough memory for another copy of the data. Use SCRIPT DEBUG SYNC")
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	d := &copyDebugger{
		srv:    srv,
		size:   size,
		client: s, call: resp.AppendCommandArgs(nil, c.Args), input: make(chan []byte, 1), ctx: ctx, cancel: cancel,
		origin: debugOrigin{user: s.User.Name, db: s.DB.Index, proto: s.Proto},
	}
	s.Roles.Tunnel = d
	go crash.Guarded(d.run)()
	s.Conn.ResumeRead() // what came behind the command is for the debugger
}

// copyOverhead is about what a server without data takes.
const copyOverhead = 8 << 20

// reserveCopy reserves the memory for a copy of the data, and returns its size. All copies together have the budget of
// one command. Without maxmemory that is raised by the size of the data, so that there is room for one copy.
func (srv *Server) reserveCopy() (size int64, ok bool) {
	data := srv.Space.UsedMemory()
	b := srv.Cfg.NewBudget()
	if srv.Cfg.Maxmemory == 0 {
		b.AllowMemory(int(data))
	}
	size = data + copyOverhead
	all := srv.debugCopies.Add(size)
	if !b.Alloc(int(all)) {
		srv.debugCopies.Add(-size)
		return 0, false
	}
	return size, true
}

// Leave implements Tunnel.
func (d *copyDebugger) Leave() { d.cancel() }

// Receive implements Tunnel.
func (d *copyDebugger) Receive(in []byte) (consumed int) {
	d.client.Conn.PauseRead()
	d.input <- bytes.Clone(in)
	return len(in)
}

// run is the session, on a goroutine of its own.
func (d *copyDebugger) run() {
	defer d.cancel()
	srv := d.srv
	clone, err := d.newClone()
	if err != nil {
		d.post(func(s *engine.Session) {
			s.Push(fmt.Appendf(nil, "-ERR Can't copy the data to debug the script: %v\r\n", err))
		})
	} else {
		srv.Log.Warningf("A copy of the data was made to debug a script")
		d.tunnel(clone)
		clone.Stop()
		clone.Release()
		srv.Log.Warningf("The script has been debugged, and the copy of the data is gone")
	}
	srv.debugCopies.Add(-d.size)
	d.post((*engine.Session).CloseAfterReply)
}

// post has f called inside the gate, on the client's loop, unless the client has gone.
func (d *copyDebugger) post(f func(s *engine.Session)) {
	d.client.Post(func() {
		d.client.Loop.Enter()
		defer d.client.Loop.Leave()
		if !d.client.IsClosed() {
			f(d.client)
		}
	})
}

// tunnel connects the client with the copy until one of them ends.
func (d *copyDebugger) tunnel(clone *Server) {
	near, far := net.Pipe()
	defer near.Close()
	if clone.Poll.Adopt(far, &d.origin) != nil {
		return
	}
	go func() {
		defer crash.Guard()
		defer near.Close()
		for data := d.call; ; {
			if _, err := near.Write(data); err != nil {
				return
			}
			select {
			case <-d.ctx.Done():
				return
			case data = <-d.input:
				d.post(func(s *engine.Session) { s.Conn.ResumeRead() })
			}
		}
	}()
	for buf := make([]byte, 16<<10); ; {
		n, err := near.Read(buf)
		if err != nil {
			return
		}
		text := bytes.Clone(buf[:n])
		d.post(func(s *engine.Session) { s.Push(text) })
	}
}

// newClone makes a server with a copy of the data. It listens nowhere.
func (d *copyDebugger) newClone() (*Server, error) {
	b, cfg, users, err := d.beginSnapshot()
	if err != nil {
		return nil, err
	}
	srv := d.srv
	in, out := io.Pipe()
	go srv.copyData(b, out)
	clone, err := New(cfg, srv.Log)
	if err != nil {
		in.CloseWithError(err)
		return nil, err
	}
	clone.Guest = true
	clone.Commands = srv.Commands
	_, err = clone.Users.Replace("", users)
	if err == nil {
		_, err = snapshot.Load(clone.Space, in, snapshot.LoadOptions{
			Cfg: cfg, Workers: clone.persist.Loaders,
			Function: func(code string) error {
				return clone.scripts.LoadLibrary(clone.persist.Loaders[0], clone.scripts.Lua.Libraries, code, false)
			},
		})
	}
	in.CloseWithError(err)
	if err == nil {
		clone.persist.SetLoading(nil)
		err = clone.startLoops()
	}
	if err != nil {
		clone.Release()
		return nil, err
	}
	clone.Cron.Start()
	return clone, nil
}

// beginSnapshot waits until no other snapshot runs and begins one. Configuration and users are those of the same
// moment.
func (d *copyDebugger) beginSnapshot() (b *persistence.BackgroundSave, cfg *config.Config, users string, err error) {
	srv := d.srv
	for ; b == nil && err == nil; time.Sleep(time.Millisecond) {
		if d.ctx.Err() != nil {
			return nil, nil, "", d.ctx.Err()
		}
		err = srv.WithGate(func(w *keyspace.Worker) {
			w.CloseGate()
			defer w.OpenGate()
			if srv.persist.SnapshotRunning() || !srv.persist.Quiescent() {
				return
			}
			w.Now = srv.Space.Now().UnixMilli()
			o := snapshot.Options(srv.Cfg, rdb.Version)
			b = srv.persist.BeginSnapshot(snapshot.NewSaver(srv.Space, w, srv.Cfg, srv.persist.FileInfo(), o))
			cfg, users = srv.Cfg.Copy(), srv.Users.Text()
		})
	}
	if err == nil {
		context.AfterFunc(d.ctx, func() {
			defer crash.Guard()
			b.Cancel()
		})
		cfg.IoThreads, cfg.Save, cfg.Appendonly, cfg.ClusterEnabled = 1, nil, false, false
		cfg.Databases = srv.Space.Databases() // a cluster has a parameter of its own for them
	}
	return b, cfg, users, err
}

// copyData passes a snapshot to the copy of the server, on a goroutine of its own.
func (srv *Server) copyData(b *persistence.BackgroundSave, out *io.PipeWriter) {
	defer crash.Guard()
	err := srv.persist.WriteSnapshot(b, func(p []byte) error {
		_, err := out.Write(p)
		return err
	})
	out.CloseWithError(err)
	srv.persist.EndSnapshot(b)
}

// InitSession implements Newcomer: it makes the session of a copyDebugger's server from what is known of the client.
func (from *debugOrigin) InitSession(s *engine.Session) {
	s.DB, s.Proto, s.Settings.ScriptDebug = s.Loop.Engine.Space.DB(from.db), from.proto, engine.ScriptDebugInClone
	if user := s.Loop.Engine.Users.Get(from.user); user != nil {
		s.User, s.Auth.Authenticated = user, true
	}
}
