package master

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/persistence"
)

// disklessTransfer sends one snapshot directly to the sockets of several replicas. For each chunk of the snapshot:
//
//   - The goroutine that encodes the snapshot waits until the previous chunk has been sent to all replicas.
//   - It then posts the new chunk to the event loop of each replica.
//   - Each loop queues the chunk on the replica's connection, and signals the goroutine once the chunk has been sent.
//
// If the replicas hold up other snapshots or writers, the goroutine stops waiting for them; see spool.go.
//
// The server does not fork. The log messages in this file that mention a child process, a pipe or a signal are Redis's,
// and are kept for compatibility.
type disklessTransfer struct {
	// While mu is held, no locks are acquired except those needed to queue output on a connection.
	mu          sync.Mutex
	master      *Master
	progress    chan struct{} // see wake
	b           *persistence.BackgroundSave
	list        []*disklessTarget // replicas that are still connected
	chunk       []byte            // overwritten only after it has been sent to all replicas
	dualChannel bool              // the replicas receive the snapshot over RDB channels

	// Used only by the goroutine that encodes the snapshot.
	tick     *time.Ticker  // makes wait check who is waiting
	heldUp   time.Duration // how long it has waited for the replicas while other snapshots were queued
	slowed   time.Duration // how long it has waited for the replicas while writers waited for it
	spoolDir string        // "" if no spool is to be created
	spool    *spool        // nil unless the transfer is being spooled
}

type disklessTarget struct {
	r      *Replica
	posted bool // the current chunk has not been queued on the connection yet
	busy   bool // the current chunk has not been fully sent
}

// startDisklessTransfer starts a snapshot that is streamed directly to the given replicas. w must hold the gate
// exclusively, and no snapshot may be running.
func (m *Master) startDisklessTransfer(w *keyspace.Worker, replicas []*Replica, kind snapshotKind) {
	o := snapshot.Options(m.cfg, cmp.Or(kind.version, rdb.Version))
	o.Compress, o.NoChecksum = o.Compress && !kind.noCompress, o.NoChecksum || kind.noChecksum
	b := m.persist.BeginDiskless(w, o)
	t := &disklessTransfer{master: m, b: b, dualChannel: kind.dualChannel, progress: make(chan struct{}, 1)}
	t.spoolDir = m.cfg.Dir()
	for _, r := range replicas {
		t.list = append(t.list, &disklessTarget{r: r})
	}
	b.OnCancel = t.wake
	m.diskless = t
	target := "parent process pipe"
	if kind.dualChannel {
		target = "replica socket"
	}
	m.log.Noticef("Background RDB transfer started by pid %d to %s", os.Getpid(), target)
	go m.runDisklessTransfer(b, t)
}

// write sends p to all replicas, after waiting until the previous chunk has been sent. Once the transfer is spooled, it
// appends p to the spool instead, and sends from there if the replicas are ready.
func (t *disklessTransfer) write(p []byte) error {
	if err := t.wait(); err != nil {
		return err
	}
	if t.spool != nil {
		err := t.spool.append(p)
		if err == nil {
			return t.sendSpooled(t.spool)
		}
		t.master.log.Warningf("The diskless transfer continues without its temporary file: %v", err)
		if err := t.stopSpooling(); err != nil {
			return err
		}
	}
	t.chunk = append(t.chunk[:0], p...)
	t.postChunk()
	return nil
}

// sendSpooled sends the next chunk of s if the replicas are ready for it.
func (t *disklessTransfer) sendSpooled(s *spool) (err error) {
	if t.isBusy() {
		return nil
	}
	if t.chunk, err = s.next(t.chunk); err != nil {
		t.master.log.Warningf("Diskless rdb transfer: %v", err)
		return err
	}
	t.postChunk()
	return nil
}

// postChunk passes the current chunk to the event loop of each replica.
func (t *disklessTransfer) postChunk() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, target := range t.list {
		target.posted, target.busy = true, true
		target.r.Post(func() { t.sendChunk(target) })
	}
}

// isBusy reports whether the current chunk has yet to be sent to some replica.
func (t *disklessTransfer) isBusy() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.list, func(target *disklessTarget) bool { return target.busy })
}

