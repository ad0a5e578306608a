package raftnode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/durable/raftdir"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/persistence"
)

// A snapshot is an ordinary RDB file. Its position, size and checksum are in the write-ahead log.

// minLogSlack is the value of raftgroup.Config.MinLogSlack. It keeps a low raft-snapshot-log-size from slowing down the
// writers during every snapshot.
const minLogSlack = 128 << 20

// takeSnapshot requests a snapshot and waits until it has been stored.
func (g *Group) takeSnapshot() error {
	const pollInterval = 5 * time.Millisecond
	var serial int64
	m := g.member.Load()
	if m == nil || !m.do(func(n *raftgroup.Node) { serial = n.Snapshot() }) {
		return errors.New("this node is starting")
	}
	for stored := false; !stored; {
		time.Sleep(pollInterval)
		err := errors.New("this node has stopped")
		m.do(func(n *raftgroup.Node) { stored, err = n.SnapshotOutcome(serial) })
		if err != nil {
			return fmt.Errorf("taking a snapshot: %w", err)
		}
	}
	m.do(func(n *raftgroup.Node) { g.publishProgress(n.Status()) }) // the next tick is too late for RAFT STATUS
	return nil
}

// snapshotWriter writes the file of a snapshot that has begun.
type snapshotWriter func(ctx context.Context) (raftgroup.SnapshotFile, error)

// beginSnapshot performs raftgroup.TaskSnapshot. Unless it fails, the caller must call write.
//
// Waiting for another snapshot would hold up all other tasks. The task fails instead, but keeps a place in the queue of
// snapshots, and the node repeats it when its turn has come.
func (g *Group) beginSnapshot() (offset int64, write snapshotWriter, err error) {
	w, p := g.worker, g.persist
	w.CloseGate()
	defer w.OpenAndLeave()
	notify := func() {
		select {
		case g.snapshotTurn <- struct{}{}:
		default:
		}
	}
	if !p.TakeTurn(g, notify) {
		return 0, nil, errors.New("another snapshot or a script is running")
	}
	w.ReadClock()
	g.leaderLog.endBatch()
	if g.Status().Defect != "" { // RAFT RECOVER has skipped commands, which replicas may have applied
		g.verifier.Assessment.AcceptDataset()
	}
	// Compression would take most of the snapshot's CPU time.
	options := rdb.WriteOptions{Version: rdb.Version, KeepEntriesRead: true}
	b := p.BeginRDB(w, options, g.Shared.SnapshotField())
	b.IsUrgent = func() bool { return g.Status().SnapshotIsUrgent }
	write = func(ctx context.Context) (raftgroup.SnapshotFile, error) { return g.writeSnapshot(ctx, b) }
	return g.changes.Stream.State().Offset, write, nil
}

// drainSnapshot passes the content of a snapshot that has begun to create, and ends the snapshot.
func (g *Group) drainSnapshot(
	ctx context.Context, b *persistence.BackgroundSave, create func(fill func(io.Writer) error) error,
) error {
	defer context.AfterFunc(ctx, crash.Guarded(func() { b.Cancel() }))()
	walked := false
	err := create(func(w io.Writer) error {
		walked = true
		if file, ok := w.(raftdir.SnapshotWriter); ok {
			b.AwaitSync = file.AwaitSync
		}
		return g.persist.WriteSnapshot(b, func(chunk []byte) error {
			_, err := w.Write(chunk)
			return err
		})
	})
	if !walked {
		b.Cancel()
		_ = g.persist.WriteSnapshot(b, nil) // ends the snapshot
	}
	g.persist.EndSnapshot(b, nil)
	return err
}

func (g *Group) writeSnapshot(ctx context.Context, b *persistence.BackgroundSave) (raftgroup.SnapshotFile, error) {
	var file raftgroup.SnapshotFile
	err := g.drainSnapshot(ctx, b, func(fill func(io.Writer) error) (err error) {
		file, err = g.dir.CreateSnapshot(fill)
		return err
	})
	switch {
	case err == nil:
		g.log.Noticef("Raft snapshot written: %d bytes in %.3f seconds", file.Size, time.Since(b.Began).Seconds())
	case !errors.Is(err, persistence.ErrCanceled):
		g.log.Warningf("Can't write a Raft snapshot, so the log keeps growing: %v", err)
	}
	return file, err
}

// load performs raftgroup.TaskLoad.
func (g *Group) load(ctx context.Context, t raftgroup.Task) error {
	g.cancelRewind()
	g.preserveDisputed(ctx)
	began := time.Now()
	g.history = historyOfCopy(t.History, g.cfg.RaftCopy)
	var db int
	err := g.persist.Replace(ctx, g.worker, persistence.Replacement{
		Source: "a Raft snapshot",
		Size:   t.File.Size,
		Retire: g.retireDataset,
		Fill: func(load persistence.LoadFunc) (err error) {
			db, err = g.loadFile(ctx, t.File, load)
			return err
		},
		Adopt: func() {
			g.changes.Restart(g.replicationHistory(), t.Offset, db)
			g.changes.Stream.CreateBacklog()
			g.log.Noticef("Raft snapshot loaded: %.3f seconds", time.Since(began).Seconds())
		},
	})
	g.hasMemory = err == nil
	g.verifier.Concede()
	if errors.Is(err, persistence.ErrCanceled) { // the server is exiting, which is not a failure of the node
		<-ctx.Done()
	}
	return err
}

