package clusternode

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/base/simtime"
	"vermilion/internal/server/listen"
)

// nodesFile persists the cluster state in nodes.conf (cluster-config-file). The file is replaced atomically, and it is
// locked so that no second process can use it.
//
// Some decisions of a node, such as a vote or a new epoch, must be durable before anyone learns of them
// (gossip.Work.Sync). For each such decision, nodesFile creates a pendingSync. Only the messages and replies that
// follow the decision wait for the disk:
//
//	event ── performWork ─┬── pendingSync ──────> writer goroutine: write the newest state ── durable
//	                      └── later messages ───> wait in the send buffer of their link ──────┴──> other nodes
//
// Replacing a file takes several milliseconds. Decisions are therefore made durable in a second file, the latestFile,
// which is faster because it is overwritten in place. nodes.conf is updated within a second (minSaveInterval).
type nodesFile struct {
	fs      fsys.FS
	diskMu  simtime.Mutex // held while the files are written; acquired before Node.mu
	path    string        // this field and the next four are guarded by diskMu
	lock    fsys.File     // the open, locked nodes.conf
	confCRC uint64        // CRC of the content of nodes.conf
	lastErr error         // error of the last write
	latest  latestFile

	dirty    bool  // the state has changed since the last write of nodes.conf was queued; guarded by Node.mu
	nextSave int64 // earliest time of the next routine rewrite of nodes.conf, in Unix ms; guarded by Node.mu

	bestEffort atomic.Bool // continue even if a pendingSync cannot be written; see cluster-config-save-behavior

	wakeup *simtime.Wakeup // wakes the writer goroutine

	mu          sync.Mutex     // guards the fields below; no other lock is taken while it is held
	next        []byte         // the content to write next, or nil
	replaceConf bool           // nodes.conf must be replaced too, not only the latestFile
	pending     []*pendingSync // not yet durable, oldest first
}

// minSaveInterval is the minimum time in ms between two routine rewrites of nodes.conf. It does not delay a
// pendingSync. The limit is needed because during resharding each node sees a hundred changes per second, and all nodes
// on a machine may share one disk.
const minSaveInterval = 1000

// pendingSync represents a version of the node's state that must be on disk before a message or a reply reveals it.
type pendingSync struct {
	durable   chan struct{} // closed once the state is on disk
	callbacks []func()      // called once the state is on disk; guarded by nodesFile.mu
}

// last returns the newest pendingSync, or nil. When it is durable, so are all earlier ones.
func (f *nodesFile) last() *pendingSync {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.pending) == 0 {
		return nil
	}
	return f.pending[len(f.pending)-1]
}

// whenDurable calls fn as soon as all decisions made so far are on disk.
func (f *nodesFile) whenDurable(fn func()) {
	f.mu.Lock()
	n := len(f.pending)
	if n != 0 {
		f.pending[n-1].callbacks = append(f.pending[n-1].callbacks, fn)
	}
	f.mu.Unlock()
	if n == 0 {
		fn()
	}
}

// enqueue passes new file content to the writer goroutine. If mustSync is true, enqueue creates a pendingSync;
// otherwise it requests that nodes.conf be replaced. The caller must hold Node.mu, so that the newest content is queued
// last.
//
// The writer is woken through a pipe, because that is faster than a mutex or a channel. If an event loop uses a mutex
// or a channel to wake a goroutine, the Go scheduler can take as long to run the goroutine as the disk takes for the
// write.
func (f *nodesFile) enqueue(content []byte, mustSync bool) {
	f.mu.Lock()
	alreadyWoken := f.next != nil
	f.next = content
	if mustSync {
		f.pending = append(f.pending, &pendingSync{durable: make(chan struct{})})
	} else {
		f.replaceConf = true
	}
	f.mu.Unlock()
	if !alreadyWoken {
		f.wakeup.Signal() // does nothing during shutdown, which saves the state anyway
	}
}

// openFile locks and loads nodes.conf. If the file is missing or empty, the node keeps its new random ID.
func (m *Node) openFile() error {
	name := m.membership.cfg.ClusterConfigFile
	path := name
	if !filepath.IsAbs(path) {
		path = filepath.Join(m.membership.cfg.Dir(), path)
	}
	m.file.fs = m.membership.engine.FS
	path = m.file.fs.Target(path)
	m.file.path = path
	f, err := m.file.fs.OpenFile(path, os.O_RDWR|os.O_CREATE, fsys.DataFileMode)
	if err != nil {
		return &listen.ListenError{Text: "Can't open " + name + " in order to acquire a lock: " + logfile.Strerror(err)}
	}
	if err := f.Lock(); err != nil {
		_ = f.Close() // nothing has been written
		if errors.Is(err, fsys.ErrLocked) {
			return &listen.ListenError{Text: "Sorry, the cluster configuration file " + name +
				" is already used by a different Redis Cluster node. " +
				"Please make sure that different nodes use different cluster configuration files."}
		}
		return &listen.ListenError{Text: "Impossible to lock " + name + ": " + logfile.Strerror(err)}
	}
	m.file.lock = f
	content, err := io.ReadAll(f)
	if err == nil {
		m.file.confCRC = crc.CRC64(0, content)
		m.file.latest = latestFile{fs: m.file.fs, path: path + ".latest"}
		content, err = m.file.latest.open(content)
	}
	switch {
	case err != nil:
		return &listen.ListenError{Text: "Loading the cluster node config from " + name + ": " + logfile.Strerror(err)}
	case len(content) == 0:
		m.membership.log.Noticef("No cluster configuration found, I'm %s", m.state.Self.ID)
		return nil
	}
	if err := m.state.Load(string(content)); err != nil {
		m.membership.log.Warningf("%s, %v", name, err)
		return &listen.ListenError{Text: "Unrecoverable error: corrupted cluster config file."}
	}
	m.membership.log.Noticef("Node configuration loaded, I'm %s", m.state.Self.ID)
	return nil
}

