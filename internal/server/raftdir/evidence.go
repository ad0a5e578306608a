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
	memoryFile     = "memory.rdb"
)

// KeepEvidence links the node's files into a new subdirectory. It returns its name, or "" if it cannot be created.
func (d Dir) KeepEvidence(defect string) (name string, err error) {
	name = evidencePrefix + time.Now().UTC().Format(directoryTime)
	if err := os.MkdirAll(d.Join(filepath.Join(name, logDirectory)), 0o700); err != nil {
		return "", err
	}
	files := append(d.namesWithPrefix(snapshotPrefix), identityFile)
	segments, listErr := d.FS.ReadDir(d.Join(logDirectory))
	for _, segment := range segments {
		files = append(files, filepath.Join(logDirectory, segment.Name()))
	}
	for _, file := range files {
		if !strings.HasSuffix(file, ".tmp") {
			err = errors.Join(err, d.linkOrCopy(file, filepath.Join(name, file)))
		}
	}
	noteErr := os.WriteFile(d.Join(filepath.Join(name, "defect.txt")), []byte(defect+"\n"), 0o600)
	return name, errors.Join(err, listErr, noteErr)
}

// KeepMemory adds the output of fill, an RDB file, to the evidence with the given name.
func (d Dir) KeepMemory(name string, fill func(io.Writer) error) error {
	if err := d.writeFile(filepath.Join(name, memoryFile), fill); err != nil {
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
		return name == latest || hasMemory(name) != hasMemory(latest)
	})
	for _, name := range earlier[min(1, len(earlier)):] {
		err = errors.Join(err, os.RemoveAll(d.Join(name)))
	}
	return err
}

func (d Dir) linkOrCopy(from, to string) error {
	if os.Link(d.Join(from), d.Join(to)) == nil {
		return nil
	}
	source, err := os.Open(d.Join(from))
	if err != nil {
		return err
	}
	defer source.Close() //nolint:errcheck // the file is only read
	return d.writeFile(to, func(w io.Writer) error {
		_, err := io.Copy(w, source)
		return err
	})
}
