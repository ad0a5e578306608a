package master

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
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
	"vermilion/internal/replication"
	"vermilion/internal/server/persistence"
)

// disklessTransfer sends one snapshot directly to the sockets of several replicas. For each chunk of the snapshot:
//
//   - The goroutine that encodes the snapshot waits until the previous chunk has been sent to all replicas.
//   - It then posts the new chunk to the event loop of each replica.
//   - Each loop queues the chunk on the replica's connection, and signals the goroutine once the chunk has been sent.
//
// The server does not fork. The log messages in this file that mention a child process, a pipe or a signal are Redis's,
// and are kept for compatibility.
type disklessTransfer struct {
	// While mu is held, no locks are acquired except those needed to queue output on a connection.
	mu          sync.Mutex
	progress    sync.Cond
	b           *persistence.BackgroundSave
	list        []*disklessTarget // replicas that are still connected
	chunk       []byte            // overwritten only after it has been sent to all replicas
	dualChannel bool              // the replicas receive the snapshot over RDB channels
}

type disklessTarget struct {
	r    *Replica
	busy bool // the current chunk has not been fully sent
}

// startDisklessTransfer starts a snapshot that is streamed directly to the given replicas. w must hold the gate
// exclusively, and no snapshot may be running.
func (m *Master) startDisklessTransfer(w *keyspace.Worker, replicas []*Replica, kind snapshotKind) {
	o := snapshot.Options(m.Cfg, cmp.Or(kind.version, rdb.Version))
	o.Compress, o.NoChecksum = o.Compress && !kind.noCompress, o.NoChecksum || kind.noChecksum
	b := m.persist.BeginSnapshot(snapshot.NewSaver(m.Space, w, m.Cfg, m.persist.FileInfo(), o))
	t := &disklessTransfer{b: b, dualChannel: kind.dualChannel}
	t.progress.L = &t.mu
	for _, r := range replicas {
		t.list = append(t.list, &disklessTarget{r: r})
	}
	b.OnCancel = t.wake
	m.persist.Saving, m.diskless, m.syncSnapshot = b, t, b
	target := "parent process pipe"
	if kind.dualChannel {
		target = "replica socket"
	}
	m.Log.Noticef("Background RDB transfer started by pid %d to %s", os.Getpid(), target)
	go m.runDisklessTransfer(b, t)
}

// write sends a chunk to all replicas, after waiting until the previous chunk has been sent.
func (t *disklessTransfer) write(p []byte) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.wait(); err != nil {
		return err
	}
	t.chunk = append(t.chunk[:0], p...)
	for _, target := range t.list {
		target.busy = true
		target.r.Post(func() { t.sendChunk(target) })
	}
	return nil
}

// wait waits until the current chunk has been sent to all replicas or the snapshot is canceled. The caller must hold
// mu.
func (t *disklessTransfer) wait() error {
	for !t.b.IsCanceled() && slices.ContainsFunc(t.list, func(target *disklessTarget) bool { return target.busy }) {
		t.progress.Wait()
	}
	if t.b.IsCanceled() {
		return persistence.ErrCanceled
	}
	return nil
}

// wake makes a blocked call to t.wait check its condition again.
func (t *disklessTransfer) wake() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress.Signal()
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
	target.r.send(append(target.r.Conn.Begin(), t.chunk...))
	target.r.Conn.WhenSent(func() {
		t.mu.Lock()
		target.busy = false
		t.mu.Unlock()
		t.progress.Signal()
	})
}

// remove removes a disconnected replica from the transfer. Removing the last replica cancels the snapshot.
func (t *disklessTransfer) remove(r *Replica) {
	t.mu.Lock()
	prevLen := len(t.list)
	t.list = slices.DeleteFunc(t.list, func(target *disklessTarget) bool { return target.r == r })
	last := prevLen != 0 && len(t.list) == 0
	t.mu.Unlock()
	t.progress.Signal()
	if last && t.b.Cancel() && !t.dualChannel {
		r.master.Log.Warningf("Diskless rdb transfer, last replica dropped, killing fork child.")
	}
}

