package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/persist/aof"
)

// A file whose data the server is about to lose is kept as NAME.kept-TIME. The files that are kept together have the
// same Unix time, and form a set.

// maxKeptFactor bounds the kept files: together they take at most this many times the space of the largest set. A bound
// on their number would let a few small journals push out the only copy of a dataset.
const maxKeptFactor = 2

// keptName matches what follows the name of the RDB file or of the AOF's directory. The group is the time. The copies
// that version 0.1.0 has named "resync" are counted, but not deleted.
var keptName = regexp.MustCompile(`^(?:\.journal\.[\w.]+)?\.kept-(?:(\d+)|resync(?:-\d+)?)$`)

// A keptFile is a kept file, or a directory with a kept AOF.
type keptFile struct {
	at    int64 // 0 if its name has no time
	paths []string
	size  int64
}

// listKept returns this server's kept files, the oldest first, and counts them. The caller must hold mu.
func (d *Dir) listKept() (files []keptFile) {
	var total int64
	entries, _ := d.FS.ReadDir(d.aof.Dir) // nothing can be kept in an unreadable directory
	for _, entry := range entries {
		kept := d.aof
		kept.DirName = entry.Name()
		suffix, ok := strings.CutPrefix(entry.Name(), filepath.Base(d.RDB))
		if !ok {
			suffix, ok = strings.CutPrefix(entry.Name(), d.aof.DirName)
		}
		match := keptName.FindStringSubmatch(suffix)
		if !ok || match == nil {
			continue
		}
		f := keptFile{paths: []string{filepath.Join(kept.Dir, kept.DirName)}}
		if entry.IsDir() {
			f.paths = aof.List(kept)
		}
		for _, path := range f.paths {
			f.size += stat(d.FS, path).Size
		}
		f.at, _ = strconv.ParseInt(match[1], 10, 62) // 0 for an empty group
		if len(f.paths) != 0 {                       // otherwise it is the AOF of another server
			files, total = append(files, f), total+f.size
		}
	}
	slices.SortStableFunc(files, func(a, b keptFile) int { return cmp.Compare(a.at, b.at) })
	d.keptCount.Store(int64(len(files)))
	d.keptSize.Store(total)
	return files
}

// Kept returns the number of kept files and their size, as last counted. It does not wait for the disk.
func (d *Dir) Kept() (count, size int64) { return d.keptCount.Load(), d.keptSize.Load() }

// nextKeptTime returns the time for a new set, which is later than all others even if the clock has gone back.
func (d *Dir) nextKeptTime() int64 {
	at := time.Now().Unix()
	for _, f := range d.listKept() {
		at = max(at, f.at+1)
	}
	return at
}

// keepFiles keeps files, by calling give with their old and new paths. why completes a sentence about each of them. The
// caller must hold mu.
func (d *Dir) keepFiles(why string, give func(path, kept string) error, paths ...string) error {
	if len(paths) == 0 {
		return nil
	}
	suffix := fmt.Sprint(".kept-", d.nextKeptTime())
	for _, path := range paths {
		if err := give(path, path+suffix); err != nil {
			return err
		}
		d.warnf("%s %s. It is kept as %[1]s%[3]s", filepath.Base(path), why, suffix)
	}
	return d.finishKeeping(0)
}

