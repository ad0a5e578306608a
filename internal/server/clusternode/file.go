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
	"vermilion/internal/server/listen"
)

// nodesFile is the file in which a node keeps what it knows of its cluster (cluster-config-file). It is replaced as a
// whole, and the file that has the name is locked, so that no second process can use it.
//
// What the state wants to be on disk before anything else is told (cluster.Work.Sync) is a promise. While the disk
// takes its time to keep it, only messages and replies wait that come after it:
//
//	event ── passOnWork ──┬── promise ───────────────> writer: the newest state to disk ── kept
//	                      └── what is said after it ──> waits in the queue of its link ─────┴──> other nodes
//
// To replace the file takes a disk some milliseconds. So promises are kept in another one, the latestFile, and this
// one follows within a second (filePause).
type nodesFile struct {
	disk   sync.Mutex // held while the file is written; taken before Node.mu
	path   string     // under disk, as are the next four
	lock   *os.File   // the file that has the name
	sum    uint64     // the CRC of its content
	failed error      // of the last write
	latest latestFile

	stale bool  // the state has changed since this file was last ordered; under Node.mu, as is the next one
	again int64 // Unix ms until which nothing is written that is no promise

	mayFail atomic.Bool // the node goes on without what it has promised; see cluster-config-save-behavior

	bell, calls *os.File // a pipe: what is written to the bell wakes the writer, which reads the calls

	mu       sync.Mutex // a leaf
	next     []byte     // what the writer is to write; nil: nothing
	whole    bool       // to the file itself, too
	promises []*promise // not kept yet, oldest first
}

// filePause is the least time in ms between two writes that no promise asks for. While slots move, each node hears of a
// hundred changes in a second, and all nodes of a machine may share a disk.
const filePause = 1000

// promise is a state of the node that has to be on disk before a message or a reply tells of it.
type promise struct {
	kept chan struct{} // closed when it is
	then []func()      // called then; under nodesFile.mu
}

// last is the newest promise that is not kept, which comes with all before it, or nil.
func (f *nodesFile) last() *promise {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.promises) == 0 {
		return nil
	}
	return f.promises[len(f.promises)-1]
}

// whenKept calls a function as soon as all that was promised until now is on disk.
func (f *nodesFile) whenKept(do func()) {
	f.mu.Lock()
	n := len(f.promises)
	if n != 0 {
		f.promises[n-1].then = append(f.promises[n-1].then, do)
	}
	f.mu.Unlock()
	if n == 0 {
		do()
	}
}

// order has the writer write the content of the file, which is a promise or is for the file itself. Under Node.mu,
// so that the newest content comes last.
//
// A byte in a pipe wakes the writer, which then needs no lock that others hold for long: until Go's scheduler runs a
// goroutine that has waited for a loop's mutex or channel takes as long as the disk.
func (f *nodesFile) order(content []byte, promised bool) {
	f.mu.Lock()
	called := f.next != nil
	f.next = content
	if promised {
		f.promises = append(f.promises, &promise{kept: make(chan struct{})})
	} else {
		f.whole = true
	}
	f.mu.Unlock()
	if !called {
		_, _ = f.bell.Write([]byte{0}) // fails when the node leaves, which saves everything
	}
}

// openFile locks the file and reads it, or takes up a new identity if there is none.
func (m *Node) openFile() error {
	path := m.part.Cfg.ClusterConfigFile
	if !filepath.IsAbs(path) {
		path = filepath.Join(m.part.Cfg.Dir(), path)
	}
	path = fsys.Target(path)
	m.file.path = path
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return &listen.ListenError{Text: "Can't open " + m.part.Cfg.ClusterConfigFile + " in order to acquire a lock: " + logfile.Strerror(err)}
	}
	if err := lockFile(f); err != nil {
		f.Close()
		if errors.Is(err, errLocked) {
			return &listen.ListenError{Text: "Sorry, the cluster configuration file " + m.part.Cfg.ClusterConfigFile + " is already used by a different Redis " +
				"Cluster node. Please make sure that different nodes use different cluster configuration files."}
		}
		return &listen.ListenError{Text: "Impossible to lock " + m.part.Cfg.ClusterConfigFile + ": " + logfile.Strerror(err)}
	}
	m.file.lock = f
	content, err := io.ReadAll(f)
	if err == nil {
		m.file.sum = crc.CRC64(0, content)
		m.file.latest = latestFile{fs: m.part.FS, path: path + ".latest"}
		content, err = m.file.latest.open(content)
	}
	switch {
	case err != nil:
		return &listen.ListenError{Text: "Loading the cluster node config from " + m.part.Cfg.ClusterConfigFile + ": " + logfile.Strerror(err)}
	case len(content) == 0:
		m.part.Log.Noticef("No cluster configuration found, I'm %s", m.state.Self.ID)
		return nil
	}
	if err := m.state.Load(string(content)); err != nil {
		m.part.Log.Warningf("%s, %v", m.part.Cfg.ClusterConfigFile, err)
		return &listen.ListenError{Text: "Unrecoverable error: corrupted cluster config file."}
	}
	m.part.Log.Noticef("Node configuration loaded, I'm %s", m.state.Self.ID)
	return nil
}