// wait waits until the current chunk has been sent to all replicas, or the transfer is spooled or canceled.
func (t *disklessTransfer) wait() error {
	for t.spool == nil && t.isBusy() && !t.b.IsCanceled() {
		began := time.Now()
		select {
		case <-t.progress:
		case <-t.tick.C:
		}
		if t.master.persist.HasQueued() {
			t.heldUp += time.Since(began)
		}
		if t.b.HoldsUpWriters() {
			t.slowed += time.Since(began)
		}
		if (t.heldUp >= spoolDelay || t.slowed >= writerSpoolDelay) && t.spoolDir != "" {
			t.startSpooling()
		}
		if t.spool == nil && t.slowed >= writerReleaseDelay {
			t.b.ReleaseWriters()
		}
	}
	if t.b.IsCanceled() {
		return persistence.ErrCanceled
	}
	return nil
}

// startSpooling makes the only attempt to create the transfer's spool.
func (t *disklessTransfer) startSpooling() {
	m := t.master
	var err error
	if t.spool, err = m.newSpool(t.spoolDir); err != nil {
		m.log.Warningf("The diskless transfer delays snapshots or writes. Can't create a temporary file: %v", err)
	} else {
		m.log.Noticef("The diskless transfer delays snapshots or writes. Writing the rest of it to a temporary file")
	}
	t.spoolDir = ""
}

// stopSpooling sends the rest of the spool, waits until it has been sent to all replicas, and frees the spool.
func (t *disklessTransfer) stopSpooling() error {
	s := t.spool
	t.spool = nil
	defer func() { _ = s.Close() }() // cannot fail
	for {
		if err := t.wait(); err != nil || s.sent == s.size {
			return err
		}
		if err := t.sendSpooled(s); err != nil {
			return err
		}
	}
}

// wake makes a blocked call to t.wait check its condition again.
func (t *disklessTransfer) wake() {
	select {
	case t.progress <- struct{}{}:
	default:
	}
}

// sendChunk queues the current chunk on a replica's connection. It runs on the replica's event loop.
func (t *disklessTransfer) sendChunk(target *disklessTarget) {
	target.r.Loop.Enter()
	defer target.r.Loop.Leave()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Contains(t.list, target) {
		return
	}
	target.posted = false
	target.r.send(append(target.r.Conn.Begin(), t.chunk...))
	target.r.Conn.WhenSent(func() {
		t.mu.Lock()
		target.busy = false
		t.mu.Unlock()
		t.wake()
	})
}

// remove removes a disconnected replica from the transfer. Removing the last replica cancels the snapshot.
func (t *disklessTransfer) remove(r *Replica) {
	t.mu.Lock()
	prevLen := len(t.list)
	t.list = slices.DeleteFunc(t.list, func(target *disklessTarget) bool { return target.r == r })
	last := prevLen != 0 && len(t.list) == 0
	t.mu.Unlock()
	t.wake()
	if last && t.b.Cancel() && !t.dualChannel {
		r.master.log.Warningf("Diskless rdb transfer, last replica dropped, killing fork child.")
	}
}

// runDisklessTransfer writes the snapshot. It runs on its own goroutine. The length is not known in advance, so the
// snapshot is framed by a random marker.
func (m *Master) runDisklessTransfer(b *persistence.BackgroundSave, t *disklessTransfer) {
	defer crash.Guard()
	t.tick = time.NewTicker(writerSpoolDelay)
	defer t.tick.Stop()
	mark := replication.NewID()
	err := m.persist.WriteSnapshot(b, t.writerWithHeader("$EOF:"+mark+"\r\n"))
	if err == nil {
		err = t.write([]byte(mark))
	}
	if err == nil {
		err = t.wait()
	}
	m.persist.EndSnapshot(b, func(w *keyspace.Worker) { m.endDisklessTransfer(w, t, err) })
}

// endDisklessTransfer is called when the snapshot of a transfer has ended. w holds the gate exclusively.
func (m *Master) endDisklessTransfer(w *keyspace.Worker, t *disklessTransfer, err error) {
	t.mu.Lock()
	targets := t.list
	t.list = nil // calls of sendChunk that are still posted do nothing
	t.mu.Unlock()
	m.diskless = nil
	m.noteVersionError(err)
	switch {
	case err == nil:
		m.log.Noticef("Diskless rdb transfer, done reading from pipe, %d replicas still up.", len(targets))
		m.log.Noticef("Background RDB transfer terminated with success")
	case errors.Is(err, persistence.ErrCanceled) && !t.dualChannel:
		m.log.Warningf("Background transfer terminated by signal %d", 10)
	default:
		m.log.Warningf("Background transfer error")
	}
	for _, target := range targets {
		if err == nil && t.spool != nil {
			t.sendRemainder(target)
		} else {
			m.finishDisklessSync(w, target.r, err)
		}
	}
	if t.spool != nil {
		_ = t.spool.Close() // cannot fail
	}
}