// runDisklessTransfer writes the snapshot. It runs on its own goroutine. The length is not known in advance, so the
// snapshot is framed by a random marker.
func (m *Master) runDisklessTransfer(b *persistence.BackgroundSave, t *disklessTransfer) {
	defer crash.Guard()
	mark := replication.NewID()
	err := m.persist.WriteSnapshot(b, t.writerWithHeader("$EOF:"+mark+"\r\n"))
	if err == nil {
		err = t.write([]byte(mark))
	}
	if err == nil {
		t.mu.Lock()
		err = t.wait()
		t.mu.Unlock()
	}
	p := m.persist
	p.Walker.CloseGate()
	p.Walker.ReadClock()
	p.MarkEnded(b)
	m.diskless = nil
	m.noteVersionError(err)
	p.LastSaveSecs, p.LastCopied = int64(time.Since(b.Began)/time.Second), b.Copied.Load()
	switch {
	case err == nil:
		m.Log.Noticef("Diskless rdb transfer, done reading from pipe, %d replicas still up.", len(t.list))
		m.Log.Noticef("Background RDB transfer terminated with success")
	case errors.Is(err, persistence.ErrCanceled) && !t.dualChannel:
		m.Log.Warningf("Background transfer terminated by signal %d", 10)
	default:
		m.Log.Warningf("Background transfer error")
	}
	for _, target := range slices.Clone(t.list) {
		m.finishDisklessSync(p.Walker, target.r, err)
	}
	p.Walker.OpenAndLeave()
	close(b.Done)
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
	m.Log.Noticef("Streamed RDB transfer with replica %s succeeded (socket). Waiting for REPLCONF ACK from slave to "+
		"enable streaming", r.Label())
	r.waitFirstAck = r.Acked.Load() < 0
	r.finishFullSync()
}

// failSync disconnects a replica whose snapshot has failed. w holds the gate exclusively.
func (m *Master) failSync(w *keyspace.Worker, r *Replica) {
	m.Log.Warningf("SYNC failed. BGSAVE child returned an error")
	r.KillAsync(w, errSync)
}

var errSync = errors.New("the snapshot for this replica failed")

// sendFiles starts sending the saved RDB file to all replicas that wait for it, or disconnects them if the save failed.
// w holds the gate exclusively.
func (m *Master) sendFiles(w *keyspace.Worker, err error, path string) {
	m.Each(func(r *Replica) {
		switch {
		case r.State != snapshotRunning:
		case err != nil:
			m.failSync(w, r)
		default:
			if err := m.openFor(r, path); err != nil {
				m.Log.Warningf("SYNC failed. Can't open/stat DB after BGSAVE: %s", logfile.Strerror(err))
				r.KillAsync(w, errSync)
				return
			}
			r.Post(r.next)
		}
	})
}

// openFor opens the RDB file at path for sending to r.
func (m *Master) openFor(r *Replica, path string) (err error) {
	if r.file, err = m.FS.OpenFile(path, os.O_RDONLY, 0); err != nil {
		return err
	}
	info, err := r.file.Stat()
	if err != nil {
		r.closeFile()
		return err
	}
	r.State, r.preamble = sendingFile, fmt.Sprintf("$%d\r\n", info.Size())
	return nil
}

// sendFunctions sends a snapshot without keys to a replica that used REPLCONF rdb-filter-only. The snapshot includes
// function libraries if the replica requested them.
func (m *Master) sendFunctions(r *Replica) {
	mark := replication.NewID()
	text := bytes.NewBufferString("$EOF:" + mark + "\r\n")
	file := rdb.NewWriter(text, rdb.WriteOptions{Version: r.rdbVersion(), NoChecksum: !m.Cfg.Rdbchecksum})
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
	cfg := m.Cfg
	if !cfg.RdbDelSyncFiles {
		m.fileIsForSync = false
	}
	if !m.fileIsForSync || len(cfg.Save) != 0 || cfg.Appendonly {
		return
	}
	needed := false
	m.Each(func(r *Replica) { needed = needed || r.State != Online })
	if needed {
		return
	}
	m.fileIsForSync = false
	m.Log.Noticef("Removing the RDB file used to feed replicas in a persistence-less instance")
	path := filepath.Join(cfg.Dir(), cfg.Dbfilename)
	release := fsys.Hold(m.FS, path)
	_ = m.FS.Remove(path) // the file may already be gone
	go crash.Guarded(release)()
}
