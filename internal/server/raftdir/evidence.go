package raftdir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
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

const evidencePrefix = "evidence-"

// KeepEvidence links the node's files into a new subdirectory, and returns its path. Of the earlier such directories,
// only the first remains, which is the closest to the cause.
func (d Dir) KeepEvidence(defect string) (path string, err error) {
	name := evidencePrefix + time.Now().UTC().Format(directoryTime)
	for i, earlier := range d.namesWithPrefix(evidencePrefix) {
		if i > 0 {
			err = errors.Join(err, os.RemoveAll(d.Join(earlier)))
		}
	}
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
	return d.Join(name), errors.Join(err, listErr, noteErr)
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
