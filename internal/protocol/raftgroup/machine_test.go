package raftgroup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/wal"
	"vermilion/internal/testutil/faulty"
	"vermilion/internal/testutil/sim"
)

// writeSize is the number of stream bytes of each simulated write.
const writeSize = 8

// data is a simulated dataset: the number of writes that it has applied, and a hash of their sequence.
type data struct {
	writes int
	hash   uint64
	wrong  bool // it has diverged
}

func (d data) with(write uint64) data {
	return data{d.writes + 1, (d.hash ^ write) * 0x9e3779b97f4a7c15, d.wrong}
}
func (d data) offset() int64 { return int64(d.writes) * writeSize }

// machine is a simulated server. It implements Host, with a real write-ahead log on a simulated disk.
type machine struct {
	*sim.Node
	c       *cluster
	address string
	site    int
	rate    float64 // the speed of its clock
	// staleDNS has the addresses that lead elsewhere for this machine, or nowhere, until a time.
	staleDNS   map[string]*machine
	staleUntil time.Duration

	// These fields survive a crash.
	id         uint64
	disk       *faulty.FS
	snapshots  map[string]data
	mayFound   bool
	addresses  []string
	standbys   []string
	mayMove    bool
	minFormat  int
	maxFormat  int
	initial    data // the dataset that it has before it joins a group
	hasForked  bool // it has committed writes that the group has lost, so its data is not checked
	isObsolete bool // a recovery has replaced its group, so neither its data nor its replies are checked

	clockError time.Duration // how far its wall clock is ahead

	process
}

// process is the state that a machine loses in a crash.
type process struct {
	node  *Node
	log   *wal.Log
	data  data
	state State
	stuck bool // its tasks never end

	hasHeardSuccessor bool // it is obsolete, and has received a Hello from the new group

	impediment Impediment

	failsNext bool // it fails to apply the next write

	doubtful    bool          // it is rewinding, so its data is not what it seems
	rewinds     int           // the number of its TaskRewinds
	rewindTime  time.Duration // a rewind takes this much longer than usual
	rewindError error         // the outcome of its rewinds

	work          time.Duration
	snapshotTime  time.Duration // writing a snapshot takes this much longer than usual
	snapshotsFail bool
	snapshotBytes int64         // the total size of the snapshots that it has written
	transferTime  time.Duration // sending a snapshot ends this much later than usual
	uploadTime    time.Duration // a snapshot arrives this much later than usual
	loadTime      time.Duration // loading a snapshot takes this long
	busyUntil     time.Duration // it applies nothing before this time
	applyTime     time.Duration // applying a write takes this long
	applyWork     time.Duration // the sum of those times

	leading     bool
	term        uint64
	batches     []Batch
	batchDone   bool
	localOffset int64
	confirmed   Confirmation
	held        []reply
}

// reply is a reply that waits for its confirmation.
type reply struct {
	localOffset int64
	reveals     data
	required    int // the number of writes that had been acknowledged when the request arrived
}

func (m *machine) wipe() {
	m.id, m.disk, m.snapshots = m.c.Rand.Uint64()>>1|1, faulty.New(m.c.Rand.Uint64()), map[string]data{}
}

func (m *machine) start() {
	m.Start()
	m.process = process{data: m.initial}
	var files fsys.FS = m.disk
	if m.c.planted == noFsync {
		files = unsyncedFS{files}
	}
	var err error
	if m.log, err = wal.Open(files, "/", wal.Options{SegmentSize: 2 << 10, CacheSize: 512}); err == nil {
		m.node, err = New(Config{
			ID: m.id, Addresses: m.addresses, ElectionTimeout: electionTimeout, SnapshotLogSize: 2 << 10,
			MayMove: m.mayMove, Standbys: m.standbys,
			MinLogSlack: 4 << 10, MaxEntrySize: 3 * writeSize / 2, MayFound: m.mayFound,
			MinFormat: m.minFormat, MaxFormat: m.maxFormat, MinPromise: minPromise,
			HasData: m.initial.writes != 0, NewHistory: m.c.newHistory,
		}, m.log, m)
	}
	if err != nil {
		m.c.violate("%s cannot start: %v", m.address, err)
		m.Crash()
		return
	}
	if m.c.planted == voteAfterRestart {
		m.node.noVoteBefore = 0
	}
	m.tick()
	m.wake()
}

