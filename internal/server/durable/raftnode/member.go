package raftnode

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/base/simtime"
	"vermilion/internal/persist/wal"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/durable/raftdir"
)

// member runs a raftgroup.Node on one write-ahead log, and is its raftgroup.Host. When the log turns out to be damaged,
// the Group replaces its member.
type member struct {
	group    *Group
	identity raftdir.Identity
	wal      *wal.Log

	ctx        context.Context
	stop       context.CancelCauseFunc
	goroutines sync.WaitGroup

	// The Node has at most one write and one task outstanding, so sending never blocks.
	writes chan []wal.Update
	tasks  chan task

	changed     chan struct{} // signaled when the node's state has changed
	applyBuffer []byte        // used only by runTasks
	applying    busyTime      // with TaskApply

	unconfirmed []raftgroup.Batch // the last batches of a tenure, until the next task; used only by runTasks

	saving       simtime.Mutex // held while writing to wal; never acquired under mu
	filesDeleted error         // the last result of raftdir.Dir.CheckPresent; guarded by saving

	mu         simtime.Mutex
	node       *raftgroup.Node // nil before start
	takesWrite bool            // the holder of mu performs the node's next write itself
	ownWrite   []wal.Update    // that write
}

// task is a raftgroup.Task, with the tenure that it begins, if any.
type task struct {
	raftgroup.Task
	tenure *tenure
}

func newMember(g *Group, self raftdir.Identity, log *wal.Log) *member {
	m := &member{group: g, identity: self, wal: log, writes: make(chan []wal.Update, 1), tasks: make(chan task, 1)}
	m.changed = make(chan struct{}, 1)
	m.ctx, m.stop = context.WithCancelCause(g.ctx)
	return m
}

// minPromise returns raftgroup.Config.MinPromise for an election timeout. With less than the lower limit, the ordinary
// delays of a busy machine would keep interrupting the lease.
func minPromise(timeout time.Duration) time.Duration { return max(timeout/5, 200*time.Millisecond) }

func (m *member) start(hasData bool) error {
	g := m.group
	node, err := raftgroup.New(raftgroup.Config{
		ID: m.identity.ID, Addresses: g.seeds, MayMove: g.mayMove, Copy: g.cfg.RaftCopy, ElectionTimeout: g.timeout,
		SnapshotLogSize: g.cfg.RaftSnapshotLogSize, MinLogSlack: minLogSlack, MaxEntrySize: raftbus.MaxEntrySize,
		MinFormat: raftgroup.MinWrittenFormat, MaxFormat: min(g.cfg.RaftMaxLogFormat, raftgroup.Format),
		Standbys: g.standbySeeds, Capacity: g.space.StripeCapacity(), OnRoundTrip: g.noteRoundTrip,
		MayFound: m.identity.MayFound, HasData: hasData, UsersSum: g.Shared.InitialUsersSum(),
		NewHistory: replication.NewID, MinPromise: minPromise(g.timeout),
		Traits: raftgroup.Traits{Cluster: g.cfg.RaftCluster, PrefersToLead: g.cfg.RaftPreferLeader},
	}, m.wal, m)
	if err != nil {
		return fmt.Errorf("reading the Raft log in %s: %w", g.dir.Path, err)
	}
	g.dir.RemoveSnapshotsExcept(node.SnapshotName())
	g.log.Noticef("This is node %016x of the Raft group '%s'", m.identity.ID, g.dir.Group)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.node = node
	m.spawn(m.tickAndPropose)
	m.spawn(m.writeLog)
	m.spawn(m.runTasks)
	return nil
}

// spawn starts a goroutine that ends with the member. The caller must hold mu, or be such a goroutine.
func (m *member) spawn(f func()) { m.goroutines.Go(crash.Guarded(f)) }

// wait waits until the member has been stopped and has released its files. It returns the reason.
func (m *member) wait() error {
	<-m.ctx.Done()
	m.do(nil) // waits for a call that is in progress; later ones do nothing
	m.goroutines.Wait()
	_ = m.wal.Close() // all that was acknowledged has been synced
	return context.Cause(m.ctx)
}