// loadFile loads a snapshot file, and returns the database that is selected in the log after it.
func (g *Group) loadFile(
	ctx context.Context, file raftgroup.SnapshotFile, load persistence.LoadFunc,
) (db int, err error) {
	err = g.dir.ReadSnapshot(ctx, file, func(in io.Reader) (err error) {
		db, err = load(in)
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("loading the Raft snapshot: %w", err)
	}
	if db < 0 || db >= g.space.Databases() {
		return 0, fmt.Errorf("the Raft log uses database %d, but databases is %d", db, g.space.Databases())
	}
	g.persist.RetireFiles(g.worker, g.isNew)
	g.isNew = false
	return db, nil
}

// waitsForChanges reports whether a client watches keys, or expects output from the log.
func waitsForChanges(s *engine.Session) bool { return s.WatchedKeys() != 0 || expectsOutput(s) }

// retireDataset disconnects everything that depends on the old data. g.worker holds the gate exclusively.
func (g *Group) retireDataset() {
	w := g.worker
	g.feeder.close(w)
	g.space.RenewCursorTag()
	g.verifier.DatasetReplaced()
	g.replicas.DisconnectAll(w)
	g.disconnectWaiters() // loading a key does not count as a change, so they would miss the writes in the snapshot
}

// disconnectWaiters disconnects the clients that wait for changes. g.worker holds the gate exclusively.
func (g *Group) disconnectWaiters() {
	for _, s := range g.engine.ClientsWhere(waitsForChanges) {
		s.KillAsync(g.worker, engine.ErrKilled)
	}
}

// sendSnapshot sends a snapshot over a connection of its own, so that it does not delay the heartbeats.
func (m *member) sendSnapshot(address string, message raftgroup.Message, file raftgroup.SnapshotFile) error {
	g := m.group
	g.log.Noticef("Sending a Raft snapshot of %d bytes to %s", file.Size, address)
	err := m.transferSnapshot(address, message, file)
	if err != nil && m.ctx.Err() == nil {
		g.log.Warningf("Can't send the Raft snapshot to %s: %v", address, err)
		time.Sleep(g.timeout) // Raft would try again at the next heartbeat
	}
	return err
}

// A snapshotOffer is the request that begins the transfer of a snapshot. A receiver that has been away knows nothing of
// the latest decisions, so the offer tells it whether to keep its data as evidence.
type snapshotOffer struct {
	raftgroup.SnapshotFile
	DecisionID uint64 `json:"epoch"` // see raftverify.Assessment
	IsDisputed bool   `json:"isDisputed"`
	IsOutvoted bool   `json:"isOutvoted"` // the receiver is
}

// needsEvidence reports whether a receiver has to keep its data. One that knows itself to be broken has done so.
func (o snapshotOffer) needsEvidence(receiver *raftgroup.Status) bool {
	return receiver.SnapshotIndex != 0 && (o.IsDisputed || (o.IsOutvoted && receiver.Defect == ""))
}

func (m *member) transferSnapshot(address string, message raftgroup.Message, file raftgroup.SnapshotFile) error {
	assessment, to := &m.group.verifier.Assessment, message.Raft.GetTo()
	offer := snapshotOffer{file, assessment.DecisionID(), assessment.IsDisputed(), assessment.WasOutvoted(to)}
	c, err := m.group.bus.Dial(m.ctx, raftbus.Target{Address: address, ID: to}, snapshotService, offer)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.WriteMessage(message); err != nil {
		return err
	}
	err = m.group.dir.ReadSnapshot(m.ctx, file, func(in io.Reader) error {
		_, err := io.CopyN(c, in, file.Size)
		return err
	})
	if err != nil {
		return err
	}
	return c.ReadVerdict()
}

// receiveSnapshot is the other side of transferSnapshot. It stores the snapshot, and passes it to the node.
func (g *Group) receiveSnapshot(c *raftbus.Conn) error {
	var announced snapshotOffer
	if err := c.Request(&announced); err != nil {
		return err
	}
	if announced.needsEvidence(g.Status()) {
		if err := g.keepDisputedFiles(announced.DecisionID); err != nil {
			return err
		}
	}
	if err := c.Accept(); err != nil {
		return err
	}
	message, err := c.ReadMessage()
	if err != nil {
		return err
	}
	m := g.member.Load()
	if message.Raft.GetTo() != m.identity.ID {
		return errors.New("the snapshot is meant for another node")
	}
	file, err := g.dir.CreateSnapshot(func(out io.Writer) error {
		_, err := io.CopyN(out, c, announced.Size)
		return err
	})
	if err != nil {
		g.log.Warningf("Can't receive a Raft snapshot: %v", err)
		return err
	}
	if file.Size != announced.Size || file.Checksum != announced.Checksum {
		g.dir.RemoveSnapshot(file.Name)
		return errors.New("the snapshot does not match its checksum")
	}
	return m.receive(false, func(n *raftgroup.Node) error { return n.ReceiveSnapshot(message, file) })
}