// save writes the current state to disk, which also completes all pending syncs.
func (m *Node) save() error {
	m.mu.Lock()
	m.enqueueSave()
	m.mu.Unlock()
	_, err := m.file.write()
	return err
}

// enqueueSave requests that nodes.conf be replaced. The caller must hold m.mu.
func (m *Node) enqueueSave() {
	m.file.dirty = false
	m.file.enqueue(m.state.File(), false)
}

// write writes the queued content. On error it also returns the number of pending syncs that the failure affects.
func (f *nodesFile) write() (failedSyncs int, err error) {
	f.diskMu.Lock()
	defer f.diskMu.Unlock()
	f.mu.Lock()
	content := f.next
	replaceConf := f.replaceConf
	syncs := len(f.pending)
	f.next, f.replaceConf = nil, false
	f.mu.Unlock()
	if content == nil { // another caller has already written the content
		return 0, f.lastErr
	}
	if err = f.latest.write(content, f.confCRC); err == nil {
		f.complete(syncs)
		syncs = 0
	}
	if replaceConf || err != nil {
		err = f.replace(content)
	}
	f.lastErr = err
	if err != nil {
		return syncs, err
	}
	f.complete(syncs)
	return 0, nil
}

// complete marks the n oldest pending syncs as durable, and releases the messages and replies that wait for them.
func (f *nodesFile) complete(n int) {
	f.mu.Lock()
	completed := slices.Clone(f.pending[:n])
	f.pending = slices.Delete(f.pending, 0, n)
	f.mu.Unlock()
	for _, p := range completed {
		for _, fn := range p.callbacks {
			fn()
		}
		close(p.durable)
	}
}

// replace atomically replaces nodes.conf and returns once the new file is on disk.
func (f *nodesFile) replace(content []byte) error {
	temp := f.path + ".new"
	file, err := f.fs.OpenFile(temp, os.O_RDWR|os.O_CREATE|os.O_TRUNC, fsys.DataFileMode)
	if err != nil {
		return err
	}
	old, err := f.lock.Stat()
	if err == nil {
		err = fsys.Inherit(file, old)
	}
	if err == nil {
		err = file.Lock()
	}
	if err == nil {
		_, err = file.Write(content)
	}
	if err == nil {
		err = file.Sync()
	}
	if err == nil {
		err = replaceFile(f.fs, file, f.lock, temp, f.path)
	}
	// If nodes.conf is a mount point, it cannot be renamed over, so overwrite it in place. The temporary file holds a
	// complete copy in the meantime.
	if errors.Is(err, syscall.EBUSY) {
		if err = fsys.Overwrite(f.lock, content); err == nil {
			f.confCRC = crc.CRC64(0, content)
			_ = file.Close() // the content is no longer needed
			return f.fs.Remove(temp)
		}
	}
	if err != nil {
		_ = file.Close() // the first error is the one to report
		_ = f.fs.Remove(temp)
		return err
	}
	f.lock, f.confCRC = file, crc.CRC64(0, content)
	return f.fs.SyncDir(filepath.Dir(f.path))
}

// writeFile is the writer goroutine. It runs until the wakeup pipe is closed.
func (m *Node) writeFile() {
	for m.file.wakeup.Wait() {
		failedSyncs, err := m.file.write()
		if err == nil {
			continue
		}
		if m.file.bestEffort.Load() {
			m.file.complete(failedSyncs)
			failedSyncs = 0
		}
		m.handleSaveError(failedSyncs != 0, err)
	}
}

// handleSaveError exits the process if a decision could not be made durable, because after a restart the node could
// otherwise vote twice in one epoch. Any other failed write is retried later. That is safe because, after a crash, the
// node would learn the unsaved information again through gossip.
func (m *Node) handleSaveError(mustSync bool, err error) {
	const retryDelay = 5000 // ms
	m.mu.Lock()
	defer m.mu.Unlock()
	if mustSync {
		m.membership.log.Warningf("Fatal: can't update cluster config file. (%v)", err)
		m.membership.engine.Process.Exit(1)
	}
	m.membership.log.Warningf("Can't update cluster config file, will try again: %v", err)
	m.file.dirty = true
	m.file.nextSave = m.membership.monotonicMillis(time.Now()) + retryDelay
}

func (f *nodesFile) close() {
	if f.lock != nil {
		_ = f.lock.Close() // each save has synced the file
	}
	f.latest.close()
	f.wakeup.Close()
}
