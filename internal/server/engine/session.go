package engine

import (
	"errors"
	"fmt"
	"unsafe"

	"vermilion/internal/acl"
	"vermilion/internal/base/logfile"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/propagate"
)

// Session is one client. It belongs to its loop; see the package's rules.
type Session struct {
	ID int64

	Loop   *Loop
	Conn   *netpoll.Conn
	slot   int // index in Loop.Sessions
	Parser resp.Parser
	DB     *keyspace.DB
	Proto  int
	Name   []byte
	Lib    Library

	lends      bool  // large values are sent from where they lie
	fd         int   // of the socket, for CLIENT LIST
	created    int64 // Unix ms
	LastActive int64 // Unix ms
	LastRow    *cmdtable.Row

	User          *acl.User
	Authenticated bool
	Colleague     bool            // the client is another node of the cluster, and has shown its secret
	Internal      bool            // such a node that has come in at the bus port; it is not counted as a client
	checked       *keyspace.Scope // what Check saw last; only in the invariants build
	Closing       bool            // no further commands: QUIT, a protocol error, CLIENT KILL
	Gone          bool            // off the list of clients
	Replies       replyMode
	noEvict       bool
	noTouch       bool      // see LeaveUntouched
	imports       bool      // it brings data here from another server: CLIENT IMPORT-SOURCE
	Redirectable  bool      // it follows -REDIRECT: CLIENT CAPA REDIRECT
	Asking        bool      // ASKING was sent before the present command, or before its transaction
	ReadOnly      bool      // READONLY: it may read copies of what other nodes serve
	Postponed     bool      // its next command waits: see postpone
	awaitsWork    bool      // nothing is read until work in the background is done: see awaitWork
	Debugs        debugMode // its scripts: SCRIPT DEBUG
	Tunnel        Tunnel    // nil: what it sends are commands
	Scripting     bool      // the script of its command is slow, and was left for a while; see Scripts.Run
	Blocked       *Blocked  // the command that waits for its keys; nil: none
	spareBlocked  *Blocked  // for the next one

	offloaded *offloadedTask // the task of its suspended command, or nil
	Replica   Replica
	Importer  Importer // nil: it imports no slots
	// of the log of changes when the last commands had run that changed something; see WAIT
	Wrote      propagate.Offsets
	Monitoring bool       // shows every command; see monitor
	Subscriber Subscriber // nil without subscriptions

	Master    Master
	Multi     *transaction      // what was queued since MULTI; nil outside of a transaction
	watcher   *keyspace.Watcher // the keys of WATCH; nil before the first
	Fieldsets command.Fieldsets // of HIMPORT
	loans     []keyspace.Loan   // strings that are being sent from where they lie, the oldest first
	Reader    Reader            // nil if its client keeps no copies of what it reads, and no other one redirects to it

	receivesSince  int64  // Unix ms; see receiveInPlace
	endMigrateTurn func() // set while its MIGRATE is postponed; see callMigrate

	// What CLIENT LIST shows of the connection's buffers, as of the end of the last batch.
	Unread, InputCap, Unsent int
	Backlog                  int // output that the kernel had not taken when the last batch began, or at the last tick
	Traffic                  traffic
	replyRoom                replyRoom
	queryRoom                queryRoom
	Memory                   int64 // bytes counted in Loop.clientMemory,
	kept                     int64 // and in Loop.keptMemory
	Class                    config.ClientClass
	softSince                int64 // Unix ms since the soft output limit is exceeded; 0 it is not
}

// Library is what the client says of the code that it speaks through: CLIENT SETINFO.
type Library struct{ Name, Version string }

// traffic is what a session has exchanged since it was accepted.
type traffic struct {
	input, Output int64 // bytes
	reads         int64
	parsed        int64 // commands, each as it was parsed,
	batches       int64 // and how often some were parsed at once
	commands      int64 // that have run, those inside of scripts and transactions included
}

type replyMode uint8

const (
	ReplyOn replyMode = iota
	ReplyOff
	ReplySkipNext // CLIENT REPLY SKIP was this command
	replySkip     // this command's reply is dropped
)

// sessionMemory is what an idle client takes: its Session and its netpoll.Conn.
const sessionMemory = int64(unsafe.Sizeof(Session{}) + unsafe.Sizeof(netpoll.Conn{}))

func newSession(l *Loop, c *netpoll.Conn) *Session {
	user := l.Engine.Users.Default()
	return &Session{
		Memory: sessionMemory, replyRoom: newReplyRoom(l.Worker.Now),
		ID: l.Engine.NextID.Add(1), Loop: l, Conn: c, DB: l.Engine.Space.DB(0), Proto: 2,
		created: l.Worker.Now, LastActive: l.Worker.Now, fd: c.Fd(), lends: c.Lends(),
		User: user, Authenticated: user.Open(),
	}
}

