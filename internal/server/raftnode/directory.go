package raftnode

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/base/fsys"
	"vermilion/internal/raftgroup"
	"vermilion/internal/raftgroup/wal"
)

// directory is raft-dir, which holds all that a node has to remember:
//
//	node.json          the node's identity
//	keys               its private key, and the public keys of the other nodes
//	settings           fingerprints of the node's files, and the group's secret and last known users
//	wal/*.wal          the write-ahead log
//	snapshot-*.rdb     the snapshot that the log refers to, and any that is being written or received
//	evidence-TIME/     these files as they were when the dataset broke
//	crashed-at-OFFSET  the process has crashed on the command at that replication offset
type directory struct {
	fs    fsys.FS
	path  string
	group string
}

const (
	identityFile   = "node.json"
	logDirectory   = "wal"
	snapshotPrefix = "snapshot-"
)

// identity is the content of identityFile.
type identity struct {
	Group string `json:"group"`
	ID    uint64 `json:"id"`
	Salt  uint64 `json:"salt"` // see wal.Options; unlike the ID, it is never shown to clients
	// MayFound is false if the directory has replaced a damaged one. If all nodes were damaged, they would otherwise
	// found an empty group.
	MayFound bool `json:"mayFound"`

	format int // the log format, if it is newer than the first; see formatSeparator
}

// formatSeparator joins the group's name and the log format in identityFile. A server that predates log formats thus
// sees another group's directory and refuses it. It would otherwise take the log for damaged, and move it away.
const formatSeparator = " with log format "

// damageError reports that the files of a node have lost data.
type damageError struct{ error }

func (d directory) join(name string) string { return filepath.Join(d.path, name) }

// lock creates the directory if necessary, and keeps other processes from using it until the result is closed.
func (d directory) lock() (*os.File, error) {
	if err := fsys.MkdirIfMissing(d.fs, d.path, 0o700); err != nil {
		return nil, err
	}
	f, err := os.Open(d.path)
	if err != nil {
		return nil, err
	}
	if err := fsys.Lock(f); err != nil {
		_ = f.Close() // nothing has been written
		return nil, fmt.Errorf("%s: %w; each node needs its own dir", d.path, err)
	}
	if info, err := f.Stat(); err == nil { // the log and the snapshots contain requirepass
		_ = f.Chmod(info.Mode() &^ 0o077) // fails if the directory is a volume that belongs to another user
	}
	return f, nil
}

// open returns the node's identity and log. It creates them if the directory is new.
func (d directory) open() (self identity, log *wal.Log, err error) {
	self, err = d.readIdentity()
	if errors.Is(err, fs.ErrNotExist) {
		self, err = d.create()
	}
	if err == nil && self.Group != d.group {
		self, err = d.changeGroup(self)
	}
	if err != nil {
		return self, nil, err
	}
	log, err = d.openLog(self)
	if err == nil && log.Size() == 0 { // create has written a record
		_ = log.Close()
		return self, nil, damageError{fmt.Errorf("%s is empty", d.join(logDirectory))}
	}
	return self, log, err
}

func (d directory) openLog(self identity) (*wal.Log, error) {
	log, err := wal.Open(d.fs, d.join(logDirectory), wal.Options{Salt: self.Salt})
	if _, corrupt := errors.AsType[*wal.CorruptionError](err); corrupt || errors.Is(err, fs.ErrNotExist) {
		return nil, damageError{err}
	}
	return log, err
}

// changeGroup gives a node the configured group name, unless it has taken part in a group under its previous name. The
// operator can thus correct a mistyped raft-group.
func (d directory) changeGroup(self identity) (identity, error) {
	if !d.hasUnusedLog(self) {
		return self, fmt.Errorf("%s belongs to the Raft group '%s', but raft-group is '%s'",
			d.path, self.Group, d.group)
	}
	self.Group = d.group
	return self, d.writeIdentity(self)
}

// hasUnusedLog reports whether the log is intact and has never seen a term. It then has no entries either.
func (d directory) hasUnusedLog(self identity) bool {
	log, err := d.openLog(self)
	if err != nil {
		return false
	}
	defer log.Close() //nolint:errcheck // nothing has been written
	state, _, err := log.InitialState()
	return err == nil && log.Size() != 0 && state.GetTerm() == 0
}