// do calls f with the node locked, unless the member is not running. It reports whether it did.
func (m *member) do(f func(n *raftgroup.Node)) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.node == nil || m.ctx.Err() != nil {
		return false
	}
	f(m.node)
	return true
}

// tryPropose passes the leader's new batches to the node, unless that would have to wait for the lock. It reports
// whether it did.
func (m *member) tryPropose() bool {
	if !m.mu.TryLock() {
		return false
	}
	defer m.mu.Unlock()
	if m.node != nil && m.ctx.Err() == nil {
		m.node.Propose()
	}
	return true
}

// receive is like do, for input from another node. The Raft library panics on some messages that no correct node sends.
// Its state is then unknown, so the member restarts from its files. If mayBlock is set, receive also performs the
// write that f starts.
func (m *member) receive(mayBlock bool, f func(n *raftgroup.Node) error) (err error) {
	var updates []wal.Update
	m.do(func(n *raftgroup.Node) {
		defer func() {
			if cause := recover(); cause != nil {
				err = fmt.Errorf("a message from another node contradicts the protocol: %v", cause)
				m.stop(err)
			}
			updates, m.takesWrite, m.ownWrite = m.ownWrite, false, nil
			if updates != nil {
				m.goroutines.Add(1) // wait must not close the log during the write
			}
		}()
		m.takesWrite = mayBlock
		err = f(n)
	})
	if updates != nil {
		defer m.goroutines.Done()
		m.write(updates)
	}
	return err
}

// tickAndPropose passes the ticks of the clock and the leader's new batches to the node.
func (m *member) tickAndPropose() {
	g := m.group
	interval := g.timeout / raftgroup.TicksPerElection
	timer := time.NewTimer(0) // not a Ticker, whose next tick after a pause would come early
	defer timer.Stop()
	alarm := time.NewTimer(0)
	defer alarm.Stop()
	// By default, Wake is due as often as Tick. It then needs no alarm, which would wake the process once more.
	wakesAtTick := false
	wake := func(n *raftgroup.Node) {
		wait := n.Wake()
		wakesAtTick = wait == interval
		if !wakesAtTick {
			alarm.Reset(wait)
		}
	}
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-g.leaderLog.wake:
			m.do((*raftgroup.Node).Propose)
		case <-alarm.C:
			m.do(wake)
		case <-timer.C:
			m.do(func(n *raftgroup.Node) {
				n.Tick()
				if wakesAtTick {
					wake(n)
				}
				g.publishProgress(n.Status())
			})
			g.noteContact()
			g.replicas.WakeWaiters()
			timer.Reset(interval)
		}
	}
}

// writeLog performs the node's writes, except for those that receive does.
func (m *member) writeLog() {
	// Each write deletes one obsolete segment. An idle node has to delete them too, with an empty write.
	cleanup := time.NewTicker(time.Second)
	defer cleanup.Stop()
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-cleanup.C:
			m.saving.Lock()
			m.filesDeleted = m.group.dir.CheckPresent()
			m.save(nil)
			m.saving.Unlock()
		case updates := <-m.writes:
			m.write(updates)
		}
	}
}

// write performs a write of the node.
func (m *member) write(updates []wal.Update) {
	m.saving.Lock()
	began := time.Now()
	isSaved := m.save(updates)
	m.saving.Unlock()
	if isSaved {
		m.group.timings.slowFsyncs.add(m.group.timings.fsync.stop(began), slowFsync)
		m.do((*raftgroup.Node).Stored)
	}
}