func (m *machine) wake() { m.After(m.realTime(m.node.Wake()), m.wake) }

// realTime converts a time or a duration on the machine's clock.
func (m *machine) realTime(d time.Duration) time.Duration { return time.Duration(float64(d) / m.rate) }

func (m *machine) tick() {
	m.After(m.realTime(electionTimeout/TicksPerElection), func() {
		m.node.Tick()
		m.c.checkAddresses(m)
		m.c.checkLease(m)
		if m.c.unreliable && m.c.Rand.IntN(3) == 0 {
			m.disconnected(m.node.leader)
		}
		m.tick()
	})
}

// disconnected tells the node that a connection from another one has ended, whether or not that is true.
func (m *machine) disconnected(id uint64) {
	if m.c.planted == electAtOnce && id == m.node.leader && id != 0 {
		m.node.noVoteBefore = 0
	}
	m.node.Disconnected(id)
}

// closeConnections lets all other machines see their connections from this one end.
func (m *machine) closeConnections() {
	id := m.id
	for _, other := range m.c.machines {
		if other != m && other.Up() {
			other.After(m.Latency+other.Latency+m.c.upTo(m.c.MaxDelay), func() { other.disconnected(id) })
		}
	}
}

// stop ends the process. If powerLoss is true, the disk also loses what has not been synced.
func (m *machine) stop(powerLoss bool) {
	m.Crash()
	m.process = process{}
	if powerLoss {
		m.disk.Crash()
		m.disk.Restart()
	} else {
		m.disk.Kill()
		m.closeConnections()
	}
}

// soon calls f after the time that a disk or a dataset needs, which is occasionally long.
func (m *machine) soon(f func()) {
	limit := 3 * time.Millisecond
	if m.c.unreliable && m.c.Rand.IntN(100) == 0 {
		limit = 2 * electionTimeout
	}
	m.After(m.c.upTo(limit), f)
}

// request executes a client's command, which makes the given number of writes, if this machine serves clients.
func (m *machine) request(writes int) {
	if !m.leading || (writes != 0 && m.confirmed.Paused) {
		return
	}
	if writes != 0 && (len(m.batches) == 0 || m.batchDone) {
		m.batches, m.batchDone = append(m.batches, Batch{}), false
	}
	for range writes {
		write, b := m.c.Rand.Uint64(), &m.batches[len(m.batches)-1]
		m.data = m.data.with(write)
		m.work += m.c.writeTime
		m.localOffset++
		b.Data = binary.LittleEndian.AppendUint64(b.Data, write)
		b.Offset, b.LocalOffset = m.data.offset(), m.localOffset
	}
	r := reply{localOffset: m.localOffset, reveals: m.data, required: m.c.acknowledged}
	if writes == 0 && m.c.planted == noHoldForReads {
		m.c.checkReply(m, r)
		return
	}
	m.held = append(m.held, r)
	m.release()
	m.node.Propose()
}

// release sends the replies that have been confirmed.
func (m *machine) release() {
	if m.Now() >= m.confirmed.Lease && m.c.planted != noLease {
		return
	}
	for len(m.held) != 0 && m.held[0].localOffset <= m.confirmed.LocalOffset {
		m.c.checkReply(m, m.held[0])
		m.held = m.held[1:]
	}
}

func (m *machine) Now() time.Duration { return time.Duration(float64(m.c.Elapsed()) * m.rate) }

func (m *machine) WallClock() time.Time { return time.Unix(1e9, 0).Add(m.c.Elapsed() + m.clockError) }

func (m *machine) Impediment() Impediment { return m.impediment }

func (m *machine) Trouble() string { return "" }

func (m *machine) DiskSpace() DiskSpace { return DiskSpace{} }

func (m *machine) Logf(_ logfile.Level, format string, args ...any) {
	if m.c.verbose {
		m.c.t.Logf("%v %s: %s", m.c.Elapsed(), m.address, fmt.Sprintf(format, args...))
	}
}

// transmit calls deliver on the machine at an address, unless the network loses the message.
func (m *machine) transmit(address string, deliver func(to *machine) error) {
	to := m.c.at(address)
	if wrong, found := m.staleDNS[address]; found && m.c.Elapsed() < m.staleUntil {
		to = wrong
	}
	if to == nil || m.c.blocked[m.ID][to.ID] {
		return
	}
	send := func() {
		m.Node.Send(to.Node, func() {
			if err := deliver(to); err != nil {
				m.c.violate("%s rejects a message from %s: %v", to.address, m.address, err)
			}
		})
	}
	if m.site != to.site {
		m.After(m.c.siteDelay, send)
	} else {
		send()
	}
}