func (d directory) readIdentity() (self identity, err error) {
	f, err := d.fs.OpenFile(d.join(identityFile), os.O_RDONLY, 0)
	if err != nil {
		return self, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	text, err := io.ReadAll(io.LimitReader(f, 1<<10))
	if err != nil {
		return self, err
	}
	if json.Unmarshal(text, &self) != nil || self.ID == 0 || self.ID >= 1<<63 || self.Group == "" {
		return self, damageError{fmt.Errorf("%s is not valid", d.join(identityFile))}
	}
	name, format, _ := strings.Cut(self.Group, formatSeparator)
	self.Group = name
	self.format, _ = strconv.Atoi(format) // 0 if it is missing
	if self.format > raftgroup.Format {
		return self, fmt.Errorf("%s has log format %d, but this server supports only %d",
			d.path, self.format, raftgroup.Format)
	}
	return self, nil
}

// create initializes the directory for a new node.
func (d directory) create() (identity, error) {
	wasDamaged := len(d.namesWithPrefix(damagedPrefix)) != 0
	self := identity{Group: d.group, ID: randomID(), Salt: randomID(), MayFound: !wasDamaged}
	for _, path := range []string{d.path, d.join(logDirectory)} {
		if err := fsys.MkdirIfMissing(d.fs, path, 0o700); err != nil {
			return self, err
		}
		if err := d.fs.SyncDir(filepath.Dir(path)); err != nil {
			return self, err
		}
	}
	if err := d.createLog(self); err != nil {
		return self, err
	}
	return self, d.writeIdentity(self)
}

func (d directory) writeIdentity(self identity) error {
	if self.format != 0 {
		self.Group += formatSeparator + strconv.Itoa(self.format)
	}
	text, _ := json.Marshal(self) // cannot fail
	return d.writeFile(identityFile, func(w io.Writer) error {
		_, err := w.Write(append(text, '\n'))
		return err
	})
}

// createLog writes the first record of the log, so that the loss of all its files can be told from an empty log.
func (d directory) createLog(self identity) error {
	log, err := d.openLog(self)
	if err != nil {
		return err
	}
	defer log.Close()                                            //nolint:errcheck // Save syncs the log
	if state, _, _ := log.InitialState(); state.GetTerm() != 0 { // otherwise an earlier attempt was interrupted
		return damageError{fmt.Errorf("%s is missing", d.join(identityFile))}
	}
	return log.Save([]wal.Update{{State: new(pb.HardState)}})
}

func randomID() uint64 {
	var b [8]byte
	rand.Read(b[:])
	return binary.LittleEndian.Uint64(b[:])>>1 | 1
}

// writeFile creates a file with the output of fill, atomically and durably.
func (d directory) writeFile(name string, fill func(io.Writer) error) error {
	temp := d.join(name + ".tmp")
	f, err := d.fs.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err = fill(&syncingWriter{file: f}); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = d.fs.Rename(temp, d.join(name))
	}
	if err != nil {
		_ = d.fs.Remove(temp) // otherwise it is removed at the next start
		return err
	}
	return d.fs.SyncDir(d.path)
}

// writeChecked is like writeFile, but puts a checksum before the content.
func (d directory) writeChecked(name string, content []byte) error {
	sum := sha256.Sum256(content)
	return d.writeFile(name, func(w io.Writer) error {
		_, err := w.Write(append(sum[:], content...))
		return err
	})
}

// readChecked returns the content that writeChecked has stored.
func (d directory) readChecked(name string) ([]byte, error) {
	f, err := d.fs.OpenFile(d.join(name), os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	stored, err := io.ReadAll(f)
	if err != nil {
		return nil, err
	}
	content := stored[min(sha256.Size, len(stored)):]
	if sum := sha256.Sum256(content); !bytes.HasPrefix(stored, sum[:]) {
		return nil, errors.New("wrong checksum")
	}
	return content, nil
}

// syncingWriter syncs a file at intervals. One long fsync at the end would also delay those of the log.
type syncingWriter struct {
	file     fsys.File
	unsynced int
}

func (w *syncingWriter) Write(p []byte) (int, error) {
	const interval = 4 << 20
	n, err := w.file.Write(p)
	w.unsynced += n
	if err != nil || w.unsynced < interval {
		return n, err
	}
	w.unsynced = 0
	return n, w.file.Sync()
}

// checkPresent returns an error if the node's files have been deleted. Writes to the open log would still succeed.
func (d directory) checkPresent() error {
	for _, name := range []string{identityFile, logDirectory} {
		if _, err := d.fs.Stat(d.join(name)); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s has been deleted; restart this node so that it rejoins", d.join(name))
		}
	}
	return nil
}

// removeSnapshotsExcept removes the snapshot files that the log does not refer to.
func (d directory) removeSnapshotsExcept(keep string) {
	entries, _ := d.fs.ReadDir(d.path) // leftover files only waste space
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), snapshotPrefix) && e.Name() != keep {
			_ = d.fs.Remove(d.join(e.Name()))
		}
	}
}

const (
	damagedPrefix = "damaged-"
	directoryTime = "20060102T150405.000" // the layout of the time in the name of a subdirectory
)

// namesWithPrefix returns the sorted names in the directory that begin with a prefix.
func (d directory) namesWithPrefix(prefix string) (names []string) {
	entries, _ := d.fs.ReadDir(d.path) // the directory may not exist yet
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			names = append(names, e.Name())
		}
	}
	return names
}

// quarantine moves the node's files into a new subdirectory, whose path it returns, so that the next open creates a new
// node. raft-dir itself stays, because it may be a mount point.
func (d directory) quarantine() (string, error) {
	target := d.join(damagedPrefix + time.Now().UTC().Format(directoryTime))
	if err := d.fs.Mkdir(target, 0o700); err != nil {
		return "", err
	}
	entries, err := d.fs.ReadDir(d.path)
	if err != nil {
		return "", err
	}
	// After a crash halfway, the identity without the log, or the log without the identity, counts as damaged again.
	for _, e := range entries {
		if name := e.Name(); name == identityFile || name == logDirectory || strings.HasPrefix(name, snapshotPrefix) {
			if err := d.fs.Rename(d.join(name), filepath.Join(target, name)); err != nil {
				return "", err
			}
		}
	}
	return target, errors.Join(d.fs.SyncDir(target), d.fs.SyncDir(d.path))
}

// CheckStandalone returns an error if a server without raft-group is about to start in the directory of a Raft node.
// path is raft-dir. The node's RDB file may lack the group's latest writes.
func CheckStandalone(files fsys.FS, path string) error {
	if !fsys.IsRegular(files, filepath.Join(path, identityFile)) {
		return nil
	}
	return fmt.Errorf("%s holds the data of a Raft node, but raft-group is not set. A single server would "+
		"load only the RDB file, which lacks all writes since the last save. If you have saved the group's final "+
		"data with SAVE on its leader, move that directory away", path)
}