// sendRemainder lets a replica continue from the complete spool at its own pace. The gate must be held exclusively.
func (t *disklessTransfer) sendRemainder(target *disklessTarget) {
	var unsent []byte
	if target.posted {
		unsent = t.chunk
	}
	r := target.r
	r.State, r.file = sendingFile, t.spool.remainder(unsent)
	r.Post(r.next)
}

// writerWithHeader returns a wrapper around t.write that prepends a header to the first chunk.
func (t *disklessTransfer) writerWithHeader(header string) func([]byte) error {
	return func(p []byte) error {
		if header != "" {
			p, header = append([]byte(header), p...), ""
		}
		return t.write(p)
	}
}

// finishDisklessSync is called for each replica when its diskless transfer ends. w holds the gate exclusively.
//
// The master does not start to send the replication stream until the replica acknowledges the snapshot. The replica
// looks for the snapshot's end marker only in the last bytes that it has read, so it would miss the marker if more data
// followed immediately.
func (m *Master) finishDisklessSync(w *keyspace.Worker, r *Replica, err error) {
	if err != nil {
		m.failSync(w, r)
		return
	}
	m.log.Noticef("Streamed RDB transfer with replica %s succeeded (socket). Waiting for REPLCONF ACK from slave to "+
		"enable streaming", r.Label())
	r.waitFirstAck = r.Acked.Load() < 0
	r.finishFullSync()
}

// failSync disconnects a replica whose snapshot has failed. w holds the gate exclusively.
func (m *Master) failSync(w *keyspace.Worker, r *Replica) {
	m.log.Warningf("SYNC failed. BGSAVE child returned an error")
	r.KillAsync(w, errSync)
}

var errSync = errors.New("the snapshot for this replica failed")

// sendFiles starts sending the saved RDB file to all replicas that wait for it, or disconnects them if the save failed.
// w holds the gate exclusively.
func (m *Master) sendFiles(w *keyspace.Worker, err error, path string) {
	m.eachWithBackups(func(r *Replica) {
		switch {
		case r.State != snapshotRunning:
		case err != nil:
			m.failSync(w, r)
		default:
			if err := m.openFor(r, path); err != nil {
				m.log.Warningf("SYNC failed. Can't open/stat DB after BGSAVE: %s", logfile.Strerror(err))
				r.KillAsync(w, errSync)
				return
			}
			r.Post(r.next)
		}
	})
}

// openFor opens the RDB file at path for sending to r.
func (m *Master) openFor(r *Replica, path string) error {
	file, err := m.engine.FS.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	info, err := file.Stat()
	if err != nil {
		_ = file.Close() // the file was only read
		return err
	}
	r.file = struct {
		io.Reader
		io.Closer
	}{exactly(info.Size(), file), file}
	r.State, r.preamble = sendingFile, fmt.Sprintf("$%d\r\n", info.Size())
	return nil
}

// sendFunctions sends a snapshot without keys to a replica that used REPLCONF rdb-filter-only. The snapshot includes
// function libraries if the replica requested them.
func (m *Master) sendFunctions(r *Replica) {
	mark := replication.NewID()
	text := bytes.NewBufferString("$EOF:" + mark + "\r\n")
	file := rdb.NewWriter(text, rdb.WriteOptions{Version: r.rdbVersion(), NoChecksum: !m.cfg.Rdbchecksum})
	info := m.persist.FileInfo()
	info.Aux = nil // indexes are useless without keys
	if !r.functions {
		info.Functions = nil
	}
	file.Header(info)
	_ = file.End() // writing to memory cannot fail
	text.WriteString(mark)
	r.WriteAsync(text.String())
	r.waitFirstAck = true
	r.finishFullSync()
}

// removeSyncFile implements rdb-del-sync-files. It removes the RDB file if the file was written only for replicas and
// no replica still needs it. The gate must be held exclusively.
func (m *Master) removeSyncFile() {
	cfg := m.cfg
	if !cfg.RdbDelSyncFiles {
		m.fileIsForSync = false
	}
	if !m.fileIsForSync || len(cfg.Save) != 0 || cfg.Appendonly {
		return
	}
	needed := false
	m.eachWithBackups(func(r *Replica) { needed = needed || r.State != Online })
	if needed {
		return
	}
	m.fileIsForSync = false
	m.log.Noticef("Removing the RDB file used to feed replicas in a persistence-less instance")
	path := filepath.Join(cfg.Dir(), cfg.Dbfilename)
	release := fsys.Hold(m.engine.FS, path)
	_ = m.engine.FS.Remove(path) // the file may already be gone
	go crash.Guarded(release)()
}
