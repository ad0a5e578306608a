package persistence

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/simtime"
	"vermilion/internal/keyspace"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/protocol/replication"
)

// keptCopies tracks, for INFO, the RDB files with the data that full synchronizations have discarded.
type keptCopies struct {
	mu        simtime.Mutex // held while the files are changed or counted
	count     atomic.Int64
	size      atomic.Int64 // in bytes
	checkedAt int64        // Unix time in seconds; used only by the cron
}

func (p *Persistence) keptCopyName() string { return p.cfg.Dbfilename + ".kept-resync" }

// KeepCopy saves the dataset as a copy, and returns the file's name, or "" if the dataset is empty. The previous copy
// gets another name, unless the new one has all of its writes. KeepCopy fails unless the disk still has space for a
// save of the same size afterwards. It cancels a running snapshot. w must be outside the gate.
func (p *Persistence) KeepCopy(ctx context.Context, w *keyspace.Worker) (name string, err error) {
	var hasData bool
	w.Exclusively(func() { hasData = p.engine.HasData() })
	if !hasData {
		return "", nil
	}
	p.CloseGateAfterSnapshots(w, ctx)
	if ctx.Err() != nil || p.engine.Lifecycle.Exiting.Load() {
		w.OpenAndLeave()
		return "", ErrCanceled
	}
	w.ReadClock()
	dir, name := p.cfg.Dir(), p.keptCopyName()
	lineage := p.changes.Lineage()
	b := p.BeginRDB(w, snapshot.Options(p.cfg, 0)) // rdb-version may be too old for the data
	w.OpenAndLeave()
	defer p.EndSnapshot(b, nil)
	defer context.AfterFunc(ctx, func() {
		defer crash.Guard()
		b.Cancel()
	})()
	return name, p.saveTo(b, dir, true, func(file *File) error { return p.installKeptCopy(file, name, lineage) })
}

func (p *Persistence) installKeptCopy(file *File, name string, lineage replication.Lineage) error {
	p.kept.mu.Lock()
	defer p.kept.mu.Unlock()
	defer p.countKeptCopies(file.dir, name)
	path := filepath.Join(file.dir, name)
	replaces := p.isIncluded(path, lineage)
	available, known := p.engine.FS.Available(file.dir)
	if replaces {
		available += p.identify(path).Size
	}
	if known && available < p.identify(filepath.Join(file.dir, file.tempName)).Size {
		return fmt.Errorf("the copy would leave too little space in %s to save the dataset", file.dir)
	}
	if !replaces && fsys.IsRegular(p.engine.FS, path) {
		newName := p.unusedName(file.dir, name+"-")
		if err := p.engine.FS.Rename(path, filepath.Join(file.dir, newName)); err != nil {
			return err
		}
		p.log.Warningf("The previous copy may have writes that the new one lacks. It is kept as %s", newName)
	}
	return file.Rename(name)
}

// isIncluded reports whether the dataset with the given lineage is known to have all writes of an RDB file.
func (p *Persistence) isIncluded(path string, lineage replication.Lineage) bool {
	relation := p.lineageOfFile(path).Compare(lineage)
	return relation == replication.Same || relation == replication.Behind
}

// lineageOfFile returns the lineage of an RDB file, or the zero value if it has none or cannot be read.
func (p *Persistence) lineageOfFile(path string) replication.Lineage {
	f, err := p.engine.FS.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return replication.Lineage{}
	}
	defer f.Close() //nolint:errcheck // the file is only read
	r := rdb.NewReader(f, rdb.ReadOptions{})
	for {
		record, err := r.Next()
		if err != nil || record.Kind != rdb.RecordAux {
			return replication.Lineage{}
		}
		if string(record.Name) == auxLineage {
			return replication.ParseLineage(string(record.Aux))
		}
	}
}

// countKeptCopies looks for the copies in dir. The caller must hold kept.mu.
func (p *Persistence) countKeptCopies(dir, name string) {
	entries, err := p.engine.FS.ReadDir(dir)
	if err != nil {
		return
	}
	var count, size int64
	for _, entry := range entries {
		if entry.Name() == name || strings.HasPrefix(entry.Name(), name+"-") {
			count, size = count+1, size+p.identify(filepath.Join(dir, entry.Name())).Size
		}
	}
	p.kept.count.Store(count)
	p.kept.size.Store(size)
}

// tickKeptCopy looks for copies at startup, and then once a second while there are any, to notice their removal.
func (p *Persistence) tickKeptCopy(w *keyspace.Worker, now time.Time) {
	k := &p.kept
	due := k.checkedAt == 0 || (k.count.Load() != 0 && k.checkedAt != now.Unix())
	if !due || !k.mu.TryLock() {
		return
	}
	k.checkedAt = now.Unix()
	w.Enter()
	dir, name := p.cfg.Dir(), p.keptCopyName()
	w.Leave()
	go func() {
		defer crash.Guard()
		defer k.mu.Unlock()
		p.countKeptCopies(dir, name)
	}()
}

// InfoKeptCopy writes the INFO fields about the copies that KeepCopy has made, as far as they still exist.
func (p *Persistence) InfoKeptCopy(i *infotext.Writer) {
	i.Num("repl_kept_copies", p.kept.count.Load())
	i.Num("repl_kept_copies_bytes", p.kept.size.Load())
}
