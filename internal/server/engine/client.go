package engine

import (
	"cmp"
	"slices"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/server/channels"
)

// Clients are all sessions in the order in which they were accepted; the gate must be closed.
func (e *Engine) Clients() []*Session {
	return slices.SortedFunc(e.AllClients, func(a, b *Session) int { return cmp.Compare(a.ID, b.ID) })
}

// AllClients yields the same as Clients, in any order and without a copy: no session may begin or end meanwhile.
func (e *Engine) AllClients(yield func(*Session) bool) {
	for _, l := range e.Loops {
		for _, s := range l.Sessions {
			if !yield(s) {
				return
			}
		}
	}
}

// AppendInfo appends the session's line of CLIENT LIST, without line end. running is the command line that the session
// is executing right now, or nil.
func (s *Session) AppendInfo(dst []byte, nowMs int64, running [][]byte) []byte {
	_, argv := s.Parser.Pending()
	queued, queuedBytes := -1, 0
	if t := s.Multi; t != nil {
		queued, queuedBytes = len(t.commands), t.argBytes()
		if t.exec != nil {
			running = t.exec
		}
	}
	for _, a := range running {
		argv += len(a)
	}
	buffered, chunks := s.Backlog, 0
	if buffered > replyRoomMax {
		buffered = replyRoomMax
		chunks = (s.Backlog - buffered + replyRoomMax - 1) / replyRoomMax
	}
	shared, kept := s.lent()
	line := infoLine{dst}
	line.num("id=", s.ID)
	line.word(" addr=", s.Conn.RemoteAddr())
	line.word(" laddr=", s.Conn.LocalAddr())
	line.num(" fd=", int64(s.fd))
	line.word(" name=", string(s.Name))
	line.num(" age=", s.Age(nowMs))
	line.num(" idle=", s.Idle(nowMs))
	line.word(" flags=", s.Flags())
	valkey := s.Loop.Engine.Cfg.Compatibility == config.ValkeyCompatible
	if valkey {
		line.word(" capa=", s.Capabilities())
	}
	line.num(" db=", int64(s.DB.Index))
	line.num(" sub=", s.subscriptions(channels.Channel))
	line.num(" psub=", s.subscriptions(channels.Pattern))
	line.num(" ssub=", s.subscriptions(channels.ShardChannel))
	line.num(" multi=", int64(queued))
	line.num(" watch=", s.Watched())
	unread, room := s.Unread, s.queryRoom.size
	if running != nil { // it lies in the buffer that all clients share
		room = max(room, queryRoomMin)
	}
	free := max(0, room-unread)
	if running != nil && len(s.Loop.Engine.Loops) > 1 { // as in Redis with I/O threads, which empty the buffer before
		unread = 0
	}
	line.num(" qbuf=", int64(unread))
	line.num(" qbuf-free=", int64(free))
	line.num(" argv-mem=", int64(argv))
	line.num(" multi-mem=", int64(queuedBytes))
	line.num(" rbs=", int64(s.replyRoom.size))
	line.num(" rbp=", int64(s.replyRoom.peak))
	line.num(" obl=", int64(buffered))
	line.num(" oll=", int64(chunks))
	line.num(" omem=", int64(s.Backlog-buffered)+shared)
	if !valkey {
		line.num(" omem-shared=", shared)
		line.num(" omem-unshared=", kept)
	}
	line.num(" tot-mem=", s.totalMemory()+kept+int64(argv))
	line.word(" events=", s.events())
	line.word(" cmd=", s.LastCommand())
	line.word(" user=", s.User.Name)
	line.num(" redir=", s.Redirection())
	line.num(" resp=", int64(s.Proto))
	line.word(" lib-name=", s.Lib.Name)
	line.word(" lib-ver=", s.Lib.Version)
	if !valkey {
		line.num(" io-thread=", int64(s.Loop.Index))
	}
	line.num(" tot-net-in=", s.Traffic.input)
	line.num(" tot-net-out=", s.Traffic.Output)
	line.num(" tot-cmds=", s.Traffic.commands)
	if !valkey {
		line.num(" read-events=", s.Traffic.reads)
		line.num(" avg-pipeline-len-sum=", s.Traffic.parsed)
		line.num(" avg-pipeline-len-cnt=", s.Traffic.batches)
	}
	return line.b
}

func (s *Session) subscriptions(kind channels.Kind) int64 {
	if s.Subscriber == nil {
		return 0
	}
	return int64(s.Subscriber.Count(kind))
}

// Redirection is the ID of the client that gets notes about what this one has read; see [Reader].
func (s *Session) Redirection() int64 {
	if s.Reader == nil {
		return -1
	}
	return s.Reader.Redirection()
}

// infoLine builds a line of words name=value. A name comes with what stands around it: " name=".
type infoLine struct{ b []byte }

func (l *infoLine) word(name, value string) { l.b = append(append(l.b, name...), value...) }

func (l *infoLine) num(name string, n int64) {
	l.b = append(l.b, name...)
	if uint64(n) < 10 { // most are
		l.b = append(l.b, '0'+byte(n))
		return
	}
	l.b = num.AppendInt(l.b, n)
}

// LastCommand is the name of the session's latest command, NULL if it has sent none.
func (s *Session) LastCommand() string {
	if s.LastRow == nil {
		return "NULL"
	}
	return s.LastRow.FullName()
}

// Age is the time since the session was accepted, in seconds.
func (s *Session) Age(nowMs int64) int64 { return nowMs/1000 - s.created/1000 }

// Idle is the time since the client has sent something, in seconds.
func (s *Session) Idle(nowMs int64) int64 { return max(0, nowMs/1000-s.LastActive/1000) }

// CapabilityLetters are all letters that Capabilities can return.
const CapabilityLetters = "r"

// Capabilities are letters for what the client has said that it can do: see CLIENT CAPA.
func (s *Session) Capabilities() string {
	if s.Redirectable {
		return CapabilityLetters
	}
	return ""
}

// FlagLetters are the letters that the flags field of CLIENT LIST can have in this server, in Redis or in Valkey.
const FlagLetters = "ACEIMNOPRSTUbcdegiortuxB"

// Flags are the letters of the flags field.
func (s *Session) Flags() string {
	var f []byte
	if s.Monitoring {
		f = append(f, 'O')
	} else if s.Class == config.ClientReplica {
		f = append(f, 'S')
	}
	if s.Master != nil {
		f = append(f, 'M')
	}
	if s.Class == config.ClientPubsub {
		f = append(f, 'P')
	}
	if s.Multi != nil {
		f = append(f, 'x')
	}
	if s.Postponed || s.Blocked != nil {
		f = append(f, 'b')
	}
	if s.Reader != nil {
		f = s.Reader.AppendFlags(f)
	}
	if s.watchedChanged() {
		f = append(f, 'd')
	}
	if s.Closing {
		f = append(f, 'c')
	}
	if s.Internal {
		f = append(f, 'I')
	}
	if s.Conn.Kind != 0 {
		f = append(f, 'U')
	}
	if s.ReadOnly {
		f = append(f, 'r')
	}
	if s.noEvict {
		f = append(f, 'e')
	}
	if s.noTouch {
		f = append(f, 'T')
	}
	if s.Replica != nil {
		f = s.Replica.AppendFlags(f)
	}
	if s.imports {
		f = append(f, 'I')
	}
	if len(f) == 0 {
		return "N"
	}
	return string(f)
}

// events says what the loop waits for: input, and room for output.
func (s *Session) events() string {
	events := "r"
	if s.Closing {
		events = ""
	}
	if s.Backlog > 0 || s.loans != nil {
		events += "w"
	}
	return events
}
