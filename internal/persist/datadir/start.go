package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"vermilion/internal/base/fsys"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/journal"
)

// Open claims the record of an earlier process, if there is one that no other server uses, and decides what to load. It
// changes no file. If the operator must choose, the error has a line with the command for each choice.
func (d *Dir) Open(s Settings) (Plan, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	own := stat(d.FS, d.path()) // first, because reading changes the access time
	err := d.read()
	if err != nil && !errors.Is(err, fsys.ErrLocked) {
		return Plan{}, err
	}
	l := d.list(own, s.Preload)
	if err == nil {
		d.upgrade(l)
	}
	d.found = l
	choices := decide(d.record, l, s)
	if len(choices) > 1 {
		return Plan{}, d.refusal(choices, s)
	}
	return choices[0], nil
}

// read claims and reads the record, if there is one. It returns fsys.ErrLocked if another server is using it.
func (d *Dir) read() error {
	err := d.takeLock(os.O_RDWR)
	if err != nil && !errors.Is(err, fsys.ErrLocked) { // the files may be read-only
		err = d.takeLock(os.O_RDONLY)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	content, err := io.ReadAll(io.LimitReader(d.lock, 4096))
	if err == nil {
		d.record, err = decode(content)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", d.path(), err)
	}
	return nil
}

// refusal returns the error for a start that has several choices.
func (d *Dir) refusal(choices []Plan, s Settings) error {
	var aofPaths []string // unless they may be those of another server
	if s.AppendOnly || d.record.AOF != (aofFiles{}) {
		aofPaths = aof.List(d.aof)
	}
	rdb, folder := filepath.Base(d.RDB), filepath.Dir(d.RDB)
	parts, _ := d.List(0, endOfJournal) // Open has just listed them
	aside := shellWord(fmt.Sprint("not-loaded-", d.nextKeptTime()))
	moveAway := func(paths ...string) string {
		command := fmt.Sprintf(" && mkdir %s && mv --", aside)
		for _, path := range paths {
			if name, err := filepath.Rel(folder, path); err == nil && fsys.IsRegular(d.FS, path) {
				command += " " + shellWord(name)
			}
		}
		return command + " " + aside
	}
	text := "the files do not tell whether a backup has been put in place. Run one of these commands, and start again."
	for _, p := range choices {
		what, command := rdb+" alone", moveAway(slices.Concat(aofPaths, parts, []string{d.path()})...)
		switch {
		case p.Source == FromAOF:
			what = d.aof.DirName + ", with appendonly yes"
			command = moveAway(slices.Concat([]string{d.RDB, d.path()}, parts)...)
		case p.SkipsRDB:
			what, command = "the journal", moveAway(append(aofPaths, d.RDB)...)
		case p.Source == FromJournal:
			what, command = rdb+" and its journal", " && touch -c -- "+shellWord(rdb)
			if len(aofPaths) != 0 {
				command += moveAway(aofPaths...)
			}
		}
		text += fmt.Sprintf("\nTo load %s: cd %s%s", what, shellWord(folder), command)
	}
	return errors.New(text)
}

var plainWord = regexp.MustCompile(`^[\w./-]+$`)

// shellWord quotes a word for a POSIX shell.
func shellWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// Begin carries out the plan of Open, after the server has loaded the data and replayed the given parts. If the error
// is nil, no other part of a journal is left. keepsReplicas is true if the server's replicas may still have later
// writes. The next change of the record, or Store, makes the result durable.
func (d *Dir) Begin(p Plan, replayed []journal.Part, keepsReplicas bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	r, rdb := &d.record, d.found.rdb.identity
	r.Stopped, r.SyncedAOF = false, 0
	if !keepsReplicas {
		r.Replicas = 0
	}
	if !p.KeepsRDB {
		d.own = rdb.content
	}
	if p.Source != FromAOF && r.AOF != (aofFiles{}) { // it may be a copy, or have been in use at a crash
		r.AOF = aofFiles{d.found.aof.first.identity, d.found.aof.size}
	}
	if p.Source == FromPreload { // the other files stay as they are until the server writes its own
		return nil
	}
	d.removeTemporaryFiles()
	if p.SkipsRDB {
		if err := d.keepFiles("does not belong to the copy of the directory", d.FS.Rename, d.RDB); err != nil {
			return err
		}
		rdb = identity{}
	}
	r.setRDB(entry{rdb, p.Snapshot})
	if p.UsesBase {
		r.setRDB(entry{File: rdb})
		r.Base = entry{rdb, p.Snapshot}
	}
	if p.Order == Unordered {
		r.AOF = aofFiles{}
	}
	r.LastPart = p.Journal.Part + int64(len(replayed)) - 1
	if !d.IsClaimed() {
		return nil
	}
	return d.tidyJournal(p, replayed)
}

// tidyJournal removes the parts of the journal that the snapshot supersedes, and keeps those with writes that were not
// replayed. The caller must hold mu.
func (d *Dir) tidyJournal(p Plan, replayed []journal.Part) error {
	if err := d.Remove(0, p.Journal.Part); err != nil {
		d.warnf("Can't remove an outdated part of the journal: %v", err)
	}
	_ = d.Settle(0, endOfJournal) // otherwise the rings stay with their parts
	for _, part := range replayed {
		if part.Damaged {
			why := fmt.Sprintf("is damaged after %d bytes, so the rest was not replayed", part.Size)
			if err := d.keepFiles(why, d.FS.Link, d.Path(part.Number)); err != nil {
				d.warnf("%s %s. It can't be kept beyond the next snapshot: %v", d.Path(part.Number), why, err)
			}
		}
	}
	paths, err := d.List(d.record.LastPart+1, endOfJournal)
	paths = slices.DeleteFunc(paths, func(path string) bool { return p.UsesBase && path == d.BasePath(p.Journal.Part) })
	if err == nil {
		err = d.keepFiles(notContinued, d.FS.Rename, paths...)
	}
	d.ownsJournal = err == nil
	return err
}

const notContinued = "does not continue the data of this server"

// tempName matches the temporary files of snapshots, also those of Redis. The group is the process ID.
var tempName = regexp.MustCompile(`^temp-(?:[a-z-]+-|\d+\.)?(\d+)\.(?:rdb|aof)$`)

// removeTemporaryFiles removes what dead processes have left. It must be called before this one writes such a file.
func (d *Dir) removeTemporaryFiles() {
	paths := aof.TempPaths(d.aof)
	entries, _ := d.FS.ReadDir(d.aof.Dir) // loading reports an unreadable directory
	for _, entry := range entries {
		if match := tempName.FindStringSubmatch(entry.Name()); match != nil && !isOtherProcess(match[1]) {
			paths = append(paths, filepath.Join(d.aof.Dir, entry.Name()))
		}
	}
	for _, path := range paths {
		f, err := d.FS.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			continue
		}
		// The lock shows a writer in another container or on another machine.
		if path != d.RDB && f.Lock() == nil && d.FS.Remove(path) == nil {
			d.noticef("Removed %s, which a crash has left", filepath.Base(path))
		}
		_ = f.Close() // nothing has been written
	}
}

