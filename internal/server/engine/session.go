package engine

import (
	"errors"
	"fmt"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/acl"
	"vermilion/internal/base/logfile"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/accounts"
	"vermilion/internal/server/engine/changelog"
	"vermilion/internal/server/readahead"
	"vermilion/internal/server/writeorder"
)

// Session is the state of one client connection. Its event loop accesses it inside the gate; other goroutines must hold
// the gate exclusively.
type Session struct {
	ID     int64
	Loop   *Loop
	Conn   *netpoll.Conn
	Parser resp.Parser
	DB     *keyspace.DB // the selected database
	Proto  int          // RESP version: 2 or 3
	User   *acl.User
	Class  config.ClientClass // selects the output buffer limit

	account  accounts.Client
	Auth     Auth
	Settings clientSettings
	Roles    roles
	Buffers  bufferSizes

	Closing         bool              // no more commands run: after QUIT, a protocol error or CLIENT KILL
	ScriptSuspended bool              // its command is a slow script that has been suspended; see Scripts.Run
	Blocked         *Blocked          // its blocked command, or nil
	LastWrite       changelog.Offsets // the AOF and replication offsets after its last write; see WAIT
	// unanswered is the log offset on which commands without a reply depend, as after CLIENT REPLY SKIP. The next reply
	// waits for it, because any reply tells the client that its earlier commands have run.
	unanswered int64
	// owesAck is set if an unsent reply may acknowledge a write; see Loop.CloseWriters.
	owesAck   bool
	Fieldsets command.Fieldsets // see HIMPORT

	index      int   // position in Loop.Sessions
	fd         int   // the socket, for CLIENT LIST
	created    int64 // Unix ms
	lastActive int64 // see LastActive
	lastRow    *cmdtable.Row

	values *readahead.Window // the cold values of its next commands, or nil; see tier.go
	waited pastWaits         // of its next command
	order  *writeorder.Wait  // see keepOrder

	closed       atomic.Bool // see IsClosed
	waiting      waitReason  // see Wait
	hungUp       bool        // see HasHungUp
	monitoring   bool        // MONITOR
	noEvict      bool        // CLIENT NO-EVICT
	noTouch      bool        // CLIENT NO-TOUCH
	importSource bool        // CLIENT IMPORT-SOURCE
	zeroCopy     bool        // the connection supports zero-copy replies
	via          Port        // see Via

	multi    *transaction      // the commands queued since MULTI; nil outside a transaction
	watcher  *keyspace.Watcher // nil before the first WATCH
	aclScope *keyspace.Scope   // what the last CheckACL covered; only in the invariants build

	relayed *relayed       // nil unless the client has come through a relay
	preauth *preauthCharge // nil unless the session has to authenticate; see trackAuth

	spareBlocked   *Blocked       // reused by the next blocking command
	offloaded      *offloadedTask // the task of its suspended command, or nil
	endMigrateTurn func()         // set while its MIGRATE is postponed; see callMigrate

	// the values of unsent zero-copy replies, which are kept unchanged in the keyspace; oldest first
	pinned       []keyspace.PinnedBuffer
	sentBytes    int64 // the output that the kernel had accepted at the last tick
	sentAt       int64 // the last tick at which sentBytes had grown, in Unix ms
	stalledSince int64 // the tick since which output has waited without progress, in Unix ms; 0 if none waits
	inputWanted  int   // the size of the large command that it waits to send, or is sending; see admitInput
	receiveStart int64 // when receiveInPlace last switched the input buffer, in Unix ms

	traffic     traffic
	replyBuffer replyBuffer
	queryBuffer queryBuffer
	memory      int64       // its share of Loop.clientMemory
	extra       extraMemory // included in memory
	softSince   int64       // Unix ms since which the soft output limit has been exceeded, or 0
}

// Auth is the authentication state of a session.
type Auth struct {
	Authenticated bool
	Peer          bool // the client is another node of the cluster and has presented the cluster's secret
	ViaBusPort    bool // the client is another node that connected to the bus port; not counted as a client
	refused       bool // a login has found no place, so the client may not go on as the default user either
}

// clientSettings are the options that a client sets for its own connection.
type clientSettings struct {
	Name         []byte          // CLIENT SETNAME
	Lib          Library         // CLIENT SETINFO
	Replies      replyMode       // CLIENT REPLY
	Redirectable bool            // CLIENT CAPA REDIRECT: the client follows -REDIRECT errors
	Standalone   bool            // CLIENT CAPA STANDALONE: a Raft group does not answer the client as a cluster
	Asking       bool            // ASKING preceded the current command or its transaction
	ReadOnly     bool            // READONLY: the client accepts reads from a replica
	Restoring    bool            // RAFT RESTORING: the client may use the slots in SlotMap.Missed
	ScriptDebug  scriptDebugMode // SCRIPT DEBUG
}

