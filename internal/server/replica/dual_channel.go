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

// dualChannelSync performs a full synchronization over a second connection, the RDB channel. Meanwhile the replication
// stream arrives on the main channel, and is buffered here instead of on the master:
//
//	RDB channel  ─> snapshot ─> keyspace          (fullSync)
//	main channel ─> memory ──────────┴─────> session, which applies the buffered data and then the live stream
//
// If the RDB channel fails, the synchronization starts over. If the main channel fails, a fully received snapshot is
// still loaded, and the next attempt resumes from its offset.
func (f *connector) dualChannelSync(h *replication.Handshake, o replication.Outcome) (*masterStream, error) {
	u := f.replicator
	rdbChannel := &connector{replicator: u, ctx: f.ctx, master: f.master, timeout: f.timeout, main: f}
	if err := rdbChannel.connect(); err != nil {
		u.Log.Warningf("Error condition on socket for rdb channel replication: %s", logfile.Strerror(err))
		f.singleChannel = true
		return nil, errNoLink
	}
	defer rdbChannel.conn.Close()
	defer context.AfterFunc(f.ctx, func() {
		defer crash.Guard()
		rdbChannel.conn.Close()
	})()
	u.Debug.StopIfRequested(engine.BeforeSnapshot)
	from, err := rdbChannel.runHandshake(&replication.SnapshotHandshake{Handshake: h, DualChannel: o.DualChannel, Client: o.Client})
	if err != nil {
		u.Log.Noticef("Aborting rdb channel sync")
		f.singleChannel = true
		return nil, err
	}
	u.Log.Noticef("Starting to receive RDB and replication stream in parallel.")
	a := u.startBuffering(f, rdbChannel, o.DualChannel, from)
	m, err := rdbChannel.fullSync(from)
	if err != nil {
		f.conn.Close()
		a.stop()
		u.buffered.Store(nil)
		return nil, err
	}
	a.loaded.Store(true)
	<-a.began
	a.stop()
	u.Log.Noticef("MASTER <-> REPLICA sync: Starting to stream replication buffer into the db (%d bytes).", a.Len())
	m.buffered, m.bufferedSize = &a.Ahead, a.Len()
	return m, nil
}

// streamBuffer buffers the master's replication stream in memory until the snapshot has been loaded.
type streamBuffer struct {
	netpoll.Ahead
	main, rdbChannel *connector
	variant          replication.DualChannel
	limit            int64 // maximum number of bytes to buffer; 0 for no limit

	loaded   atomic.Bool   // the snapshot has been loaded
	began    chan struct{} // closed when the stream has started or failed to start
	ended    chan struct{} // closed when the reading goroutine has exited
	stopping atomic.Bool
}

// startBuffering starts a goroutine that buffers the stream from the snapshot position from.
func (u *Replicator) startBuffering(main, rdbChannel *connector, how replication.DualChannel, from replication.Outcome) *streamBuffer {
	a := &streamBuffer{main: main, rdbChannel: rdbChannel, variant: how, began: make(chan struct{}), ended: make(chan struct{})}
	a.Conn = main.conn
	u.w.Enter()
	a.limit = u.Cfg.ReplicaFullSyncBufferLimit
	if a.limit == 0 {
		a.limit = int64(u.Cfg.ClientOutputBufferLimit[config.ClientReplica].Hard)
	}
	u.w.Leave()
	u.buffered.Store(&a.Ahead)
	go func() {
		defer crash.Guard()
		defer close(a.ended)
		err := error(nil)
		if how == replication.DualChannelValkey {
			u.Debug.StopIfRequested(engine.SnapshotBegun)
			if err = main.requestStream(from); err == nil {
				a.logAccepted(u)
			}
		}
		main.conn.SetReadDeadline(time.Time{})
		close(a.began)
		if err == nil {
			err = a.read(u)
		}
		if err != nil && !a.stopping.Load() {
			a.mainChannelFailed(u, err)
		}
	}()
	return a
}

// requestStream asks a Valkey master for the stream that follows a snapshot.
func (f *connector) requestStream(from replication.Outcome) error {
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

// logAccepted logs that the stream has started, and whether the snapshot had been loaded by then.
func (a *streamBuffer) logAccepted(u *Replicator) {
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

// read buffers data from the master until stop is called or the limit is reached.
func (a *streamBuffer) read(u *Replicator) error {
	for buf := make([]byte, 64<<10); ; {
		n, err := a.Conn.Read(buf)
		a.Keep(buf[:n])
		u.Counters.ReplInput.Add(int64(n))
		u.bufferedPeak.Store(max(u.bufferedPeak.Load(), a.Len()))
		if err != nil {
			return err
		}
		if a.limit != 0 && a.Len() >= a.limit {
			text := "Replication buffer limit has been reached (%d bytes), stopped buffering replication stream. " +
				"Further accumulation may occur on master side."
			if a.variant == replication.DualChannelValkey {
				text = "Dual channel replication: Replication buffer limit reached (%d bytes), stopping buffering. " +
					"Further accumulation will occur on master side."
			}
			u.Log.Noticef(text, a.limit)
			return nil
		}
	}
}

// mainChannelFailed handles the loss of the main channel. It also closes the RDB channel, because the master stops
// sending the snapshot.
func (a *streamBuffer) mainChannelFailed(u *Replicator, err error) {
	if a.main.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
		return
	}
	u.Log.Warningf("Main channel error while reading from master: %s", connErrorText(err))
	switch whole := a.rdbChannel.received.Load(); {
	case u.persist.Load.Load() == nil && !whole:
		u.Log.Noticef("Aborting rdb channel sync")
	default:
		u.Log.Noticef("Aborting rdb channel sync while loading the RDB.")
		if whole {
			u.Log.Noticef("After loading RDB, replica will try psync with master.")
		}
	}
	a.Conn.Close()
	a.rdbChannel.conn.Close()
}

// stop stops buffering and leaves the connection open.
func (a *streamBuffer) stop() {
	a.stopping.Store(true)
	a.Conn.SetReadDeadline(time.Unix(1, 0))
	<-a.ended
	a.Conn.SetReadDeadline(time.Time{})
}