// save brings the state as it is now to disk, and so keeps all promises up to now.
func (m *Node) save() error {
	m.mu.Lock()
	m.orderFile()
	m.mu.Unlock()
	_, err := m.file.write()
	return err
}

// orderFile has the writer write the file itself. Under mu.
func (m *Node) orderFile() {
	m.file.stale = false
	m.file.order(m.state.File(), false)
}

// write writes what is ordered. After an error it tells how many promises are not kept because of it.
func (f *nodesFile) write() (broken int, err error) {
	f.disk.Lock()
	defer f.disk.Unlock()
	f.mu.Lock()
	content, whole, promised := f.next, f.whole, len(f.promises)
	f.next, f.whole = nil, false
	f.mu.Unlock()
	if content == nil { // another caller has written it
		return 0, f.failed
	}
	if err = f.latest.write(content, f.sum); err == nil {
		f.keep(promised)
		promised = 0
	}
	if whole || err != nil {
		err = f.replace(content)
	}
	f.failed = err
	if err != nil {
		return promised, err
	}
	f.keep(promised)
	return 0, nil
}

// keep notes that the oldest promises, n of them, are kept.
func (f *nodesFile) keep(n int) {
	f.mu.Lock()
	kept := slices.Clone(f.promises[:n])
	f.promises = slices.Delete(f.promises, 0, n)
	f.mu.Unlock()
	for _, p := range kept {
		for _, do := range p.then {
			do()
		}
		close(p.kept)
	}
}

// replace puts a new file in the place of the old one, and returns when it is on disk.
func (f *nodesFile) replace(content []byte) error {
	temp := f.path + ".new"
	file, err := os.OpenFile(temp, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	old, err := f.lock.Stat()
	if err == nil {
		err = fsys.Inherit(file, old)
	}
	if err == nil {
		err = lockFile(file)
	}
	if err == nil {
		_, err = file.Write(content)
	}
	if err == nil {
		err = file.Sync()
	}
	if err == nil {
		err = replaceFile(file, f.lock, temp, f.path)
	}
	if errors.Is(err, syscall.EBUSY) { // a mount point; until it is overwritten temp is a whole copy
		if err = fsys.Overwrite(f.lock, content); err == nil {
			f.sum = crc.CRC64(0, content)
			file.Close()
			return os.Remove(temp)
		}
	}
	if err != nil {
		file.Close()
		_ = os.Remove(temp)
		return err
	}
	f.lock, f.sum = file, crc.CRC64(0, content)
	return fsys.OS.SyncDir(filepath.Dir(f.path))
}

// writeFile is the goroutine that writes the file whenever it is called, until the bell is closed.
func (m *Node) writeFile() {
	for {
		if _, err := m.file.calls.Read(make([]byte, 1)); err != nil {
			return
		}
		broken, err := m.file.write()
		if err == nil {
			continue
		}
		if m.file.mayFail.Load() {
			m.file.keep(broken)
			broken = 0
		}
		m.notSaved(broken != 0, err)
	}
}

// notSaved ends a node that can't keep a promise: it could vote twice. Anything else others will tell again after a
// crash, so that can wait.
func (m *Node) notSaved(promised bool, err error) {
	const patience = 5000 // ms
	m.mu.Lock()
	defer m.mu.Unlock()
	if promised {
		m.part.Log.Warningf("Fatal: can't update cluster config file. (%v)", err)
		os.Exit(1)
	}
	m.part.Log.Warningf("Can't update cluster config file, will try again: %v", err)
	m.file.stale = true
	m.file.again = m.part.steady(time.Now()) + patience
}

func (f *nodesFile) close() {
	if f.lock != nil {
		f.lock.Close()
	}
	f.latest.close()
	f.bell.Close()
	f.calls.Close()
}
