package raftdir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"vermilion/internal/base/fsys"
)

// unappliedSuffix makes the path of a note from that of raft-dir. The note exists while the node's configuration lacks
// users or settings of its group. It is beside raft-dir, because it matters once that has been moved away.
const unappliedSuffix = ".unapplied"

// CheckStandalone returns an error if a server without raft-group is about to start in the directory of a Raft node.
// Path is raft-dir. The node's RDB file may lack the group's latest writes, and its configuration may let a deleted
// user in.
func CheckStandalone(files fsys.FS, path string) error {
	switch note := path + unappliedSuffix; {
	case fsys.IsRegular(files, filepath.Join(path, identityFile)):
		return fmt.Errorf("%s holds the data of a Raft node, but raft-group is not set. A single server would "+
			"load only the RDB file, which lacks all writes since the last save. Start the node in its group, and "+
			"use RAFT DISSOLVE. If you have saved the group's final data, move that directory away instead", path)
	case fsys.IsRegular(files, note):
		return fmt.Errorf("this server was a Raft node whose files lacked users or settings of its group, so a "+
			"deleted user could log in again. Put raft-dir and the raft- lines back, and use RAFT DISSOLVE. If you "+
			"have brought the configuration up to date, delete %s instead", note)
	}
	return nil
}

// RecordUnapplied creates or removes the note that CheckStandalone looks for.
func (d Dir) RecordUnapplied(exists bool) error {
	note := d.Path + unappliedSuffix
	switch {
	case fsys.IsRegular(d.FS, note) == exists:
		return nil
	case !exists:
		return d.FS.Remove(note)
	}
	return Dir{FS: d.FS, Path: filepath.Dir(note)}.writeFile(filepath.Base(note), func(w io.Writer) error {
		_, err := io.WriteString(w, "The configuration of this Raft node differs from its group; see RAFT DIFF.\n")
		return err
	})
}

const dissolvedPrefix = "dissolved-"

// Retire moves the files of a node whose group has been dissolved into a subdirectory. A single server can then start,
// and so can a new group, which must not inherit the users. raft-dir itself stays, because it may be a mount point.
func (d Dir) Retire() error {
	names := slices.DeleteFunc(d.namesWithPrefix(""), func(name string) bool {
		return name == lockFile || name == identityFile || strings.HasPrefix(name, dissolvedPrefix)
	})
	target := d.Join(dissolvedPrefix + time.Now().UTC().Format(DirectoryTime))
	if err := errors.Join(d.RecordUnapplied(false), d.FS.Mkdir(target, fsys.PrivateDirMode)); err != nil {
		return err
	}
	for _, name := range append(names, identityFile) { // last, because it keeps a single server from starting
		err := d.FS.Rename(d.Join(name), filepath.Join(target, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return errors.Join(d.FS.SyncDir(target), d.FS.SyncDir(d.Path), d.FS.SyncDir(filepath.Dir(d.Path)))
}