func (m *machine) Send(address string, message Message) {
	isSuccessor := message.Hello != nil && message.Hello.From != "" && message.History == m.c.lastHistory
	send := func() {
		m.transmit(address, func(to *machine) error {
			if isSuccessor && to.isObsolete && to.node.isOtherGroup(message.History) {
				to.hasHeardSuccessor = true
			}
			return to.node.Receive(message)
		})
	}
	if message.Raft.GetType() == pb.MsgApp && m.c.unreliable { // entries have their own connection
		m.soon(send)
	} else {
		send()
	}
}

func (m *machine) SendSnapshot(address string, message Message, file SnapshotFile) {
	content, found := m.snapshots[file.Name]
	result, begin := errors.New("lost"), m.soon
	if m.uploadTime != 0 {
		begin = func(f func()) { m.After(m.uploadTime, f) }
	}
	begin(func() {
		if !found {
			m.node.SnapshotSent(message, file, ErrSnapshotDamaged)
			return
		}
		m.transmit(address, func(to *machine) error {
			result = nil
			received := message
			received.Raft = proto.Clone(message.Raft).(*pb.Message)
			return to.node.ReceiveSnapshot(received, to.writeSnapshot(content))
		})
		m.After(2*(m.c.MaxDelay+m.c.siteDelay)+m.transferTime, func() { m.node.SnapshotSent(message, file, result) })
	})
}

func (m *machine) writeSnapshot(content data) SnapshotFile {
	file := SnapshotFile{Name: fmt.Sprint(m.c.Rand.Uint64()), Size: int64(content.writes) * m.c.growth}
	m.snapshotBytes += file.Size
	m.snapshots[file.Name] = content
	return file
}

func (m *machine) RemoveSnapshot(name string) { delete(m.snapshots, name) }

func (m *machine) Store(updates []wal.Update) {
	m.soon(func() {
		switch err := m.log.Save(updates); {
		case err == nil:
			m.node.Stored()
			m.spoilSnapshot()
		case errors.Is(err, faulty.ErrCrashed):
			m.c.tornWrites++
			m.stop(true)
		default: // the disk is full
			m.After(electionTimeout/2, func() { m.Store(updates) })
		}
	})
}

// spoilSnapshot assumes the worst about a snapshot that predates the discovery of a divergence.
func (m *machine) spoilSnapshot() {
	stored := &m.node.snapshots.stored
	if content, found := m.snapshots[stored.File.Name]; found && stored.Defect != "" {
		content.wrong = true
		m.snapshots[stored.File.Name] = content
	}
}

func (m *machine) Run(t Task) {
	if t.Kind == TaskLead {
		m.term, m.batches, m.localOffset, m.confirmed = t.Term, nil, 0, Confirmation{}
	}
	if wait := m.busyUntil - m.c.Elapsed(); wait > 0 && t.Kind == TaskApply {
		m.After(wait, func() { m.Run(t) })
	} else if m.applyTime != 0 && t.Kind == TaskApply {
		m.applySlowly(t)
	} else if m.loadTime != 0 && t.Kind == TaskLoad {
		m.After(m.loadTime, func() { m.node.TaskDone(m.perform(t)) })
	} else if !m.stuck {
		m.soon(func() { m.node.TaskDone(m.perform(t)) })
	}
}

// applySlowly performs a TaskApply one write at a time.
func (m *machine) applySlowly(t Task) {
	rest, took := slices.Concat(t.Data...), m.applyTime
	m.After(took, func() {
		m.applyWork += took
		first := Task{Kind: TaskApply, Data: [][]byte{rest[:writeSize]}, Offset: m.data.offset() + writeSize}
		offset, err := m.perform(first)
		if t.Data = [][]byte{rest[writeSize:]}; err == nil && len(rest) > writeSize {
			m.applySlowly(t)
		} else {
			m.node.TaskDone(offset, err)
		}
	})
}