// memory returns the number of bytes that the settings use outside the struct.
func (s *clientSettings) memory() int64 {
	return int64(len(s.Name) + len(s.Lib.Name) + len(s.Lib.Version))
}

// bufferSizes are the sizes of a connection's buffers in bytes, as of the end of the last batch of pipelined commands.
type bufferSizes struct {
	Unread   int // input that has not been parsed
	InputCap int // capacity of the input buffer; also updated on each tick
	Unsent   int // output that has not been written
	Backlog  int // output that the kernel had not yet accepted; updated at the start of a batch and on each tick

	readAhead int // input that was read behind a blocked command, in addition to InputCap; updated on each tick
}

// IsClosed reports whether the session has been removed from the list of clients. Any goroutine may call it.
func (s *Session) IsClosed() bool { return s.closed.Load() }

// HasHungUp reports whether the client has ended the connection, and not the server or a timeout. Any goroutine may
// call it once IsClosed is true.
func (s *Session) HasHungUp() bool { return s.hungUp }

// IsMonitor reports whether the client has sent MONITOR.
func (s *Session) IsMonitor() bool { return s.monitoring }

// InMulti reports whether the session is queuing or executing a transaction.
func (s *Session) InMulti() bool { return s.multi != nil }

// LastRow returns the command table entry of the session's latest command, or nil if there was no command or it was
// unknown.
func (s *Session) LastRow() *cmdtable.Row { return s.lastRow }

// LastActive returns the time of the client's latest input, or at which its blocked command ended, in Unix ms.
func (s *Session) LastActive() int64 { return s.lastActive }

// MemoryUsage returns the session's size in bytes, as of the last CountMemory.
func (s *Session) MemoryUsage() int64 { return s.memory }

// CountOutput updates the session's statistics after the caller has written n bytes to the connection.
func (s *Session) CountOutput(n int) { s.traffic.output += int64(n) }

// Library identifies the client library, as set by CLIENT SETINFO.
type Library struct{ Name, Version string }

// traffic counts a session's activity since it connected.
type traffic struct {
	input, output int64 // bytes
	reads         int64
	parsed        int64 // commands parsed
	batches       int64 // batches parsed
	commands      int64 // commands executed, including those in scripts and transactions
}

type replyMode uint8

const (
	ReplyOn replyMode = iota
	ReplyOff
	ReplySkipNext // the current command is CLIENT REPLY SKIP
	replySkip     // the reply to the current command is discarded
)

// next returns the mode after a command.
func (m replyMode) next() replyMode {
	switch m {
	case ReplySkipNext:
		return replySkip
	case replySkip:
		return ReplyOn
	}
	return m
}

// sessionMemory is the size of an idle client: its Session and its netpoll.Conn.
const sessionMemory = int64(unsafe.Sizeof(Session{}) + unsafe.Sizeof(netpoll.Conn{}))

func newSession(l *Loop, c *netpoll.Conn) *Session {
	user := l.Engine.Users.Default()
	return &Session{
		replyBuffer: newReplyBuffer(l.Worker.Now),
		ID:          l.Engine.NewClientID(), Loop: l, Conn: c, DB: l.Engine.Space.DB(0), Proto: 2,
		created: l.Worker.Now, lastActive: l.Worker.Now, fd: c.Fd(), zeroCopy: c.SupportsZeroCopy(),
		User: user, Auth: Auth{Authenticated: user.AllowsAnonymous()},
		account: accounts.Client{Account: l.Engine.Counters.Accounts.NoUser},
	}
}

// logName identifies the client in log lines.
func (s *Session) logName() string {
	return fmt.Sprintf("id=%d addr=%s", s.ID, s.Conn.RemoteAddr())
}

// protocolError replies with a protocol error and closes the connection.
func (s *Session) protocolError(err error, in []byte) {
	l := s.Loop
	l.Count.protocolErrors++
	text := err.Error()
	if perr, ok := errors.AsType[*resp.ProtocolError](err); ok {
		text = perr.Text
	}
	mark := len(l.Ctx.Buf)
	l.Ctx.Error("ERR " + text)
	l.CountErrors(&l.Ctx)
	from, level := "client", logfile.Verbose
	if s.Roles.Master != nil {
		from, level = "master", logfile.Warning
		s.Roles.Master.link.ProtocolError()
		s.mute(&l.Ctx, mark)
	}
	if l.Engine.Log.Enabled(level) {
		sample := l.Engine.Redact(string(in[:min(len(in), 256)]))
		l.Engine.Log.Logf(level, "Protocol error (%s) from %s: %s. Query buffer during protocol error: %q",
			text, from, s.InfoForLog(), sample)
	}
	s.CloseAfterReply()
}

