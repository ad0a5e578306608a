package store

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"vermilion/internal/base/fsys"
)

// partialDir is the subdirectory for the files that are being written.
const partialDir = ".partial"

// Dir is a Store in a directory, which the first Put creates. Only the owner can read its files.
type Dir struct {
	root  string
	sweep sync.Once
}

// NewDir returns the store in the directory root.
func NewDir(root string) *Dir { return &Dir{root: filepath.Clean(root)} }

func (d *Dir) path(name string) string { return filepath.Join(d.root, filepath.FromSlash(name)) }

// Put implements Store.
func (d *Dir) Put(ctx context.Context, name string, r io.Reader) error {
	path := d.path(name)
	if err := errors.Join(ctx.Err(), makeDir(filepath.Dir(path))); err != nil {
		return err
	}
	if err := makeDir(d.path(partialDir)); err != nil {
		return err
	}
	d.sweep.Do(d.removeAbandoned)
	f, err := os.CreateTemp(d.path(partialDir), "")
	if err != nil {
		return err
	}
	defer f.Close()  //nolint:errcheck // the sync reports any write error
	_ = fsys.Lock(f) // where locks do not work, removeAbandoned gets none either
	_, err = io.Copy(f, r)
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name()) // at worst, a temporary file remains
		return err
	}
	return syncDir(filepath.Dir(path))
}

// removeAbandoned removes the partial files of processes that were killed.
func (d *Dir) removeAbandoned() {
	entries, _ := os.ReadDir(d.path(partialDir))
	for _, e := range entries {
		f, err := os.OpenFile(filepath.Join(d.path(partialDir), e.Name()), os.O_RDWR, 0)
		if err != nil {
			continue
		}
		// A new, empty file may be one that its writer is about to lock.
		info, err := f.Stat()
		if err == nil && (info.Size() > 0 || time.Since(info.ModTime()) > time.Hour) && fsys.Lock(f) == nil {
			_ = os.Remove(f.Name()) // at worst, a temporary file remains
		}
		_ = f.Close() // the file is only read
	}
}

// makeDir durably creates a directory and its parents.
func makeDir(path string) error {
	_, err := os.Stat(path)
	parent := filepath.Dir(path)
	if !errors.Is(err, fs.ErrNotExist) || parent == path {
		return err
	}
	if err := makeDir(parent); err != nil {
		return err
	}
	if err := os.Mkdir(path, fsys.PrivateDirMode); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := syncDir(parent); err != nil {
		_ = os.Remove(path) // otherwise the next call would take it for durable; this fails if it is in use by now
		return err
	}
	return nil
}

func syncDir(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // the sync reports any write error
	return f.Sync()
}

// Get implements Store.
func (d *Dir) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	f, err := os.Open(d.path(name))
	if err != nil {
		return nil, err
	}
	return f, nil
}

// List implements Store. A directory that does not exist is empty.
func (d *Dir) List(ctx context.Context) ([]Entry, error) {
	var entries []Entry
	root := d.root + string(filepath.Separator) // the separator makes WalkDir follow a symbolic link
	err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if e != nil && e.IsDir() && (e.Name() == partialDir || e.Name() == "lost+found") {
			return fs.SkipDir
		}
		var info fs.FileInfo
		if err == nil {
			info, err = e.Info()
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || info.IsDir() {
			return err
		}
		name, err := filepath.Rel(d.root, path)
		entries = append(entries, Entry{Name: filepath.ToSlash(name), Size: info.Size()})
		return errors.Join(err, ctx.Err())
	})
	return entries, err
}

// Delete implements Store.
func (d *Dir) Delete(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := os.Remove(d.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
