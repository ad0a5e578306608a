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

// snapshotSockets gives one snapshot to several replicas, without a file. The walk writes a part when all have taken
// the last one:
//
//	walker: write(part) ──> wait for the last ──> post to the loop of each replica ──> next part
//	loops:                                        conn.Write(part) ... sent ──> took
type snapshotSockets struct {
	mu    sync.Mutex // a leaf but for what a connection needs to take a part
	moved sync.Cond
	b     *persistence.BackgroundSave
	list  []*snapshotSocket // of replicas that are still there
	part  []byte            // changed only when all replicas have taken it
	apart bool              // the replicas get it over connections of its own
}

type snapshotSocket struct {
	r    *Replica
	busy bool // it has not taken the whole part
}

// startSocketSave begins a snapshot that goes straight to the replicas in list; the gate must be closed by w and no
// snapshot be running.
func (a *Replicas) startSocketSave(w *keyspace.Worker, list []*Replica, kind snapshotKind) {
	o := snapshot.Options(a.Cfg, cmp.Or(kind.version, rdb.Version))
	o.Compress, o.NoChecksum = o.Compress && !kind.plain, o.NoChecksum || kind.unchecked
	b := a.persist.BeginSnapshot(snapshot.NewSaver(a.Space, w, a.Cfg, a.persist.FileInfo(), o))
	k := &snapshotSockets{b: b, apart: kind.apart}
	k.moved.L = &k.mu
	for _, r := range list {
		k.list = append(k.list, &snapshotSocket{r: r})
	}
	b.OnCut = k.look
	a.persist.Saving, a.sockets, a.wanted = b, k, b
	to := "parent process pipe"
	if kind.apart {
		to = "replica socket"
	}
	a.Log.Noticef("Background RDB transfer started by pid %d to %s", os.Getpid(), to)
	go a.runSocketSave(b, k)
}

// write gives a part to all replicas. It waits until they have taken the one before.
func (k *snapshotSockets) write(p []byte) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.wait(); err != nil {
		return err
	}
	k.part = append(k.part[:0], p...)
	for _, to := range k.list {
		to.busy = true
		to.r.Post(func() { k.pass(to) })
	}
	return nil
}

// wait waits until all replicas have what was written, with mu held.
func (k *snapshotSockets) wait() error {
	for !k.b.IsCut() && slices.ContainsFunc(k.list, func(to *snapshotSocket) bool { return to.busy }) {
		k.moved.Wait()
	}
	if k.b.IsCut() {
		return persistence.ErrCutShort
	}
	return nil
}

// look has the goroutine in wait check its condition again.
func (k *snapshotSockets) look() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.moved.Signal()
}

// pass writes the part to a replica, on its loop.
func (k *snapshotSockets) pass(to *snapshotSocket) {
	to.r.Loop.Enter()
	defer to.r.Loop.Leave()
	k.mu.Lock()
	defer k.mu.Unlock()
	if !slices.Contains(k.list, to) {
		return
	}
	to.r.send(append(to.r.Conn.Begin(), k.part...))
	to.r.Conn.WhenSent(func() {
		k.mu.Lock()
		to.busy = false
		k.mu.Unlock()
		k.moved.Signal()
	})
}

// leave takes a replica off that has gone. When the last one leaves, the snapshot ends.
func (k *snapshotSockets) leave(r *Replica) {
	k.mu.Lock()
	before := len(k.list)
	k.list = slices.DeleteFunc(k.list, func(to *snapshotSocket) bool { return to.r == r })
	last := before != 0 && len(k.list) == 0
	k.mu.Unlock()
	k.moved.Signal()
	if last && k.b.Cut() && !k.apart {
		r.all.Log.Warningf("Diskless rdb transfer, last replica dropped, killing fork child.")
	}
}

// runSocketSave writes the snapshot, on a goroutine of its own. Its length is not known before, so that it stands
// between two marks.
func (a *Replicas) runSocketSave(b *persistence.BackgroundSave, k *snapshotSockets) {
	defer crash.Guard()
	mark := replication.NewID()
	err := a.persist.WriteSnapshot(b, k.opened("$EOF:"+mark+"\r\n"))
	if err == nil {
		err = k.write([]byte(mark))
	}
	if err == nil {
		k.mu.Lock()
		err = k.wait()
		k.mu.Unlock()
	}
	p := a.persist
	p.Walker.CloseGate()
	p.Walker.Now = a.Space.Now().UnixMilli()
	p.Ended(b)
	a.sockets = nil
	a.noteRefused(err)
	p.LastSecs, p.LastCopied = int64(time.Since(b.Began)/time.Second), b.Copied.Load()
	switch {
	case err == nil:
		a.Log.Noticef("Diskless rdb transfer, done reading from pipe, %d replicas still up.", len(k.list))
		a.Log.Noticef("Background RDB transfer terminated with success")
	case errors.Is(err, persistence.ErrCutShort) && !k.apart:
		a.Log.Warningf("Background transfer terminated by signal %d", 10)
	default:
		a.Log.Warningf("Background transfer error")
	}
	for _, to := range slices.Clone(k.list) {
		a.endSocketSync(p.Walker, to.r, err)
	}
	p.Walker.OpenAndLeave()
	close(b.Done)
}