// save writes to the log, and reports whether it did before the member was stopped. A write that fails, for example on
// a full disk, is retried. The node acknowledges nothing meanwhile, and does not stay the leader. The caller must
// hold saving.
func (m *member) save(updates []wal.Update) bool {
	g := m.group
	for {
		err := m.filesDeleted
		if err == nil {
			err = m.recordFormat()
		}
		if err == nil {
			err = m.wal.Save(updates)
		}
		switch {
		case errors.Is(err, wal.ErrSyncFailed): // the kernel may have dropped the data, so a retry proves nothing
			g.Exit(err)
		case err == nil && g.diskError.Swap(nil) != nil:
			g.log.Warningf("The Raft log can be written again")
			return true
		case err == nil:
			return true
		case g.diskError.Swap(&err) == nil:
			g.log.Warningf("Can't write the Raft log: %v. This node acknowledges nothing until it can.", err)
		}
		select {
		case <-m.ctx.Done():
			return false
		case <-time.After(g.timeout / 2):
			m.filesDeleted = g.dir.CheckPresent()
		}
	}
}

// recordFormat stores a new log format with the node's identity, so that older servers refuse the directory.
func (m *member) recordFormat() error {
	next := m.identity
	next.Format = m.group.Status().Format
	if next.Format <= m.identity.Format {
		return nil
	}
	if err := m.group.dir.WriteIdentity(next); err != nil {
		return err
	}
	m.identity.Format = next.Format
	return nil
}

// Now implements raftgroup.Host.
func (m *member) Now() time.Duration { return now() }

// WallClock implements raftgroup.Host.
func (m *member) WallClock() time.Time { return m.group.space.Now() }

// Logf implements raftgroup.Host.
func (m *member) Logf(level logfile.Level, format string, args ...any) {
	m.group.log.Logf(level, format, args...)
}

// Send implements raftgroup.Host.
func (m *member) Send(address string, message raftgroup.Message) { m.group.bus.Send(address, message) }

// SendSnapshot implements raftgroup.Host.
func (m *member) SendSnapshot(address string, message raftgroup.Message, file raftgroup.SnapshotFile) {
	m.spawn(func() {
		err := m.sendSnapshot(address, message, file)
		m.do(func(n *raftgroup.Node) { n.SnapshotSent(message, file, err) })
	})
}

// Store implements raftgroup.Host.
func (m *member) Store(updates []wal.Update) {
	if m.takesWrite {
		m.ownWrite = updates
		return
	}
	m.writes <- updates
}

// RemoveSnapshot implements raftgroup.Host. A load or a transfer that has opened the file can still finish.
func (m *member) RemoveSnapshot(name string) {
	m.spawn(func() { m.group.dir.RemoveSnapshot(name) })
}

// Run implements raftgroup.Host.
func (m *member) Run(t raftgroup.Task) {
	queued := task{Task: t}
	if t.Kind == raftgroup.TaskLead {
		queued.tenure = m.group.leaderLog.expect(t.Term)
	}
	m.tasks <- queued
}

// NextBatch implements raftgroup.Host.
func (m *member) NextBatch(term uint64) (raftgroup.Batch, bool) {
	return m.group.leaderLog.nextBatch(term)
}

// Confirm implements raftgroup.Host.
func (m *member) Confirm(c raftgroup.Confirmation) { m.group.leaderLog.confirm(c) }

// Work implements raftgroup.Host.
func (m *member) Work() time.Duration { return m.group.engine.WriteTime() }

// Applied implements raftgroup.Host.
func (m *member) Applied() (offset int64, busy time.Duration) {
	return m.group.changes.Offsets().Stream, m.applying.total()
}

// DatasetSize implements raftgroup.Host.
func (m *member) DatasetSize() int64 { return m.group.space.DatasetSize() }

// Changed implements raftgroup.Host.
func (m *member) Changed(raftgroup.State) {
	m.group.setState(m.node.Status())
	signal(m.changed)
}

// Damaged implements raftgroup.Host.
func (m *member) Damaged(err error) {
	// A failed system call, for example for lack of file descriptors, says nothing about the content of the files.
	if _, transient := errors.AsType[*fs.PathError](err); !transient {
		err = raftdir.DamageError{Cause: err}
	}
	m.stop(err)
}
