package raftconvert

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/wal"
	"vermilion/internal/server/durable/raftdir"
)

// targetFormat is the log format of a converted directory.
const targetFormat = 4

// The names in raft-dir, up to format 4.
const (
	identityFile   = "node.json"
	keysFile       = "keys"     // since format 3
	settingsFile   = "settings" // in formats 2 and 3
	usersFile      = "users"    // in format 4
	logDirectory   = "wal"
	snapshotPrefix = "snapshot-"
)

const (
	stagingDirectory  = "converting"
	originalDirectory = "original" // inside stagingDirectory, until it gets its final name
)

// An old identity has no format. From format 2 on, the number follows the name of the group instead.
const (
	formatSeparator = " with log format "
	stagedFormat    = "4" // the new files are complete, but not yet in place
)

// Convert converts a directory if it has an old format, and otherwise does nothing. It must be called before any other
// use of the directory.
func Convert(dir raftdir.Dir, log *logfile.Logger) error {
	if !isOld(dir) {
		return nil
	}
	lock, err := dir.Lock()
	if err != nil {
		return err
	}
	defer lock.Close() //nolint:errcheck // the file is open only for its lock
	self, err := dir.ReadIdentity()
	if err != nil || self.Format != 0 { // the last holder of the lock may have converted it
		return err
	}
	var format string
	self.Group, format, _ = strings.Cut(self.Group, formatSeparator)
	if self.Group != dir.Group {
		return dir.OtherGroupError(self)
	}
	log.Noticef("Converting %s to log format %d", dir.Path, targetFormat)
	staging := raftdir.Dir{FS: dir.FS, Path: dir.Join(stagingDirectory), Group: dir.Group}
	if format != stagedFormat {
		if err := stage(dir, staging, self); err != nil {
			return fmt.Errorf("%s was written by an earlier build, and has been left unchanged, because converting it "+
				"has failed: %w. Remove the cause and start again. If the files are damaged and the group runs "+
				"without this node, move the directory away, and the node rejoins", dir.Path,
				errors.Join(err, fsys.RemoveAll(dir.FS, staging.Path)))
		}
		self.Group += formatSeparator + stagedFormat
		err = dir.WriteIdentity(self)
	}
	if err == nil {
		err = install(dir, staging)
	}
	if err != nil {
		return fmt.Errorf("converting %s: %w. Remove the cause and start again", dir.Path, err)
	}
	log.Noticef("The conversion is complete. The old files are in %s; delete them once the group works.",
		dir.Join(originalDirectory+"-*"))
	return nil
}

// isOld reports whether a directory needs a conversion. A missing or damaged identity is left to raftdir.Dir.Open.
func isOld(dir raftdir.Dir) bool {
	self, err := dir.ReadIdentity()
	return err == nil && self.Format == 0
}

// stage writes the converted files to staging, and copies of the small files that the node is going to replace.
func stage(dir, staging raftdir.Dir, self raftdir.Identity) error {
	old, err := wal.Open(dir.FS, dir.Join(logDirectory), wal.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	defer old.Close() //nolint:errcheck // the log is only read
	if old.Size() == 0 {
		return fmt.Errorf("%s is empty", dir.Join(logDirectory))
	}
	if err := fsys.RemoveAll(dir.FS, staging.Path); err != nil {
		return err
	}
	for _, name := range []string{logDirectory, originalDirectory} {
		if err := fsys.MkdirAll(dir.FS, staging.Join(name), fsys.PrivateDirMode); err != nil {
			return err
		}
	}
	converted, err := wal.Open(dir.FS, staging.Join(logDirectory), wal.Options{Salt: self.Salt})
	if err != nil {
		return err
	}
	c := conversion{from: dir, to: staging, state: items{}}
	if err := errors.Join(c.convertLog(old, converted), converted.Close()); err != nil {
		return err
	}
	if err := c.convertCheckpoint(); err != nil {
		return err
	}
	for _, name := range []string{identityFile, keysFile} {
		if !fsys.IsRegular(dir.FS, dir.Join(name)) {
			continue
		}
		if err := dir.CopyFile(name, filepath.Join(stagingDirectory, originalDirectory, name)); err != nil {
			return err
		}
	}
	self.Format = targetFormat
	return errors.Join(staging.WriteIdentity(self), dir.FS.SyncDir(staging.Join(originalDirectory)),
		dir.FS.SyncDir(dir.Path))
}

// install moves the old files out of the way, and those in staging into their place. It can be repeated after a crash
// at any point.
func install(dir, staging raftdir.Dir) error {
	files := dir.FS
	if original := staging.Join(originalDirectory); fsys.IsDir(files, original) {
		isReplaced := func(name string) bool {
			return name == logDirectory || name == settingsFile || strings.HasPrefix(name, snapshotPrefix)
		}
		if err := move(files, dir.Path, original, isReplaced); err != nil {
			return err
		}
		name := originalDirectory + "-" + time.Now().UTC().Format(raftdir.DirectoryTime)
		if err := files.Rename(original, dir.Join(name)); err != nil {
			return err
		}
	}
	// A repetition must not find the new files in place while staging still seems to hold the original.
	if err := errors.Join(files.SyncDir(dir.Path), files.SyncDir(staging.Path)); err != nil {
		return err
	}
	if err := move(files, staging.Path, dir.Path, func(name string) bool { return name != identityFile }); err != nil {
		return err
	}
	if err := move(files, staging.Path, dir.Path, func(string) bool { return true }); err != nil {
		return err
	}
	return files.Remove(staging.Path)
}

// move durably moves the selected entries of one directory to another.
func move(files fsys.FS, from, to string, isSelected func(name string) bool) error {
	entries, err := files.ReadDir(from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !isSelected(e.Name()) {
			continue
		}
		if err := files.Rename(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return errors.Join(files.SyncDir(to), files.SyncDir(from))
}
