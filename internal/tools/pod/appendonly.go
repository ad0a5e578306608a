package pod

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"vermilion/internal/base/fsys"
	"vermilion/internal/tools/cmdline"
)

// prepareAppendOnly runs before a server starts. A server with appendonly yes prefers the append-only file to the
// snapshot, so one that has run with appendonly no in between would lose all writes of that time.
func prepareAppendOnly(p *pod, args []string) error {
	if len(args) != 3 {
		return cmdline.Usage(errors.New("appendonly needs the values of appendonly, appenddirname and dbfilename"))
	}
	if strings.EqualFold(args[0], "no") {
		return p.setMark(noAOFMark)
	}
	if !p.hasMark(noAOFMark) {
		return nil
	}
	dir, snapshot := filepath.Join(p.dir, args[1]), filepath.Join(p.dir, args[2])
	outdated, err := isOlder(dir, snapshot)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if outdated {
		aside := dir + ".outdated"
		p.log.Warn("renaming an append-only file that is older than the snapshot", "from", dir, "to", aside)
		if err := os.RemoveAll(aside); err != nil {
			return err
		}
		if err := os.Rename(dir, aside); err != nil {
			return err
		}
		if err := fsys.SyncFile(fsys.OS, p.dir); err != nil {
			return err
		}
	}
	return p.remove(noAOFMark)
}

// isOlder reports whether all files in dir were last written before the given file.
func isOlder(dir, file string) (bool, error) {
	reference, err := os.Stat(file)
	if err != nil {
		return false, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return false, err
	}
	for _, entry := range entries {
		if info, err := entry.Info(); err != nil || !info.ModTime().Before(reference.ModTime()) {
			return false, err
		}
	}
	return true, nil
}