// brief names the client in log lines.
func (s *Session) brief() string {
	return fmt.Sprintf("id=%d addr=%s", s.ID, s.Conn.RemoteAddr())
}

// protocolError replies to bytes that are no command and ends the connection.
func (s *Session) protocolError(err error, in []byte) {
	l := s.Loop
	l.Count.protoFails++
	var perr *resp.ProtocolError
	text := err.Error()
	if errors.As(err, &perr) {
		text = perr.Text
	}
	mark := len(l.Ctx.Buf)
	l.Ctx.Error("ERR " + text)
	l.CountErrors(&l.Ctx)
	from, level := "client", logfile.Verbose
	if s.Master != nil {
		from, level = "master", logfile.Warning
		s.Master.Broken()
		s.mute(&l.Ctx, mark)
	}
	if l.Engine.Log.Enabled(level) {
		sample := l.Engine.hide(string(in[:min(len(in), 256)]))
		l.Engine.Log.Logf(level, "Protocol error (%s) from %s: %s. Query buffer during protocol error: %q",
			text, from, s.LogLine(), sample)
	}
	s.CloseAfterReply()
}

// CloseAfterReply ends the session when what was replied so far is written.
func (s *Session) CloseAfterReply() {
	s.Closing = true
	if !s.Scripting { // else this is done when the script has ended
		s.Conn.CloseAfterReply()
	}
}

// arrived accounts for bytes that were read.
func (s *Session) arrived(bytes int) {
	if s.Master != nil {
		s.Master.Arrived(bytes)
	} else {
		s.Loop.Count.NetInput += int64(bytes)
	}
	s.Loop.Count.Reads++
	if !s.Loop.turn.heard {
		s.Loop.beginTurn()
	}
	s.Traffic.input += int64(bytes)
	s.Traffic.reads++
}

// account notes the sizes of the connection's buffers after a batch.
func (s *Session) account(c *netpoll.Conn, unread int) {
	l := s.Loop
	if s.Gone {
		return
	}
	s.LastActive = l.Worker.Now
	s.Unread = unread - s.Parser.Understood()
	needed := max(unread, s.Parser.Want()) // room for a big argument is about to be made
	s.InputCap = max(c.InputCap(), needed)
	if needed > 0 {
		s.queryRoom.note(needed)
	}
	s.Unsent = c.Unsent()
	s.replyRoom.note(s.Unsent)
	s.CountMemory()
	s.overOutputLimit(s.Unsent)
}

// overInputLimit drops a client that has sent more than client-query-buffer-limit before a command could be run.
// Commands that wait for EXEC count, too.
func (s *Session) overInputLimit(unread int) bool {
	e, waiting := s.Loop.Engine, unread
	if s.Multi != nil {
		waiting += len(s.Multi.text)
	}
	if waiting <= e.Cfg.ClientQueryBufferLimit || s.Closing || s.replicates() || s.Colleague {
		return false
	}
	s.Unread = unread
	e.Log.Warningf("Closing client that reached max query buffer length: %s", s.LogLine())
	e.Counters.QueryBufferKills.Add(1)
	s.Kill(errQueryBuffer)
	return true
}

var (
	errQueryBuffer  = errors.New("query buffer limit reached")
	ErrOutputBuffer = errors.New("output buffer limit reached")
	ErrKilled       = errors.New("killed by CLIENT KILL")
	errEvicted      = errors.New("evicted by maxmemory-clients")
)

// Kill drops the connection at once. On its loop only.
func (s *Session) Kill(err error) {
	s.Closing = true
	s.stopWaiting()
	s.Loop.forget(s)
	s.Conn.Close(err)
}

// replyMax is how much can be added to unsent output before overOutputLimit drops the client; 0 is no limit.
func (s *Session) replyMax(unsent int) int {
	hard := s.Loop.Engine.Cfg.ClientOutputBufferLimit[s.Class].Hard
	if hard == 0 {
		return 0
	}
	return int(max(1, replyRoomMax+int64((hard-1)/replyBlock*replyBlock)-int64(unsent)))
}

// strangerOutput is how many bytes may wait for a client that has not logged in: it gets nothing but errors.
const strangerOutput = 1 << 10

