package replica

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/replication"
	"vermilion/internal/server/engine"
)

// copyApart copies the master's data over a second connection. What changes meanwhile comes over the first one, and
// waits here instead of at the master:
//
//	second connection ─> snapshot ─> keyspace          (copyData)
//	first connection  ─> memory ──────────┴─────> session, which runs what has waited and then goes on
//
// When the snapshot's connection breaks, all begins anew. When the first one does, a snapshot that is here as a whole
// is loaded nevertheless: the next attempt goes on from there.
func (f *follower) copyApart(h *replication.Handshake, o replication.Outcome) (*masterStream, error) {
	u := f.up
	second := &follower{up: u, ctx: f.ctx, master: f.master, timeout: f.timeout, first: f}
	if err := second.connect(); err != nil {
		u.Log.Warningf("Error condition on socket for rdb channel replication: %s", logfile.Strerror(err))
		f.together = true
		return nil, errNoLink
	}
	defer second.conn.Close()
	defer context.AfterFunc(f.ctx, func() {
		defer crash.Guard()
		second.conn.Close()
	})()
	u.Debug.Reached(engine.BeforeSnapshot)
	from, err := second.converse(&replication.SnapshotHandshake{Handshake: h, Apart: o.Apart, Client: o.Client})
	if err != nil {
		u.Log.Noticef("Aborting rdb channel sync")
		f.together = true
		return nil, err
	}
	u.Log.Noticef("Starting to receive RDB and replication stream in parallel.")
	a := u.readAhead(f, second, o.Apart, from)
	m, err := second.copyData(from)
	if err != nil {
		f.conn.Close()
		a.stop()
		u.ahead.Store(nil)
		return nil, err
	}
	a.loaded.Store(true)
	<-a.began
	a.stop()
	u.Log.Noticef("MASTER <-> REPLICA sync: Starting to stream replication buffer into the db (%d bytes).", a.Len())
	m.ahead, m.waited = &a.Ahead, a.Len()
	return m, nil
}

// streamAhead is a master's stream that is read into memory, because its place in the data is not there yet.
type streamAhead struct {
	netpoll.Ahead
	first, second *follower
	how           replication.Apart
	limit         int64 // bytes to keep; 0: all

	loaded   atomic.Bool   // the snapshot is in the data
	began    chan struct{} // closed when the stream has begun, or will not
	ended    chan struct{} // closed when nothing is read any more
	stopping atomic.Bool
}

// readAhead begins to read the stream that follows the snapshot from, on a goroutine of its own.
func (u *Upstream) readAhead(first, second *follower, how replication.Apart, from replication.Outcome) *streamAhead {
	a := &streamAhead{first: first, second: second, how: how, began: make(chan struct{}), ended: make(chan struct{})}
	a.Conn = first.conn
	u.w.Enter()
	a.limit = u.Cfg.ReplicaFullSyncBufferLimit
	if a.limit == 0 {
		a.limit = int64(u.Cfg.ClientOutputBufferLimit[config.ClientReplica].Hard)
	}
	u.w.Leave()
	u.ahead.Store(&a.Ahead)
	go func() {
		defer crash.Guard()
		defer close(a.ended)
		err := error(nil)
		if how == replication.ApartValkey {
			u.Debug.Reached(engine.SnapshotBegun)
			if err = first.requestStream(from); err == nil {
				a.logAccepted(u)
			}
		}
		first.conn.SetReadDeadline(time.Time{})
		close(a.began)
		if err == nil {
			err = a.read(u)
		}
		if err != nil && !a.stopping.Load() {
			a.lost(u, err)
		}
	}()
	return a
}

// requestStream asks a master that is a Valkey for the stream behind a snapshot.
func (f *follower) requestStream(from replication.Outcome) error {
	line := ""
	for _, words := range from.StreamRequest() {
		err := f.send([][]string{words})
		for line = ""; err == nil && line == ""; {
			line, err = f.readLine()
		}
		switch {
		case err != nil:
			return err
		case strings.HasPrefix(line, "-"):
			return errors.New(line[1:])
		}
	}
	if !strings.HasPrefix(line, "+CONTINUE") {
		return errors.New("unexpected reply to PSYNC: " + line)
	}
	return nil
}

// logAccepted tells that the stream has begun, and whether before or behind the end of the snapshot.
func (a *streamAhead) logAccepted(u *Upstream) {
	loaded, meanwhile := a.loaded.Load(), ", RDB load in background"
	if loaded {
		meanwhile = ""
	}
	u.Log.Noticef("Dual channel replication: MASTER <-> REPLICA sync: Master accepted a Partial Resynchronization%s.",
		meanwhile)
	if loaded {
		u.Log.Debugf("Dual channel replication: Psync established after rdb load")
	}
}

// read keeps what the master sends until it is stopped or has enough.
func (a *streamAhead) read(u *Upstream) error {
	for buf := make([]byte, 64<<10); ; {
		n, err := a.Conn.Read(buf)
		a.Keep(buf[:n])
		u.Counters.ReplInput.Add(int64(n))
		u.aheadPeak.Store(max(u.aheadPeak.Load(), a.Len()))
		if err != nil {
			return err
		}
		if a.limit != 0 && a.Len() >= a.limit {
			text := "Replication buffer limit has been reached (%d bytes), stopped buffering replication stream. " +
				"Further accumulation may occur on master side."
			if a.how == replication.ApartValkey {
				text = "Dual channel replication: Replication buffer limit reached (%d bytes), stopping buffering. " +
					"Further accumulation will occur on master side."
			}
			u.Log.Noticef(text, a.limit)
			return nil
		}
	}
}

// lost is called when the first connection has broken. Without it the rest of the snapshot is of no use: the master
// sends no more of it.
func (a *streamAhead) lost(u *Upstream, err error) {
	if a.first.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
		return
	}
	u.Log.Warningf("Main channel error while reading from master: %s", lostText(err))
	switch whole := a.second.whole.Load(); {
	case u.persist.Load.Load() == nil && !whole:
		u.Log.Noticef("Aborting rdb channel sync")
	default:
		u.Log.Noticef("Aborting rdb channel sync while loading the RDB.")
		if whole {
			u.Log.Noticef("After loading RDB, replica will try psync with master.")
		}
	}
	a.Conn.Close()
	a.second.conn.Close()
}

// stop ends the reading, and leaves the connection as it is.
func (a *streamAhead) stop() {
	a.stopping.Store(true)
	a.Conn.SetReadDeadline(time.Unix(1, 0))
	<-a.ended
	a.Conn.SetReadDeadline(time.Time{})
}