// CloseAfterReply closes the session once its pending replies are written.
func (s *Session) CloseAfterReply() {
	s.Closing = true
	if !s.ScriptSuspended { // otherwise the connection is closed when the script ends
		s.Conn.CloseAfterReply()
	}
}

// countInput updates the statistics for a read of the given size.
func (s *Session) countInput(bytes int) {
	if s.Roles.Master != nil {
		s.Loop.Engine.Counters.ReplInput.Add(int64(bytes))
	} else {
		s.Loop.Count.NetInput += int64(bytes)
		s.account.On(s.Loop.Index).Input += int64(bytes)
	}
	s.Loop.Count.Reads++
	if !s.Loop.turn.active {
		s.Loop.beginTurn()
	}
	s.traffic.input += int64(bytes)
	s.traffic.reads++
}

// updateBufferStats records the sizes of the connection's buffers after a batch, and enforces the output limit.
func (s *Session) updateBufferStats(c *netpoll.Conn, unread int) {
	l := s.Loop
	if s.IsClosed() {
		return
	}
	s.lastActive = l.Worker.Now
	s.restFrom(0)
	s.Buffers.Unread = unread - s.Parser.Parsed()
	needed := max(unread, s.Parser.Want()) // the buffer is about to grow for a large argument
	s.Buffers.InputCap = 0                 // the connection frees its buffer if all input has been consumed
	if needed > 0 {
		s.Buffers.InputCap = max(c.InputCap(), needed)
		s.queryBuffer.record(needed)
	}
	s.Buffers.Unsent = c.Unsent()
	s.replyBuffer.record(s.Buffers.Unsent)
	s.CountMemory()
	s.overOutputLimit(s.Buffers.Unsent)
}

