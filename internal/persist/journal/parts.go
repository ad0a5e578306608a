package journal

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/fsys"
)

const (
	framePrefix    = "#CRC:"
	unfinishedMark = " +"
	baseSuffix     = ".rdb"
	ringSuffix     = ".ring"
	partFormat     = "#JOURNAL:%d %x %x\r\n"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A Position is the start of a part. The zero value is none.
type Position struct {
	ID   uint64
	Part int64
}

// Files are the parts that belong to one RDB file.
type Files struct {
	FS  fsys.FS
	RDB string // the path of the RDB file, which need not exist
}

// Path returns the path of a part.
func (f Files) Path(part int64) string { return fmt.Sprintf("%s.journal.%d", f.RDB, part) }

// BasePath returns the path of the journal's own snapshot that a part continues.
func (f Files) BasePath(part int64) string { return f.Path(part) + baseSuffix }

func (f Files) ringPath(part int64) string { return f.Path(part) + ringSuffix }

// suffixes are those of the files with one number, in the order of their data.
var suffixes = []string{baseSuffix, "", ringSuffix}

// A file is a base, a part or a ring.
type file struct {
	part   int64
	suffix string
}

// List returns the paths of the files whose numbers are at least from, and less than to, in the order of their data.
func (f Files) List(from, to int64) (paths []string, err error) {
	files, err := f.list(from, to)
	for _, file := range files {
		paths = append(paths, f.Path(file.part)+file.suffix)
	}
	return paths, err
}

func (f Files) list(from, to int64) (files []file, err error) {
	entries, err := f.FS.ReadDir(filepath.Dir(f.RDB))
	for _, suffix := range suffixes {
		for _, entry := range entries {
			name, ok := strings.CutSuffix(entry.Name(), suffix)
			part, _ := strconv.ParseInt(name[strings.LastIndexByte(name, '.')+1:], 10, 62) // checked in the next line
			if ok && part >= max(from, 1) && part < to && name == filepath.Base(f.Path(part)) {
				files = append(files, file{part, suffix})
			}
		}
	}
	slices.SortStableFunc(files, func(a, b file) int { return cmp.Compare(a.part, b.part) })
	return files, err
}

// Size returns the total size of the files whose numbers are less than to, as far as they can be found.
func (f Files) Size(to int64) (size int64) {
	paths, _ := f.List(0, to)
	for _, path := range paths {
		if info, err := f.FS.Stat(path); err == nil {
			size += info.Size()
		}
	}
	return size
}

// Remove removes the files whose numbers are at least from, and less than to.
func (f Files) Remove(from, to int64) error {
	paths, err := f.List(from, to)
	for _, path := range slices.Backward(paths) { // so that a crash leaves a prefix
		if removeErr := f.FS.Remove(path); !errors.Is(removeErr, fs.ErrNotExist) { // a Writer removes its rings
			err = errors.Join(err, removeErr)
		}
	}
	return err
}

// IsRing reports whether a path has the name of a ring.
func IsRing(path string) bool {
	return strings.Contains(filepath.Base(path), ".journal.") && strings.HasSuffix(path, ringSuffix)
}