func (m *machine) perform(t Task) (offset int64, err error) {
	if m.doubtful && (t.Kind == TaskLead || t.Kind == TaskSnapshot) {
		m.c.violate("%s leads or takes a snapshot with doubtful data", m.address)
	}
	switch t.Kind {
	case TaskRewind:
		return 0, m.beginRewind(t.Offset)
	case TaskLoad:
		content, found := m.snapshots[t.File.Name]
		if !found {
			return 0, ErrSnapshotDamaged
		}
		m.data, m.doubtful = content, false
		m.c.loads++
		m.c.checkCommitted(m, m.data, t.Offset)
	case TaskApply:
		for rest := slices.Concat(t.Data...); len(rest) != 0; rest = rest[writeSize:] {
			if m.failsNext || (m.data.writes+1 == m.c.poisoned && !t.SkipFailures) {
				m.failsNext = false
				return m.data.offset(), errors.New("planted")
			}
			m.data = m.data.with(binary.LittleEndian.Uint64(rest))
			m.work += m.c.writeTime
			m.c.checkCommitted(m, m.data, m.data.offset())
		}
		m.c.checkCommitted(m, m.data, t.Offset)
	case TaskLead:
		m.leading = true
		m.failsNext = false
		m.c.checkNewLeader(m)
	case TaskFollow:
		m.leading, m.held = false, nil
	case TaskPreserve:
		m.c.defects++
	case TaskSnapshot:
		m.beginSnapshot()
	}
	return m.data.offset(), nil
}

// beginRewind takes the data from the cluster's history, but treats it as doubtful for a while.
func (m *machine) beginRewind(offset int64) error {
	writes := int(offset / writeSize)
	hash, known := m.c.history[writes]
	m.doubtful = true
	if !known || m.hasForked || (m.c.unreliable && m.c.Rand.IntN(4) == 0) {
		return errors.New("planted")
	}
	m.data.writes, m.data.hash = writes, hash
	m.rewinds++
	number, outcome := m.rewinds, m.rewindError
	m.After(m.rewindTime+m.c.upTo(electionTimeout), func() {
		if m.doubtful && m.rewinds == number {
			m.doubtful = outcome != nil
			m.c.rewinds++
			m.node.RewindDone(outcome)
		}
	})
	return nil
}

func (m *machine) beginSnapshot() {
	content := m.data
	content.wrong = content.wrong && !m.node.skipsFailures() // the operator has declared it right
	m.batchDone = true
	m.soon(func() {
		if next := &m.node.snapshots.next; m.c.planted == snapshotBeforeCommit && next.Index == 0 {
			next.position = m.node.dataset.at
		}
		if m.snapshotsFail {
			m.node.SnapshotWritten(SnapshotFile{}, errors.New("planted"))
		} else {
			m.After(m.snapshotTime, func() { m.node.SnapshotWritten(m.writeSnapshot(content), nil) })
		}
	})
}

func (m *machine) NextBatch(term uint64) (b Batch, ok bool) {
	if term != m.term || len(m.batches) == 0 {
		return b, false
	}
	b, m.batches = m.batches[0], m.batches[1:]
	b.Clock = m.WallClock().UnixMilli()
	return b, true
}

func (m *machine) Confirm(c Confirmation) {
	if c.Term == m.term {
		m.confirmed = c
		m.c.checkLease(m)
		m.release()
	}
}

func (m *machine) Work() time.Duration { return m.work }

func (m *machine) Applied() (int64, time.Duration) { return m.data.offset(), m.applyWork }

func (m *machine) DatasetSize() int64 { return int64(m.data.writes) * m.c.growth }

func (m *machine) Changed(s State) {
	m.state = s
	if s.Readable && m.doubtful {
		m.c.violate("%s serves doubtful data", m.address)
	}
	if s.Readable {
		m.c.checkServable(m, m.data)
		m.c.checkCommitted(m, m.data, m.data.offset())
	}
}

func (m *machine) Damaged(err error) {
	if errors.Is(err, faulty.ErrCrashed) {
		m.After(0, func() { m.stop(true) })
	} else {
		m.c.damaged(m, err)
	}
}

// unsyncedFS is a file system on which syncing a file does nothing.
type unsyncedFS struct{ fsys.FS }

type unsyncedFile struct{ fsys.File }

func (u unsyncedFS) OpenFile(name string, flag int, perm fs.FileMode) (fsys.File, error) {
	f, err := u.FS.OpenFile(name, flag, perm)
	return unsyncedFile{f}, err
}

func (unsyncedFile) Sync() error { return nil }