// overInputLimit disconnects the client if its unexecuted input, including queued commands, exceeds
// client-query-buffer-limit. It reports whether it did.
func (s *Session) overInputLimit(unread int) bool {
	e, waiting := s.Loop.Engine, unread
	if s.multi != nil {
		waiting += s.multi.Size()
	}
	if waiting <= e.Cfg.ClientQueryBufferLimit || s.Closing || s.isReplicationSource() || s.Auth.Peer {
		return false
	}
	s.Buffers.Unread = unread
	e.Log.Warningf("Closing client that reached max query buffer length: %s", s.InfoForLog())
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

// Kill closes the connection immediately. It must be called on the session's loop.
func (s *Session) Kill(err error) {
	s.Closing = true
	s.stopWaiting()
	s.Loop.detach(s)
	s.Conn.Close(err)
}

// replyMax returns how many bytes can be added to the unsent output before the hard output limit is reached, or 0 if
// there is no limit.
func (s *Session) replyMax(unsent int) int {
	hard := s.Loop.Engine.Cfg.ClientOutputBufferLimit[s.Class].Hard
	if hard == 0 {
		return 0
	}
	return int(max(1, maxReplyBuffer+int64((hard-1)/replyBlock*replyBlock)-int64(unsent)))
}

// maxUnauthenticatedOutput is the output limit in bytes for an unauthenticated client. It can be small, because such a
// client gets only errors.
const maxUnauthenticatedOutput = 1 << 10

// overOutputLimit disconnects the client if its unsent output exceeds client-output-buffer-limit, and reports whether
// it did.
func (s *Session) overOutputLimit(unsent int) bool {
	if s.IsReplica() {
		return s.Roles.Replica.DropIfTooSlow()
	}
	waiting, limit := limitedOutput(unsent), &s.Loop.Engine.Cfg.ClientOutputBufferLimit[s.Class]
	over := s.ExceedsOutputLimit(limit, waiting) || (waiting > maxUnauthenticatedOutput && s.needsAuth())
	if !over || s.IsClosed() {
		return false
	}
	s.Loop.Engine.Log.Warningf("Client %s closed for overcoming of output buffer limits.", s.InfoForLog())
	s.Loop.Count.OutputBufferKills++
	s.Kill(ErrOutputBuffer)
	return true
}

// ExceedsOutputLimit reports whether the given amount of unsent output exceeds the hard limit, or has exceeded the soft
// limit for too long.
func (s *Session) ExceedsOutputLimit(lim *config.OutputBufferLimit, unsent int64) bool {
	hard, soft := lim.Hard > 0 && unsent >= int64(lim.Hard), lim.Soft > 0 && unsent >= int64(lim.Soft)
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

// SilentFor returns the milliseconds since the client's last input. If the whole process has stalled since then, it
// counts from the end of the stall, because no input could be read during the stall.
func (s *Session) SilentFor(nowMs int64) int64 {
	return nowMs - max(s.lastActive, s.Loop.Engine.lastStallEnd)
}

// restFrom sets the session's element of Loop.restsSince, unless the session has left the loop.
func (s *Session) restFrom(ms int64) {
	if l := s.Loop; s.index < len(l.Sessions) && l.Sessions[s.index] == s {
		l.restsSince[s.index] = ms
	}
}

// tick does the session's periodic work.
func (s *Session) tick() {
	now := s.Loop.Worker.Now
	s.restFrom(0)
	if !s.Auth.Authenticated { // the default user may have gained or lost its password
		s.trackAuth()
	}
	s.settleAcks()
	s.Buffers.Unsent = s.Conn.Unsent()
	s.noteProgress(now)
	if (s.Buffers.Unsent > 0 || s.IsReplica()) && s.overOutputLimit(s.Buffers.Unsent) {
		return
	}
	s.Buffers.Backlog = s.Buffers.Unsent - s.Conn.PinnedBytes()
	s.Buffers.InputCap = s.Conn.InputCap()
	if s.Roles.Master == nil { // a replica accounts for the buffered stream itself
		s.Buffers.readAhead = s.Conn.ReadAheadLen()
	}
	s.Parser.Release()
	if s.Roles.Subscriber != nil {
		s.Roles.Subscriber.Tick()
	}
	s.CountMemory()
	if s.Conn.HasReceiveBuffer() && now-s.receiveStart > receiveTimeoutMs {
		s.Conn.DetachReceiveBuffer()
	}
	s.releaseValues() // a client that cannot go on must not keep others from reading
	s.tickWait()
	if s.Roles.Master != nil {
		s.Roles.Master.link.Tick(now)
		return
	}
	if s.Buffers.Unsent == 0 && !s.IsPostponed() && s.preauth == nil && !s.IsReplica() && !s.Conn.HasReceiveBuffer() {
		s.restFrom(now)
	}
	s.replyBuffer.resize(s.Loop, now, s.Buffers.Backlog)
	s.queryBuffer.resize(now-s.lastActive, s.Buffers.Unread, s.Parser.Want())
	limit := int64(s.Loop.Engine.Cfg.Timeout) * 1000
	waits := s.monitoring || s.halted() || s.Conn.IsHeld()
	if limit > 0 && min(s.SilentFor(now), now-s.sentAt) > limit && s.Class == config.ClientNormal && !waits {
		s.Loop.Engine.Log.Verbosef("Closing idle client")
		s.Kill(netpoll.ErrTimeout)
	}
}

// SetNoTouch implements CLIENT NO-TOUCH: the session's commands do not update the LRU and LFU data of keys.
func (s *Session) SetNoTouch(on bool) { s.noTouch, s.Loop.Worker.NoTouch = on, on }

// SetImportSource implements CLIENT IMPORT-SOURCE: in import-mode, the session can access expired keys.
func (s *Session) SetImportSource(on bool) {
	s.importSource, s.Loop.Worker.ImportSource = on, on && s.Loop.Engine.Importing()
}

// currentInfo returns the session's CLIENT LIST line.
func (s *Session) currentInfo() string { return string(s.AppendInfo(nil, s.Loop.Worker.Now, nil)) }

// KillAsync closes a session that may belong to another loop. The session runs no more commands, and its loop closes
// the connection soon, with err as the reason. w must hold the gate exclusively.
func (s *Session) KillAsync(w *keyspace.Worker, err error) {
	s.Closing = true
	if s.Blocked != nil {
		s.Blocked.Cancel(w)
	}
	s.Loop.detach(s)
	conn := s.Conn
	// Post fails only if the loop has stopped, and then the connection is closed
	conn.Loop().Post(func() { conn.Close(err) })
}

// KillOnBehalfOf closes s at the request of another session, as in CLIENT KILL. If caller is s itself, s is closed
// after its reply has been sent. caller is nil if the server acts by itself. The gate must be held exclusively.
func (s *Session) KillOnBehalfOf(caller *Session, err error) {
	switch caller {
	case s:
		s.CloseAfterReply()
	case nil:
		s.KillAsync(s.Loop.Engine.Space.GateHolder(), err)
	default:
		s.KillAsync(caller.Loop.Worker, err)
	}
}