// isOtherProcess reports whether another process with the given ID may be running.
func isOtherProcess(id string) bool {
	pid, err := strconv.ParseInt(id, 10, 32)
	if err != nil || int(pid) == os.Getpid() { // in a container, each start has the same ID
		return err != nil
	}
	process, err := os.FindProcess(int(pid))
	if err != nil {
		return false
	}
	defer process.Release() //nolint:errcheck // it only closes a descriptor
	return !errors.Is(process.Signal(syscall.Signal(0)), os.ErrProcessDone)
}

// JoinGroup keeps the files from the time before the server joined a Raft group: its AOF, its journal and, if
// withRDB is set, its RDB file. The group's data supersedes them, but a server that leaves the group would load them.
// From then on, the record only tells the server's own RDB file from another.
func (d *Dir) JoinGroup(s Settings, withRDB bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.inGroup {
		return nil
	}
	if !d.IsClaimed() {
		if err := d.read(); err != nil {
			return err
		}
	}
	r, rdb := d.record, identify(d.FS, d.RDB).identity
	if rdb.matches(r.NextRDB.File.content) && (!r.IsForeign || r.NextRDB != r.RDB) {
		d.own = rdb.content
	}
	const why = "is superseded by the data of the Raft group"
	paths, err := d.List(0, endOfJournal)
	if withRDB && rdb.exists() {
		paths, rdb = append(paths, d.RDB), identity{}
	}
	err = errors.Join(err, d.keepFiles(why, d.FS.Rename, paths...))
	if s.AppendOnly || r.AOF != (aofFiles{}) { // otherwise it may be that of another server
		err = errors.Join(err, d.keepAOF(why, d.FS.Rename, aof.List(d.aof)))
		_ = d.FS.Remove(filepath.Join(d.aof.Dir, d.aof.DirName)) // unless it holds other files
	}
	if err != nil {
		return err
	}
	d.removeConverted()
	d.record, d.inGroup, d.ownsJournal = record{}, true, true
	d.record.setRDB(entry{File: rdb})
	return d.write()
}