// keepAOF is keepFiles for the files of aof.List, which go into a new directory. So does the single file of a Redis
// before 7.0.
func (d *Dir) keepAOF(why string, give func(path, kept string) error, paths []string) error {
	single := filepath.Join(d.aof.Dir, d.aof.FileName)
	hasSingle := fsys.IsRegular(d.FS, single) &&
		!slices.Contains(paths, filepath.Join(d.aof.Dir, d.aof.DirName, d.aof.FileName))
	if len(paths) == 0 && !hasSingle {
		return nil
	}
	var folder string
	for at := d.nextKeptTime(); folder == "" || fsys.IsDir(d.FS, folder); at++ { // another server may have the name
		folder = filepath.Join(d.aof.Dir, fmt.Sprint(d.aof.DirName, ".kept-", at))
	}
	err := d.FS.Mkdir(folder, fsys.DataDirMode)
	for _, path := range paths {
		if err == nil && fsys.IsRegular(d.FS, path) {
			err = give(path, filepath.Join(folder, filepath.Base(path)))
		}
	}
	if err == nil && hasSingle {
		err = d.FS.Rename(single, filepath.Join(folder, d.aof.FileName))
	}
	if err != nil {
		return fmt.Errorf("keeping the append-only file, which %s: %w", why, err)
	}
	d.warnf("The append-only file %s. It is kept as %s", why, filepath.Base(folder))
	return errors.Join(d.FS.SyncDir(folder), d.finishKeeping(0))
}

// link gives a file that is about to be replaced a second name, so that a crash finds it under its first one too.
func (d *Dir) link(path, kept string) error {
	if d.FS.Link(path, kept) == nil {
		return nil
	}
	return d.FS.Rename(path, kept) // the file system has no hard links
}

// SupersedeAOF empties set, whose files the server has not loaded. They are kept once a new AOF is complete.
func (d *Dir) SupersedeAOF(set *aof.Set) {
	paths := aof.List(d.aof)
	set.Supersede(paths, func() error {
		d.mu.Lock()
		defer d.mu.Unlock()
		return d.keepAOF("has not been loaded by this server", d.link, paths)
	})
}

// KeepCopy keeps the complete snapshot temp, and returns its new name. It fails unless the disk still has space for a
// save of the same size afterwards.
func (d *Dir) KeepCopy(temp string) (name string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	size := stat(d.FS, temp).Size
	available, known := d.FS.Available(d.aof.Dir)
	for _, f := range d.listKept() {
		available += min(f.at, 1) * f.size
	}
	if known && available < size {
		return "", fmt.Errorf("the copy would leave too little space in %s to save the dataset", d.aof.Dir)
	}
	path := fmt.Sprint(d.RDB, ".kept-", d.nextKeptTime())
	if err := d.FS.Rename(temp, path); err != nil {
		return "", err
	}
	return filepath.Base(path), d.finishKeeping(size)
}

// finishKeeping makes a new set durable. It then deletes the others while they exceed their bound, or leave no space
// for a save, which needs at least the given number of bytes. The older ones go first, except for the very first: that
// has the data from before an operator began to try one backup after another.
func (d *Dir) finishKeeping(need int64) error {
	if err := d.FS.SyncDir(d.aof.Dir); err != nil {
		return err
	}
	files := slices.DeleteFunc(d.listKept(), func(f keptFile) bool { return f.at == 0 })
	sizes := map[int64]int64{} // by time
	var total, largest int64
	for _, f := range files {
		sizes[f.at] += f.size
		total, largest = total+f.size, max(largest, sizes[f.at])
	}
	excess := total - maxKeptFactor*largest
	if available, known := d.FS.Available(d.aof.Dir); known {
		excess = max(excess, max(need, stat(d.FS, d.RDB).Size)-available)
	}
	times := slices.Sorted(maps.Keys(sizes))
	if len(times) > 1 {
		times[len(times)-1] = times[0] // in place of the new set
	}
	for _, at := range times[min(1, len(times)):] {
		if excess <= 0 {
			break
		}
		for _, f := range files {
			if f.at == at {
				d.deleteKept(f)
			}
		}
		excess -= sizes[at]
	}
	d.listKept()
	return nil
}

func (d *Dir) deleteKept(f keptFile) {
	for _, path := range f.paths {
		if err := d.FS.Remove(path); err != nil {
			d.warnf("Can't delete an old kept file: %v", err)
			return
		}
		d.warnf("Deleted %s, so that newer kept files do not fill the disk", path)
	}
	if folder := filepath.Dir(f.paths[0]); folder != filepath.Dir(d.RDB) {
		_ = d.FS.Remove(folder) // unless it holds the files of another server
	}
}
