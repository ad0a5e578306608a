package engine

import (
	"context"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/server/channels"
)

// Scripts runs code for the commands that have some: EVAL, FCALL and those like them. It is asked for nothing else.
type Scripts interface {
	// EffectiveRow is the row by which the server decides whether to run such a command now.
	EffectiveRow(l *Loop, row *cmdtable.Row, argv [][]byte) *cmdtable.Row
	// KeyScoped says whether its script needs nothing but the locks of its keys.
	KeyScoped(s *Session, row *cmdtable.Row, argv [][]byte) bool
	// Run runs a command that may run code. It returns false if that is slow and was left in the middle: then the
	// session waits.
	Run(s *Session, c *command.Ctx, row *cmdtable.Row) (done bool)
	// BusyError is the error for other clients while a script is left.
	BusyError() string
	// IsDebugging says that a script is left because its client debugs it.
	IsDebugging() bool
	// Receive takes what a session sends whose script is left, if the script listens.
	Receive(s *Session, in []byte) (consumed int, listens bool)
	// SessionClosed tells that such a session has ended.
	SessionClosed(s *Session)
}

// A session may be more than a client. What it is besides belongs to a part of the server above the engine, which keeps
// its state there; nil stands for a session that has nothing to do with that.

type roles struct {
	Replica    Replica        // the client is, or is about to become, a replica of this server
	Master     Master         // the client is this server's master
	Subscriber Subscriber     // the client has subscriptions
	Tracking   TrackingClient // the client uses client-side caching, or receives another client's invalidations
	Importer   Importer       // the client is the source of an atomic slot migration
	Tunnel     Tunnel         // the client's input is passed on instead of being parsed
}

// Replica is a session that may follow this server.
type Replica interface {
	// IsReplicating says that it has asked for the stream of changes, or a snapshot.
	IsReplicating() bool
	// DropIfTooSlow drops it if it is further behind than client-output-buffer-limit allows, and says whether it did.
	DropIfTooSlow() bool
	// AppendFlags appends its letters for CLIENT LIST.
	AppendFlags(dst []byte) []byte
	// UnexpectedReply is told that its command has caused a reply, although nothing but the stream may go there.
	UnexpectedReply(c *command.Ctx)
	// Leave takes it off the replicas. On its loop inside the gate, or with the gate closed.
	Leave()
}

// IsReplica says that the session follows this server.
func (s *Session) IsReplica() bool {
	return s.Roles.Replica != nil && s.Roles.Replica.IsReplicating()
}

// Master is the session of the server that this one follows. Its commands are never refused for what protects a server
// from clients, never block, and get no reply.
type Master interface {
	// CountInput is told how many bytes it has sent.
	CountInput(bytes int)
	// Begin is called before the commands of a read run.
	Begin()
	// Applied tells that the commands up to position n of the read have run.
	Applied(read []byte, n int)
	// Acknowledge answers REPLCONF GETACK.
	Acknowledge()
	// Refuse is the error for a command that no master sends, or that this server can't take, or "".
	Refuse(row *cmdtable.Row) string
	// Failed is told of a command that has failed here.
	Failed(c *command.Ctx, row *cmdtable.Row)
	// ProtocolError is told that what came is no command.
	ProtocolError()
	// LinkContext is done when this server follows the master no more.
	LinkContext() context.Context
	// Tick is the session's share of its loop's cron.
	Tick(nowMs int64)
	// Leave tells that the session has ended. On its loop inside the gate, or with the gate closed.
	Leave()
}

// SessionInitializer is the UserData of a connection that this server has made itself. On its loop inside the gate it
// gets the session for it.
type SessionInitializer interface{ InitSession(s *Session) }

// Subscriber is a session that subscribes to channels.
type Subscriber interface {
	// Count is how many of a kind it subscribes to.
	Count(kind channels.Kind) int
	// Bytes is the memory that this takes.
	Bytes() int64
	// RevokeDataSubscriptions cancels those of FT.WATCH, and tells the client the reason. On its loop.
	RevokeDataSubscriptions(reason string)
	// Leave cancels all. On its loop inside the gate, or with the gate closed.
	Leave()
}

// TrackingClient is a session whose client keeps copies of what it reads (CLIENT TRACKING), or gets the messages of one
// that does.
type TrackingClient interface {
	// TrackKeys tells that a command has read its keys, whose locks are still held.
	TrackKeys(c *command.Ctx, row *cmdtable.Row)
	// Replied is called when the reply of a command is complete.
	Replied()
	// Served is called by the loop that has served the session's waiting command, when that has its reply.
	Served(l *Loop)
	// Redirection is the ID of the client that its messages go to, 0 if to itself, -1 if it keeps no copies.
	Redirection() int64
	// AppendFlags appends its letters for CLIENT LIST.
	AppendFlags(dst []byte) []byte
	// Bytes is the memory that this takes.
	Bytes() int64
	// Leave tells that the session has ended. On its loop inside the gate, or with the gate closed.
	Leave()
}

// roleMemory is what a session's roles take.
func (s *Session) roleMemory() (n int64) {
	if s.Roles.Subscriber != nil {
		n += s.Roles.Subscriber.Bytes()
	}
	if s.Roles.Tracking != nil {
		n += s.Roles.Tracking.Bytes()
	}
	return n
}

// Tunnel is where everything goes that a session sends, in place of commands.
type Tunnel interface {
	// Receive takes what has arrived, and returns how much of it.
	Receive(in []byte) (consumed int)
	// Leave tells that the session has ended.
	Leave()
}
