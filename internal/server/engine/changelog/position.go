package changelog

import "vermilion/internal/protocol/replication"

// Position returns the position in the replication stream that corresponds to the dataset. ok is false if no stream can
// be continued from there: a master has no backlog, or a replica has never synchronized or has lost its place. The gate
// must be held exclusively, unless the server is a replica and the caller applies its stream.
func (c *Log) Position() (at replication.Position, ok bool) {
	stream := c.Stream.State()
	at = replication.Position{ID: stream.ID, Offset: stream.Offset, DB: max(c.Replicas.DB, 0)}
	if c.IsMaster {
		return at, c.Replicating
	}
	return at, c.Resumable()
}

// SetResumable sets whether a replica's data corresponds to its position, so that it can ask its master for the rest of
// the stream. Any goroutine may call it.
func (c *Log) SetResumable(ok bool) { c.resumable.Store(ok) }

// Resumable returns the argument of the last call of SetResumable. Any goroutine may call it.
func (c *Log) Resumable() bool { return c.resumable.Load() }

// AppendStream appends commands that a replica has applied to its replication stream. db is the database that is
// selected after them. It must not be called concurrently.
func (c *Log) AppendStream(commands []byte, db int) {
	c.Replicas.DB = db
	c.Replicas.End.Store(c.Stream.Append(commands))
}

// Restart resets the replication stream to the given history and offset, at which the database db is selected, or -1 if
// the stream continues with a SELECT. The gate must be held exclusively, and no replica may be attached.
func (c *Log) Restart(h replication.History, offset int64, db int) {
	c.Stream.Restart(h, offset)
	c.Replicas.DB = db
	c.Replicas.End.Store(offset)
	c.NoteWrite()
}

// Truncate takes the replication stream back to an offset after which nothing has committed. The stream must continue
// with a SELECT, as that of a new leader does. The gate must be held exclusively, and no replica may be attached.
func (c *Log) Truncate(offset int64) {
	c.Stream.Truncate(offset)
	c.Replicas.End.Store(offset)
	c.NoteWrite()
}

// Reselect makes a master's replication stream continue with a SELECT. It has no effect on a replica, which passes on
// its master's stream unchanged. The gate must be held exclusively.
func (c *Log) Reselect() {
	if c.IsMaster {
		c.Replicas.DB = -1
	}
}

// Committed returns the replication offset up to which writes are committed. Any goroutine may call it.
func (c *Log) Committed() int64 { return min(c.Replicas.End.Load(), c.Stream.ReadLimit()) }

// AllCommitted is the argument of SetCommitted while only committed writes are appended, as on a Raft follower.
const AllCommitted = replication.NoReadLimit

// SetCommitted lets the readers of the replication stream advance to an offset. Only the Committer calls it, on any
// goroutine.
func (c *Log) SetCommitted(offset int64) {
	c.Stream.SetReadLimit(offset)
	if c.OnCommit != nil {
		c.OnCommit()
	}
}

// CommitWaiter returns a function that waits until the current dataset has committed, and reports whether it has. The
// function needs no lock. Unless the caller holds the gate exclusively, it covers only the writes that have left their
// write buffers.
func (c *Log) CommitWaiter() (wait func() bool) {
	if c.Committer == nil {
		return func() bool { return true }
	}
	return c.Committer.CommitWaiter()
}
