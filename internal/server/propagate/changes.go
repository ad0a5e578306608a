package propagate

import (
	"slices"
	"sync"
	"sync/atomic"

	"vermilion/internal/base/num"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
	"vermilion/internal/replication"
)

// Log is the log of what commands change, as canonical commands in the order of the changes. A unit is encoded once and
// then given to all followers, each of which gets what it wants of it:
//
//	handler ── keyspace unit ── Hooks.Log ── Worker.Record ──┬──> aof.Log              the append-only file
//	                                                         ├──> aof.Log              a backup that is being made
//	                                                         └──> replication.Stream   replicas
//
// Fields are read inside the gate and written with the gate closed, if nothing else is said.
type Log struct {
	space     *keyspace.Space
	mu        sync.Mutex  // orders units of different shards; a leaf but for the locks of the followers
	followers []*Follower // that get changes at present
	selected  []byte      // scratch for what a follower gets; under mu

	tap Tap // see SetTap

	File     Follower // the append-only file
	Replicas Follower // the replicas, through Stream

	Stream *replication.Stream
	// Own says that the stream is made of this server's own changes, as a master's is. That of a replica is made of its
	// master's bytes, which go to AppendStream as they are.
	Own bool
	On  bool // Own, and there is a backlog: otherwise no replica can follow
}

// Follower is a receiver of changes, and how far it has got.
type Follower struct {
	// Wants says whether the follower gets a command, given in RESP, that was logged for the followers to.
	Wants func(to keyspace.Followers, command []byte) bool
	DB    int          // that the follower has selected; -1: none. Under the log's mu
	End   atomic.Int64 // position of the end of the last unit

	to          receiver
	selectBytes int64 // of the SELECT commands that the log has added for it. Under the log's mu
}

// receiver keeps what is appended and returns where it ends.
type receiver interface{ Append(unit []byte) (end int64) }

// ForFile is the filter of the append-only file, and of all that must have the same.
func ForFile(to keyspace.Followers, _ []byte) bool { return to != keyspace.OnlyReplicas }

func forReplicas(to keyspace.Followers, _ []byte) bool { return to != keyspace.OnlyFile }

// Reach is how far the file and the stream have got.
type Reach struct{ File, Stream int64 }

// Reach is the present one. Any goroutine may call it; what has changed before is in both.
func (c *Log) Reach() Reach { return Reach{c.File.End.Load(), c.Replicas.End.Load()} }

// New makes the log of a keyspace. backlog is repl-backlog-size, in bytes.
func New(space *keyspace.Space, backlog int64) *Log {
	return &Log{
		space: space, Stream: replication.NewStream(backlog), Own: true,
		File: Follower{Wants: ForFile, DB: -1}, Replicas: Follower{Wants: forReplicas, DB: -1},
	}
}

// record is keyspace.Hooks.Log.
func (c *Log) record(w *keyspace.Worker, db int, argv ...[]byte) {
	if c.tap != nil {
		c.tap(db, argv)
		if len(c.followers) == 0 {
			return
		}
	}
	r := &w.Record
	if !r.Open {
		r.Text, r.Commands = r.Text[:0], r.Commands[:0]
	}
	if len(argv) == 1 {
		r.Open = string(argv[0]) == "MULTI" || r.Open && string(argv[0]) != "EXEC"
	}
	r.Text = resp.AppendCommandArgs(r.Text, argv)
	r.Commands = append(r.Commands, keyspace.Logged{End: len(r.Text), DB: db, To: w.LogTo})
	if r.Open {
		return
	}
	c.passOn(r)
	if cap(r.Text) > recordKeep {
		r.Text, r.Commands = nil, nil
	}
}

// recordKeep is the largest buffer that a worker keeps for its next unit.
const recordKeep = 64 << 10

// passOn gives a unit to the followers.
func (c *Log) passOn(r *keyspace.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.Replicas.End.Load() - c.Replicas.selectBytes
	for _, f := range c.followers {
		c.give(f, r)
	}
	if c.On {
		r.Fed += c.Replicas.End.Load() - c.Replicas.selectBytes - before
	} else if c.Own {
		c.Replicas.End.Store(c.Stream.Skip(int64(len(r.Commands))))
	}
}

