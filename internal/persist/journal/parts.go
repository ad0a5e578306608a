package journal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/fsys"
)

const (
	framePrefix = "#CRC:"
	partFormat  = "#JOURNAL:%d %x %x\r\n"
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

// List returns the numbers of all parts, in ascending order.
func (f Files) List() (parts []int64, err error) {
	entries, err := f.FS.ReadDir(filepath.Dir(f.RDB))
	for _, entry := range entries {
		name := entry.Name()
		part, _ := strconv.ParseInt(name[strings.LastIndexByte(name, '.')+1:], 10, 62) // checked in the next line
		if part > 0 && name == filepath.Base(f.Path(part)) {
			parts = append(parts, part)
		}
	}
	slices.Sort(parts)
	return parts, err
}

// Size returns the total size of the parts whose numbers are less than to, as far as they can be found.
func (f Files) Size(to int64) (size int64) {
	parts, _ := f.List()
	for _, part := range parts {
		if info, err := f.FS.Stat(f.Path(part)); err == nil && part < to {
			size += info.Size()
		}
	}
	return size
}

// Remove removes the parts whose numbers are at least from, and less than to.
func (f Files) Remove(from, to int64) error {
	parts, err := f.List()
	for _, part := range slices.Backward(parts) { // so that a crash leaves a prefix
		if part >= from && part < to {
			err = errors.Join(err, f.FS.Remove(f.Path(part)))
		}
	}
	return err
}
