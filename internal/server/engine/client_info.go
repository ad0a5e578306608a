package engine

import (
	"cmp"
	"slices"

	"vermilion/internal/base/num"
	"vermilion/internal/base/words"
	"vermilion/internal/config"
	"vermilion/internal/server/engine/channels"
)

// Clients returns all sessions, ordered by ID. The gate must be held exclusively.
func (e *Engine) Clients() []*Session { return e.ClientsWhere(func(*Session) bool { return true }) }

// ClientsWhere returns the sessions for which matches returns true, ordered by ID. The gate must be held exclusively.
func (e *Engine) ClientsWhere(matches func(*Session) bool) []*Session {
	var list []*Session
	for s := range e.allClients {
		if matches(s) {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, compareIDs)
	return list
}

func compareIDs(a, b *Session) int { return cmp.Compare(a.ID, b.ID) }

// ClientsFromPort returns the sessions whose peer uses the given TCP port, ordered by ID. Port 0 selects the clients of
// the Unix socket. The gate must be held exclusively.
func (e *Engine) ClientsFromPort(port uint16) []*Session {
	var list []*Session
	for _, l := range e.Loops {
		for i, p := range l.remotePorts {
			if p == port {
				list = append(list, l.Sessions[i])
			}
		}
	}
	slices.SortFunc(list, compareIDs)
	return list
}

// BlockedClients returns the sessions that have a blocked command, ordered by ID. The gate must be held exclusively.
func (e *Engine) BlockedClients() []*Session {
	return e.ClientsWhere(func(s *Session) bool { return s.Blocked != nil })
}

// ClientByID returns the session with the given ID, or nil. The gate must be held exclusively.
func (e *Engine) ClientByID(id int64) *Session {
	for _, l := range e.Loops {
		if s := l.sessionsByID[id]; s != nil {
			return s
		}
	}
	return nil
}

// allClients iterates over all sessions in no particular order, without making a copy. No session may be added or
// removed during the iteration.
func (e *Engine) allClients(yield func(*Session) bool) {
	for _, l := range e.Loops {
		for _, s := range l.Sessions {
			if !yield(s) {
				return
			}
		}
	}
}

// AppendInfo appends the session's CLIENT LIST line to dst, without a newline. runningArgs is the command line that the
// session is executing, or nil.
func (s *Session) AppendInfo(dst []byte, nowMs int64, runningArgs [][]byte) []byte {
	_, argv := s.Parser.Pending()
	queued, queuedBytes := -1, 0
	if t := s.multi; t != nil {
		queued, queuedBytes = len(t.commands), t.argBytes()
		if t.exec != nil {
			runningArgs = t.exec
		}
	}
	for _, a := range runningArgs {
		argv += len(a)
	}
	buffered := min(s.Buffers.Backlog, maxReplyBuffer)
	chunks := (s.Buffers.Backlog - buffered + maxReplyBuffer - 1) / maxReplyBuffer
	shared, unshared := s.sharedOutput()
	_, retained := s.pinnedBytes()
	line := infoLine{dst}
	line.num("id=", s.ID)
	line.str(" addr=", s.Conn.RemoteAddr())
	line.str(" laddr=", s.Conn.LocalAddr())
	line.num(" fd=", int64(s.fd))
	line.str(" name=", string(s.Settings.Name))
	line.num(" age=", s.Age(nowMs))
	line.num(" idle=", s.Idle(nowMs))
	line.str(" flags=", s.Flags())
	valkey := s.Loop.Engine.Cfg.Compatibility == config.ValkeyCompatible
	if valkey {
		line.str(" capa=", s.Capabilities())
	}
	line.num(" db=", int64(s.DB.Index))
	line.num(" sub=", s.subscriptions(channels.Channel))
	line.num(" psub=", s.subscriptions(channels.Pattern))
	line.num(" ssub=", s.subscriptions(channels.ShardChannel))
	line.num(" multi=", int64(queued))
	line.num(" watch=", s.WatchedKeys())
	unread, size := s.Buffers.Unread, s.queryBuffer.size
	if runningArgs != nil { // the command is in the loop's shared input buffer
		size = max(size, minQueryBuffer)
	}
	free := max(0, size-unread)
	// With I/O threads, Redis reports an empty query buffer for a client whose command is running.
	if runningArgs != nil && len(s.Loop.Engine.Loops) > 1 {
		unread = 0
	}
	line.num(" qbuf=", int64(unread))
	line.num(" qbuf-free=", int64(free))
	line.num(" argv-mem=", int64(argv))
	line.num(" multi-mem=", int64(queuedBytes))
	line.num(" rbs=", int64(s.replyBuffer.size))
	line.num(" rbp=", int64(s.replyBuffer.peak))
	line.num(" obl=", int64(buffered))
	line.num(" oll=", int64(chunks))
	line.num(" omem=", int64(s.Buffers.Backlog-buffered)+shared)
	if !valkey {
		line.num(" omem-shared=", shared)
		line.num(" omem-unshared=", unshared)
	}
	line.num(" tot-mem=", s.totalMemory()+s.queryMemory()+retained+int64(argv))
	line.str(" events=", s.events())
	line.str(" cmd=", s.LastCommand())
	line.str(" user=", words.OneLine(s.User.Name))
	line.num(" redir=", s.Redirection())
	line.num(" resp=", int64(s.Proto))
	line.str(" lib-name=", s.Settings.Lib.Name)
	line.str(" lib-ver=", s.Settings.Lib.Version)
	if !valkey {
		line.num(" io-thread=", int64(s.Loop.Index))
	}
	line.num(" tot-net-in=", s.traffic.input)
	line.num(" tot-net-out=", s.traffic.output)
	line.num(" tot-cmds=", s.traffic.commands)
	if !valkey {
		line.num(" read-events=", s.traffic.reads)
		line.num(" avg-pipeline-len-sum=", s.traffic.parsed)
		line.num(" avg-pipeline-len-cnt=", s.traffic.batches)
	}
	return line.b
}

func (s *Session) subscriptions(kind channels.Kind) int64 {
	if s.Roles.Subscriber == nil {
		return 0
	}
	return int64(s.Roles.Subscriber.Count(kind))
}

// Redirection returns the redir field of CLIENT LIST: the ID of the client that receives this client's invalidation
// messages; see [TrackingClient].
func (s *Session) Redirection() int64 {
	if s.Roles.Tracking == nil {
		return -1
	}
	return s.Roles.Tracking.Redirection()
}

// infoLine builds a line of name=value pairs. Callers pass each name with its separators, as in " name=".
type infoLine struct{ b []byte }

func (l *infoLine) str(name, value string) { l.b = append(append(l.b, name...), value...) }

func (l *infoLine) num(name string, n int64) {
	l.b = append(l.b, name...)
	if uint64(n) < 10 { // the common case
		l.b = append(l.b, '0'+byte(n))
		return
	}
	l.b = num.AppendInt(l.b, n)
}

// LastCommand returns the name of the session's latest command, or "NULL" if there is none.
func (s *Session) LastCommand() string {
	if s.lastRow == nil {
		return "NULL"
	}
	return s.lastRow.FullName()
}

// Age returns the number of seconds since the connection was accepted.
func (s *Session) Age(nowMs int64) int64 { return nowMs/1000 - s.created/1000 }

// Idle returns the number of seconds since the client's latest input.
func (s *Session) Idle(nowMs int64) int64 { return max(0, nowMs/1000-s.lastActive/1000) }

// CapabilityLetters lists all letters that Capabilities can return.
const CapabilityLetters = "r"

// Capabilities returns the letters for the capabilities that the client has declared with CLIENT CAPA.
func (s *Session) Capabilities() string {
	if s.Settings.Redirectable {
		return CapabilityLetters
	}
	return ""
}

// FlagLetters lists all letters that can appear in the flags field of CLIENT LIST, in this server, Redis or Valkey.
const FlagLetters = "ACEIMNOPRSTUbcdegiortuxB"

// Flags returns the flags field of CLIENT LIST.
func (s *Session) Flags() string {
	var f []byte
	if s.monitoring {
		f = append(f, 'O')
	} else if s.Class == config.ClientReplica {
		f = append(f, 'S')
	}
	if s.Roles.Master != nil {
		f = append(f, 'M')
	}
	if s.Class == config.ClientPubsub {
		f = append(f, 'P')
	}
	if s.multi != nil {
		f = append(f, 'x')
	}
	if (s.IsPostponed() && !s.AwaitsValues()) || s.Blocked != nil {
		f = append(f, 'b')
	}
	if s.Roles.Tracking != nil {
		f = s.Roles.Tracking.AppendFlags(f)
	}
	if s.watchedChanged() {
		f = append(f, 'd')
	}
	if s.Closing {
		f = append(f, 'c')
	}
	if s.Auth.ViaBusPort {
		f = append(f, 'I')
	}
	if s.Conn.Kind != 0 {
		f = append(f, 'U')
	}
	if s.Settings.ReadOnly {
		f = append(f, 'r')
	}
	if s.noEvict {
		f = append(f, 'e')
	}
	if s.noTouch {
		f = append(f, 'T')
	}
	if s.Roles.Replica != nil {
		f = s.Roles.Replica.AppendFlags(f)
	}
	if s.importSource {
		f = append(f, 'I')
	}
	if len(f) == 0 {
		return "N"
	}
	return string(f)
}

// events returns the events field of CLIENT LIST: r if the loop waits for input, w if it waits to write.
func (s *Session) events() string {
	events := "r"
	if s.Closing {
		events = ""
	}
	if s.Buffers.Backlog > 0 || s.pinned != nil {
		events += "w"
	}
	return events
}