// give gives a follower what it wants of a unit, with mu held.
func (c *Log) give(f *Follower, r *keyspace.Record) {
	unit, from := r.Text, 0
	for _, l := range r.Commands {
		if l.DB != f.DB || !f.Wants(l.To, r.Text[from:l.End]) {
			unit = c.choose(f, r)
			break
		}
		from = l.End
	}
	if len(unit) != 0 {
		f.End.Store(f.to.Append(unit))
	}
}

// choose is what a follower wants of a unit, with commands that select databases: inside its transaction, if the unit
// is one, as Redis writes it. The result is valid until the next call.
func (c *Log) choose(f *Follower, r *keyspace.Record) []byte {
	out, from, some := c.selected[:0], 0, false
	for i, l := range r.Commands {
		command := r.Text[from:l.End]
		from = l.End
		if frame := len(r.Commands) > 1 && (i == 0 || i == len(r.Commands)-1); !frame {
			if !f.Wants(l.To, command) {
				continue
			}
			if l.DB != f.DB {
				f.DB = l.DB
				had := len(out)
				out = appendSelect(out, l.DB)
				f.selectBytes += int64(len(out) - had)
			}
			some = true
		}
		out = append(out, command...)
	}
	c.selected = out
	if cap(out) > recordKeep {
		c.selected = nil
	}
	if !some {
		return nil
	}
	return out
}

// appendSelect appends the command that selects a database.
func appendSelect(dst []byte, db int) []byte {
	var digits [20]byte
	dst = resp.AppendArray(dst, 2)
	dst = resp.AppendBulkString(dst, "SELECT")
	return resp.AppendBulk(dst, num.AppendInt(digits[:0], int64(db)))
}

// Follow gives f all changes that it wants from now on, or none if to is nil; the gate must be closed. The first one
// comes behind a command that selects its database.
func (c *Log) Follow(f *Follower, to receiver) {
	f.to, f.DB = to, -1
	c.followers = slices.DeleteFunc(c.followers, func(other *Follower) bool { return other == f })
	if to != nil {
		c.followers = append(c.followers, f)
	}
	c.setHook()
}

// A Tap sees each command that goes into the log, under the locks of its keys. It must not wait, or keep argv.
type Tap func(db int, argv [][]byte)

// SetTap sets the tap, or removes it if tap is nil; the gate must be closed.
func (c *Log) SetTap(tap Tap) {
	c.tap = tap
	c.setHook()
}

// setHook has changes logged only while something receives them.
func (c *Log) setHook() {
	c.space.Hooks.Log = nil
	if len(c.followers) != 0 || c.tap != nil {
		c.space.Hooks.Log = c.record
	}
}

// Hook has replicas get changes exactly while they can follow; the gate must be closed.
func (c *Log) Hook() {
	c.On = c.Own && c.Stream.State().Active
	if c.On {
		c.Follow(&c.Replicas, c.Stream)
	} else {
		c.Follow(&c.Replicas, nil)
	}
}

// WriteTo makes a file the append-only file, or has none if it is nil; the gate must be closed.
func (c *Log) WriteTo(file *aof.Log) {
	c.File.End.Store(0)
	if file == nil {
		c.Follow(&c.File, nil)
	} else {
		c.Follow(&c.File, file)
	}
}

// AppendStream adds bytes to the stream. Only one at a time may call it.
func (c *Log) AppendStream(p []byte) { c.Replicas.End.Store(c.Stream.Append(p)) }

// Restart makes the stream that of another history; the gate must be closed, and no replica may follow.
func (c *Log) Restart(h replication.History, offset int64) {
	c.Stream.Restart(h, offset)
	c.Replicas.End.Store(offset)
}

// FeedOwn says whether the stream is made of this server's own changes from now on, which begin with a SELECT; the gate
// must be closed.
func (c *Log) FeedOwn(own bool) {
	c.Own = own
	c.Hook()
}

// Replicate sends a command to the replicas that has no place in the append-only file; db -1 stands for any. The caller
// is inside the gate.
func (c *Log) Replicate(db int, argv ...[]byte) {
	if !c.On {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if db < 0 {
		db = c.Replicas.DB
	}
	text := resp.AppendCommandArgs(nil, argv)
	c.give(&c.Replicas, &keyspace.Record{Text: text, Commands: []keyspace.Logged{{End: len(text), DB: db}}})
}
