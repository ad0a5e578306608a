package raftdir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/fsys"
)

const crashPrefix = "crashed-at-"

// MarkCrash records that the process is crashing on the command at a replication offset.
func (d Dir) MarkCrash(offset int64) error {
	return d.writeFile(CrashMarker(offset), func(io.Writer) error { return nil })
}

// CrashMarker returns the name of the file that MarkCrash creates.
func CrashMarker(offset int64) string { return fmt.Sprint(crashPrefix, offset) }

// CrashOffsets returns the replication offsets of the marker files.
func (d Dir) CrashOffsets() (offsets []int64) {
	for _, name := range d.namesWithPrefix(crashPrefix) {
		if offset, err := strconv.ParseInt(strings.TrimPrefix(name, crashPrefix), 10, 64); err == nil {
			offsets = append(offsets, offset)
		}
	}
	return offsets
}

const (
	evidencePrefix = "evidence-"
	disputePrefix  = evidencePrefix + "dispute-"
	memoryFile     = "memory.rdb"
	defectFile     = "defect.txt"
)

// KeepEvidence links the node's files into a new subdirectory. It returns its name, or "" if it cannot be created.
func (d Dir) KeepEvidence(defect string) (name string, err error) {
	name = evidencePrefix + time.Now().UTC().Format(DirectoryTime)
	if err := fsys.MkdirAll(d.FS, d.Join(name), fsys.PrivateDirMode); err != nil {
		return "", err
	}
	return name, errors.Join(d.keepFiles(name), d.describeEvidence(name, defect))
}

// KeepDisputed is like KeepEvidence, for data that may be the only right copy. PruneEvidence never removes it. If the
// dispute has its evidence already, it returns "": all that the node has held since then is derived from other copies.
func (d Dir) KeepDisputed(dispute uint64) (name string, err error) {
	name = fmt.Sprintf("%s%016x", disputePrefix, dispute)
	if fsys.IsRegular(d.FS, d.Join(filepath.Join(name, defectFile))) {
		return "", nil
	}
	if err := d.keepFiles(name); err != nil {
		return "", err
	}
	return name, d.describeEvidence(name, "a snapshot has replaced disputed data")
}

// keepFiles puts the node's identity, snapshots and log into a subdirectory.
func (d Dir) keepFiles(name string) error {
	logPath := d.Join(filepath.Join(name, logDirectory))
	if err := fsys.MkdirAll(d.FS, logPath, fsys.PrivateDirMode); err != nil {
		return err
	}
	files := append(d.namesWithPrefix(snapshotPrefix), identityFile)
	segments, err := d.FS.ReadDir(d.Join(logDirectory))
	for _, segment := range segments {
		files = append(files, filepath.Join(logDirectory, segment.Name()))
	}
	files = slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, ".tmp") })
	for i, file := range files {
		target := filepath.Join(name, file)
		// A link to the last segment would also get the record that replaces the log.
		if i == len(files)-1 || d.FS.Link(d.Join(file), d.Join(target)) != nil {
			err = errors.Join(err, d.CopyFile(file, target))
		}
	}
	return errors.Join(err, d.FS.SyncDir(logPath))
}

func (d Dir) describeEvidence(name, defect string) error {
	return d.addEvidence(name, defectFile, func(w io.Writer) error {
		_, err := fmt.Fprintln(w, defect)
		return err
	})
}

// KeepMemory adds the output of fill, an RDB file, to the evidence with the given name.
func (d Dir) KeepMemory(name string, fill func(io.Writer) error) error {
	return d.addEvidence(name, memoryFile, fill)
}

func (d Dir) addEvidence(name, file string, fill func(io.Writer) error) error {
	if err := d.writeFile(filepath.Join(name, file), fill); err != nil {
		return err
	}
	return d.FS.SyncDir(d.Join(name))
}

// PruneEvidence removes the evidence that the latest supersedes, except for the first, which is the closest to the
// cause. Evidence with and without memory is counted apart, because a node that has restarted has only its files.
func (d Dir) PruneEvidence(latest string) (err error) {
	if latest == "" {
		return nil
	}
	hasMemory := func(name string) bool { return fsys.IsRegular(d.FS, d.Join(filepath.Join(name, memoryFile))) }
	earlier := slices.DeleteFunc(d.namesWithPrefix(evidencePrefix), func(name string) bool {
		return name == latest || strings.HasPrefix(name, disputePrefix) || hasMemory(name) != hasMemory(latest)
	})
	for _, name := range earlier[min(1, len(earlier)):] {
		err = errors.Join(err, fsys.RemoveAll(d.FS, d.Join(name)))
	}
	return err
}

// CopyFile copies a file within the directory. If the copy is in a subdirectory, the caller has to sync that.
func (d Dir) CopyFile(from, to string) error {
	source, err := d.FS.OpenFile(d.Join(from), os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer source.Close() //nolint:errcheck // the file is only read
	return d.writeFile(to, func(w io.Writer) error {
		_, err := io.Copy(w, source)
		return err
	})
}
