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
	heard  chan []byte // what the client sends; reading pauses until it has been taken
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
		client: s, call: resp.AppendCommandArgs(nil, c.Args), heard: make(chan []byte, 1), ctx: ctx, cancel: cancel,
		origin: debugOrigin{user: s.User.Name, db: s.DB.Index, proto: s.Proto},
	}
	s.Tunnel = d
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

// Hear implements Tunnel.
func (d *copyDebugger) Hear(in []byte) (consumed int) {
	d.client.Conn.PauseRead()
	d.heard <- bytes.Clone(in)
	return len(in)
}

// run is the session, on a goroutine of its own.
func (d *copyDebugger) run() {
	defer d.cancel()
	srv := d.srv
	double, err := d.double()
	if err != nil {
		d.post(func(s *engine.Session) {
			s.Push(fmt.Appendf(nil, "-ERR Can't copy the data to debug the script: %v\r\n", err))
		})
	} else {
		srv.Log.Warningf("A copy of the data was made to debug a script")
		d.tunnel(double)
		double.Stop()
		double.Release()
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
		if !d.client.Gone {
			f(d.client)
		}
	})
}

// tunnel connects the client with the copy until one of them ends.
func (d *copyDebugger) tunnel(double *Server) {
	near, far := net.Pipe()
	defer near.Close()
	if double.Poll.Adopt(far, &d.origin) != nil {
		return
	}
	go func() {
		defer crash.Guard()
		defer near.Close()
		for said := d.call; ; {
			if _, err := near.Write(said); err != nil {
				return
			}
			select {
			case <-d.ctx.Done():
				return
			case said = <-d.heard:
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

// double makes a server with a copy of the data. It listens nowhere.
func (d *copyDebugger) double() (*Server, error) {
	b, cfg, users, err := d.begin()
	if err != nil {
		return nil, err
	}
	srv := d.srv
	in, out := io.Pipe()
	go srv.copyData(b, out)
	double, err := New(cfg, srv.Log)
	if err != nil {
		in.CloseWithError(err)
		return nil, err
	}
	double.Guest = true
	double.Commands = srv.Commands
	_, err = double.Users.Replace("", users)
	if err == nil {
		_, err = snapshot.Load(double.Space, in, snapshot.LoadOptions{
			Cfg: cfg, Workers: double.persist.Loaders,
			Function: func(code string) error {
				return double.scripts.LoadLibrary(double.persist.Loaders[0], double.scripts.Lua.Libraries, code, false)
			},
		})
	}
	in.CloseWithError(err)
	if err == nil {
		double.persist.SetLoading(nil)
		err = double.open()
	}
	if err != nil {
		double.Release()
		return nil, err
	}
	double.Cron.Start()
	return double, nil
}

// begin waits until no other snapshot runs and begins one. Configuration and users are those of the same moment.
func (d *copyDebugger) begin() (b *persistence.BackgroundSave, cfg *config.Config, users string, err error) {
	srv := d.srv
	for ; b == nil && err == nil; time.Sleep(time.Millisecond) {
		if d.ctx.Err() != nil {
			return nil, nil, "", d.ctx.Err()
		}
		err = srv.Look(func(w *keyspace.Worker) {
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

// Become implements Newcomer: it makes the session of a copyDebugger's server from what is known of the client.
func (from *debugOrigin) Become(s *engine.Session) {
	s.DB, s.Proto, s.Debugs = s.Loop.Engine.Space.DB(from.db), from.proto, engine.DebugsAsCopy
	if user := s.Loop.Engine.Users.Get(from.user); user != nil {
		s.User, s.Authenticated = user, true
	}
}