// opened is write with a text before the first part.
func (k *snapshotSockets) opened(text string) func([]byte) error {
	return func(p []byte) error {
		if text != "" {
			p, text = append([]byte(text), p...), ""
		}
		return k.write(p)
	}
}

// endSocketSync is called for a replica whose snapshot has ended; the gate is closed by w. The stream begins only when
// the replica has said that it has loaded the snapshot: so it may look for the mark at the end of what it has read.
func (a *Replicas) endSocketSync(w *keyspace.Worker, r *Replica, err error) {
	if err != nil {
		a.failSync(w, r)
		return
	}
	a.Log.Noticef("Streamed RDB transfer with replica %s succeeded (socket). Waiting for REPLCONF ACK from slave to enable streaming",
		r.Label())
	r.held = r.Acked.Load() < 0
	r.synchronized()
}

// failSync drops a replica that will not get its snapshot; the gate is closed by w.
func (a *Replicas) failSync(w *keyspace.Worker, r *Replica) {
	a.Log.Warningf("SYNC failed. BGSAVE child returned an error")
	r.KillFromOutside(w, errSync)
}

var errSync = errors.New("the snapshot for this replica failed")

// sendFiles has all replicas get the file that was written for them, or drops them if there is none; the gate is closed
// by w.
func (a *Replicas) sendFiles(w *keyspace.Worker, err error, path string) {
	a.Each(func(r *Replica) {
		switch {
		case r.State != snapshotRunning:
		case err != nil:
			a.failSync(w, r)
		default:
			if err := a.openFor(r, path); err != nil {
				a.Log.Warningf("SYNC failed. Can't open/stat DB after BGSAVE: %s", logfile.Strerror(err))
				r.KillFromOutside(w, errSync)
				return
			}
			r.Post(r.next)
		}
	})
}

// openFor opens the file for a replica.
func (a *Replicas) openFor(r *Replica, path string) (err error) {
	if r.file, err = a.FS.OpenFile(path, os.O_RDONLY, 0); err != nil {
		return err
	}
	info, err := r.file.Stat()
	if err != nil {
		r.closeFile()
		return err
	}
	r.State, r.preamble = receivesFile, fmt.Sprintf("$%d\r\n", info.Size())
	return nil
}

// sendFunctions gives a replica that asked for no data (REPLCONF rdb-filter-only) a snapshot without any, with
// functions or without.
func (a *Replicas) sendFunctions(r *Replica) {
	mark := replication.NewID()
	text := bytes.NewBufferString("$EOF:" + mark + "\r\n")
	file := rdb.NewWriter(text, rdb.WriteOptions{Version: r.format(), NoChecksum: !a.Cfg.Rdbchecksum})
	info := a.persist.FileInfo()
	info.Indexes = nil // which are of no use without keys
	if !r.code {
		info.Functions = nil
	}
	file.Header(info)
	_ = file.End() // into memory
	text.WriteString(mark)
	r.Write(text.String())
	r.held = true
	r.synchronized()
}

// removeSyncFile removes the RDB file if it was written for replicas alone, and none needs it any more; the gate must
// be closed.
func (a *Replicas) removeSyncFile() {
	all, cfg := a, a.Cfg
	if !cfg.RdbDelSyncFiles {
		all.fileIsOurs = false
	}
	if !all.fileIsOurs || len(cfg.Save) != 0 || cfg.Appendonly {
		return
	}
	needed := false
	all.Each(func(r *Replica) { needed = needed || r.State != Online })
	if needed {
		return
	}
	all.fileIsOurs = false
	a.Log.Noticef("Removing the RDB file used to feed replicas in a persistence-less instance")
	path := filepath.Join(cfg.Dir(), cfg.Dbfilename)
	release := fsys.Hold(a.FS, path)
	_ = a.FS.Remove(path) // it may be gone already
	go crash.Guarded(release)()
}