// overOutputLimit drops a client whose unread replies exceed client-output-buffer-limit.
func (s *Session) overOutputLimit(unsent int) bool {
	if s.IsReplica() {
		return s.Replica.TooSlow()
	}
	waiting, limit := limitedOutput(unsent), &s.Loop.Engine.Cfg.ClientOutputBufferLimit[s.Class]
	over := s.Exceeds(limit, waiting) || waiting > strangerOutput && s.mustLogIn()
	if !over || s.Gone {
		return false
	}
	s.Loop.Engine.Log.Warningf("Client %s closed for overcoming of output buffer limits.", s.LogLine())
	s.Loop.Count.ObufKills++
	s.Kill(ErrOutputBuffer)
	return true
}

// Exceeds says that what waits for the client is more than its hard limit, or was more than the soft one for too long.
func (s *Session) Exceeds(lim *config.OutputBufferLimit, waiting int64) bool {
	hard, soft := lim.Hard > 0 && waiting >= int64(lim.Hard), lim.Soft > 0 && waiting >= int64(lim.Soft)
	switch {
	case !soft:
		s.softSince = 0
	case s.softSince == 0:
		s.softSince, soft = s.Loop.Worker.Now, false
	default:
		soft = s.Loop.Worker.Now/1000-s.softSince/1000 > int64(lim.SoftSeconds) // whole seconds, as Redis counts them
	}
	return hard || soft
}

// Silence is for how many ms the client has sent nothing while this process could have heard it.
func (s *Session) Silence(nowMs int64) int64 {
	return nowMs - max(s.LastActive, s.Loop.Engine.AwakeSince)
}

// tick is the session's share of its loop's cron.
func (s *Session) tick() {
	now := s.Loop.Worker.Now
	s.Unsent = s.Conn.Unsent()
	if (s.Unsent > 0 || s.IsReplica()) && s.overOutputLimit(s.Unsent) {
		return
	}
	s.Backlog = s.Unsent - s.Conn.Lent()
	s.CountMemory()
	s.Parser.Release()
	if s.Conn.Borrows() && now-s.receivesSince > receiveWithin {
		s.Conn.EndBorrowing()
	}
	// A command was postponed by a pause, a slow script or the loading of data, and can run now.
	if e := s.Loop.Engine; s.Postponed && e.Pause.Kind == NotPaused && (!e.Conditions.Any(IsBusy) || e.Loading()) &&
		s.ownCopying() == nil {
		s.goOn()
	}
	if s.Master != nil {
		s.Master.Tick(now)
		return
	}
	s.replyRoom.resize(s.Loop, now, s.Backlog)
	s.queryRoom.resize(now-s.LastActive, s.Unread, s.Parser.Want())
	limit := int64(s.Loop.Engine.Cfg.Timeout) * 1000
	if limit > 0 && s.Silence(now) > limit && s.Class == config.ClientNormal && !s.Monitoring && !s.halted() {
		s.Loop.Engine.Log.Verbosef("Closing idle client")
		s.Kill(netpoll.ErrTimeout)
	}
}

// LeaveUntouched is CLIENT NO-TOUCH: what the session's commands use looks as unused as before.
func (s *Session) LeaveUntouched(on bool) { s.noTouch, s.Loop.Worker.NoTouch = on, on }

// Import is CLIENT IMPORT-SOURCE: with import-mode, expired keys are there for the session.
func (s *Session) Import(on bool) {
	s.imports, s.Loop.Worker.Imports = on, on && s.Loop.Engine.Importing()
}

// Importing says that another server's data is brought here (import-mode): nothing expires, and nothing is evicted.
func (e *Engine) Importing() bool { return e.Cfg.ImportMode && !e.IsReplica() }

// currentInfo is the client as CLIENT LIST shows it.
func (s *Session) currentInfo() string { return string(s.AppendInfo(nil, s.Loop.Worker.Now, nil)) }

// KillFromOutside takes a session that may be another loop's off the list of clients, with the gate closed, so that it
// runs no further command; its own loop closes the connection soon, for the reason err. w is the worker that has closed
// the gate.
func (s *Session) KillFromOutside(w *keyspace.Worker, err error) {
	s.Closing = true
	if s.Blocked != nil {
		s.Blocked.Cancel(w)
	}
	s.Loop.forget(s)
	conn := s.Conn
	conn.Loop().Post(func() { conn.Close(err) }) // a loop that has ended has closed it already
}

// Drop closes s on behalf of me. If both are the same session, it is closed after its reply. The gate must be closed.
func (s *Session) Drop(me *Session, err error) {
	if s == me {
		s.CloseAfterReply()
		return
	}
	s.KillFromOutside(me.Loop.Worker, err)
}
