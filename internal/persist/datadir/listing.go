package datadir

import (
	"hash/crc64"
	"io"
	"os"
	"path/filepath"
	"strings"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/aof"
)

// A listing is what a start finds in the directory.
type listing struct {
	record, rdb file
	aof         aofListing

	hasBase      bool // the journal's own snapshot that the record names exists
	hasSeenPart  bool // so does its SeenPart
	hasJournal   bool // there is any file of a journal
	preloadIsRDB bool // preload-file names the server's own RDB file
	preloadIsAOF bool // it names the manifest of its own AOF
}

type aofListing struct {
	exists    bool
	first     file  // the base file
	size      int64 // of the other files
	lastWrite int64
	changed   int64  // of the directory; see fsys.Times
	origin    string // see aof.Set.Origin
}

// A file is a file as it is now. The zero value is a missing one.
type file struct {
	identity
	accessed, changed int64 // see fsys.Times
}

// arrival returns a time at which the file was written or copied. It may have been moved here since.
func (f file) arrival() int64 { return max(f.Born, f.ModTime) }

// isTouched reports whether the modification time comes from touch, which unlike a write also sets the access time.
func (f file) isTouched() bool { return f.accessed == f.ModTime && f.accessed != f.Born }

// isOverwritten reports whether the modification time comes from a write. Once the file has been read, neither this nor
// isTouched can tell.
func (f file) isOverwritten() bool {
	isUnpacked := f.ModTime < f.Born
	return f.accessed != 0 && !isUnpacked && (f.accessed < f.ModTime || f.accessed == f.Born)
}

func (d *Dir) list(own file, preload string) listing {
	r := &d.record
	parts, _ := d.List(0, endOfJournal) // loading reports an unreadable directory
	_, preloaded, _ := strings.Cut(preload, ":")
	l := listing{
		record: own, rdb: identify(d.FS, d.RDB),
		hasBase:      fsys.IsRegular(d.FS, d.BasePath(r.Base.Journal.Part)),
		hasSeenPart:  fsys.IsRegular(d.FS, d.Path(r.SeenPart)),
		hasJournal:   len(parts) != 0,
		preloadIsRDB: preload != "" && d.isSameFile(preloaded, d.RDB),
		preloadIsAOF: preload != "" && d.isSameFile(preloaded, aof.ManifestPath(d.aof)),
	}
	quiet := d.aof
	quiet.Logf = func(logfile.Level, string, ...any) {} // a damaged AOF is no obstacle to preload-file
	if set, err := aof.OpenSet(quiet); err == nil && set.Exists() {
		l.aof = listAOF(d.FS, set.Paths())
		l.aof.origin, l.aof.changed = set.Origin(), d.FS.Times(filepath.Dir(aof.ManifestPath(d.aof))).Changed
	}
	return l
}

// listAOF describes the AOF with the given paths, which end with its manifest.
func listAOF(files fsys.FS, paths []string) aofListing {
	l := aofListing{exists: true, first: identify(files, paths[0])}
	for i := 1; i < len(paths)-1; i++ {
		f := stat(files, paths[i])
		l.size += f.Size
		if !f.isTouched() {
			l.lastWrite = max(l.lastWrite, f.ModTime)
		}
	}
	return l
}

func (d *Dir) isSameFile(a, b string) bool {
	first, firstErr := d.FS.Stat(a)
	second, secondErr := d.FS.Stat(b)
	return firstErr == nil && secondErr == nil && fsys.SameFile(first, second)
}

// stat describes a regular file without its checksum.
func stat(files fsys.FS, path string) file {
	info, err := files.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return file{}
	}
	times := files.Times(path)
	id := identity{content{Size: info.Size()}, info.ModTime().UnixNano(), times.Born}
	return file{id, times.Accessed, times.Changed}
}

var crcTable = crc64.MakeTable(crc64.ECMA)

// identify is stat with the checksum. That of an unreadable file is 0, and loading the file reports the error.
func identify(files fsys.FS, path string) file {
	found := stat(files, path) // first, because reading changes the access time
	f, err := files.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return found
	}
	defer f.Close() //nolint:errcheck // the file is only read
	n, sum := min(found.Size, 4096), crc64.New(crcTable)
	ends := io.MultiReader(io.NewSectionReader(f, 0, n), io.NewSectionReader(f, found.Size-n, n))
	if _, err := io.Copy(sum, ends); err == nil {
		found.Sum = sum.Sum64()
	}
	return found
}
