package raftdir

import (
	"bytes"
	"cmp"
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
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/base/fsys"
	"vermilion/internal/persist/wal"
	"vermilion/internal/protocol/raftgroup"
)

// A Dir is the raft-dir of a node. It need not exist yet.
type Dir struct {
	FS    fsys.FS
	Path  string
	Group string // raft-group
}

const (
	identityFile   = "node.json"
	lockFile       = "lock"
	logDirectory   = "wal"
	snapshotPrefix = "snapshot-"
)

// Identity is the content of identityFile.
type Identity struct {
	Group string `json:"group"`
	ID    uint64 `json:"id"`
	Salt  uint64 `json:"salt"` // see wal.Options; unlike the ID, it is never shown to clients
	// Copy is the raft-copy with which the node has last been started.
	Copy string `json:"copy,omitempty"`
	// MayFound is false if the directory has replaced a damaged one. If all nodes were damaged, they would otherwise
	// found an empty group.
	MayFound bool `json:"mayFound"`
	// Format is the newest format that the log may contain.
	Format int `json:"format"`
}

// DamageError reports that the files of a node have lost data.
type DamageError struct{ Cause error }

func (e DamageError) Error() string { return e.Cause.Error() }

// Join returns the path of a file in the directory.
func (d Dir) Join(name string) string { return filepath.Join(d.Path, name) }

// Lock creates the directory if necessary, and keeps other processes from using it until the result is closed.
func (d Dir) Lock() (fsys.File, error) {
	if err := fsys.MkdirIfMissing(d.FS, d.Path, fsys.PrivateDirMode); err != nil {
		return nil, err
	}
	// On NFS, the lock of the directory itself would cover only one machine.
	f, err := d.FS.OpenFile(d.Join(lockFile), os.O_RDWR|os.O_CREATE, fsys.PrivateFileMode)
	if err != nil {
		return nil, err
	}
	if err := f.Lock(); err != nil {
		_ = f.Close() // nothing has been written
		return nil, fmt.Errorf("%s: %w; each node needs its own dir", d.Path, err)
	}
	d.makePrivate()
	return f, nil
}

// makePrivate takes all access to the directory from others, because the log and the snapshots contain requirepass.
func (d Dir) makePrivate() {
	f, err := d.FS.OpenFile(d.Path, os.O_RDONLY, 0)
	if err != nil {
		return
	}
	defer f.Close() //nolint:errcheck // nothing has been written
	if info, err := f.Stat(); err == nil {
		_ = f.Chmod(info.Mode() &^ 0o077) // fails if the directory is a volume that belongs to another user
	}
}

// Open returns the node's identity and log. It creates them if the directory is new.
func (d Dir) Open() (self Identity, log *wal.Log, err error) {
	self, err = d.ReadIdentity()
	if errors.Is(err, fs.ErrNotExist) {
		self, err = d.create()
	}
	if err == nil {
		err = d.checkFormatOf(self)
	}
	if err == nil && self.Group != d.Group {
		self, err = d.changeGroup(self)
	}
	if err != nil {
		return self, nil, err
	}
	log, err = d.openLog(self)
	if err == nil && log.Size() == 0 { // create has written a record
		_ = log.Close()
		return self, nil, DamageError{fmt.Errorf("%s is empty", d.Join(logDirectory))}
	}
	return self, log, err
}

func (d Dir) openLog(self Identity) (*wal.Log, error) {
	log, err := wal.Open(d.FS, d.Join(logDirectory), wal.Options{Salt: self.Salt})
	if _, corrupt := errors.AsType[*wal.CorruptionError](err); corrupt || errors.Is(err, fs.ErrNotExist) {
		return nil, DamageError{err}
	}
	return log, err
}

// changeGroup gives a node the configured group name, unless it has taken part in a group under its previous name. The
// operator can thus correct a mistyped raft-group.
func (d Dir) changeGroup(self Identity) (Identity, error) {
	if !d.hasUnusedLog(self) {
		return self, d.OtherGroupError(self)
	}
	self.Group = d.Group
	return self, d.WriteIdentity(self)
}

// OtherGroupError returns the error for an identity whose group is not raft-group.
func (d Dir) OtherGroupError(self Identity) error {
	return fmt.Errorf("%s belongs to the Raft group '%s', but raft-group is '%s'", d.Path, self.Group, d.Group)
}

// hasUnusedLog reports whether the log is intact and has never seen a term. It then has no entries either.
func (d Dir) hasUnusedLog(self Identity) bool {
	log, err := d.openLog(self)
	if err != nil {
		return false
	}
	defer log.Close() //nolint:errcheck // nothing has been written
	state, _, err := log.InitialState()
	return err == nil && log.Size() != 0 && state.GetTerm() == 0
}

// ReadIdentity returns the node's identity, whatever its format.
func (d Dir) ReadIdentity() (self Identity, err error) {
	f, err := d.FS.OpenFile(d.Join(identityFile), os.O_RDONLY, 0)
	if err != nil {
		return self, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	text, err := io.ReadAll(io.LimitReader(f, 1<<10))
	if err != nil {
		return self, err
	}
	if json.Unmarshal(text, &self) != nil || self.ID == 0 || self.ID >= 1<<63 || self.Group == "" {
		return self, DamageError{fmt.Errorf("%s is not valid", d.Join(identityFile))}
	}
	return self, nil
}

// CheckFormat returns an error if the directory is in a format that this server does not support. It only reads, and
// should come before any other use of the directory. All other faults are left to Open.
func (d Dir) CheckFormat() error {
	if self, err := d.ReadIdentity(); err == nil {
		return d.checkFormatOf(self)
	}
	return nil
}

func (d Dir) checkFormatOf(self Identity) error {
	if self.Format < raftgroup.MinFormat || self.Format > raftgroup.Format {
		return fmt.Errorf("%s has log format %d, but this server supports only %d to %d",
			d.Path, self.Format, raftgroup.MinFormat, raftgroup.Format)
	}
	return nil
}

// create initializes the directory for a new node.
func (d Dir) create() (Identity, error) {
	wasDamaged := len(d.namesWithPrefix(damagedPrefix)) != 0
	self := Identity{
		Group: d.Group, ID: randomID(), Salt: randomID(), MayFound: !wasDamaged, Format: raftgroup.MinFormat,
	}
	for _, path := range []string{d.Path, d.Join(logDirectory)} {
		if err := fsys.MkdirIfMissing(d.FS, path, fsys.PrivateDirMode); err != nil {
			return self, err
		}
		if err := d.FS.SyncDir(filepath.Dir(path)); err != nil {
			return self, err
		}
	}
	if err := d.createLog(self); err != nil {
		return self, err
	}
	return self, d.WriteIdentity(self)
}

// WriteIdentity replaces the node's identity.
func (d Dir) WriteIdentity(self Identity) error {
	text, _ := json.Marshal(self) // cannot fail
	return d.writeFile(identityFile, func(w io.Writer) error {
		_, err := w.Write(append(text, '\n'))
		return err
	})
}

// createLog writes the first record of the log, so that the loss of all its files can be told from an empty log.
func (d Dir) createLog(self Identity) error {
	log, err := d.openLog(self)
	if err != nil {
		return err
	}
	defer log.Close()                                            //nolint:errcheck // Save syncs the log
	if state, _, _ := log.InitialState(); state.GetTerm() != 0 { // otherwise an earlier attempt was interrupted
		return DamageError{fmt.Errorf("%s is missing", d.Join(identityFile))}
	}
	return log.Save([]wal.Update{{State: new(pb.HardState)}})
}

func randomID() uint64 {
	var b [8]byte
	rand.Read(b[:])
	return binary.LittleEndian.Uint64(b[:])>>1 | 1
}

// writeFile creates a file with the output of fill, atomically and durably.
// The writer that fill receives is a *fsys.SyncingWriter.
func (d Dir) writeFile(name string, fill func(io.Writer) error) error {
	temp := d.Join(name + ".tmp")
	f, err := d.FS.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, fsys.PrivateFileMode)
	if err != nil {
		return err
	}
	w := fsys.NewSyncingWriter(f) // one long sync at the end would also delay those of the log
	err = fill(w)
	if err = cmp.Or(err, w.Wait()); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = d.FS.Rename(temp, d.Join(name))
	}
	if err != nil {
		_ = d.FS.Remove(temp) // otherwise it is removed at the next start
		return err
	}
	return d.FS.SyncDir(d.Path)
}

// WriteChecked is like writeFile, but puts a checksum before the content.
func (d Dir) WriteChecked(name string, content []byte) error {
	sum := sha256.Sum256(content)
	return d.writeFile(name, func(w io.Writer) error {
		_, err := w.Write(append(sum[:], content...))
		return err
	})
}

// ReadChecked returns the content that WriteChecked has stored.
func (d Dir) ReadChecked(name string) ([]byte, error) {
	f, err := d.FS.OpenFile(d.Join(name), os.O_RDONLY, 0)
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

// CheckPresent returns an error if the node's files have been deleted. Writes to the open log would still succeed.
func (d Dir) CheckPresent() error {
	for _, name := range []string{identityFile, logDirectory} {
		if _, err := d.FS.Stat(d.Join(name)); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s has been deleted; restart this node so that it rejoins", d.Join(name))
		}
	}
	return nil
}

const (
	damagedPrefix = "damaged-"
	forkedPrefix  = damagedPrefix + "fork-"
)

// DirectoryTime is the layout of the time in the name of a subdirectory.
const DirectoryTime = "20060102T150405.000"

// namesWithPrefix returns the sorted names in the directory that begin with a prefix.
func (d Dir) namesWithPrefix(prefix string) (names []string) {
	entries, _ := d.FS.ReadDir(d.Path) // the directory may not exist yet
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			names = append(names, e.Name())
		}
	}
	return names
}

// ForkedLogs returns the names of the subdirectories whose logs have committed entries that the group has lost.
func (d Dir) ForkedLogs() []string { return d.namesWithPrefix(forkedPrefix) }

// Quarantine moves the node's files into a new subdirectory, whose path it returns, so that the next Open creates a new
// node. raft-dir itself stays, because it may be a mount point. If hasForked is set, ForkedLogs lists the subdirectory.
func (d Dir) Quarantine(hasForked bool) (string, error) {
	prefix := damagedPrefix
	if hasForked {
		prefix = forkedPrefix
	}
	target := d.Join(prefix + time.Now().UTC().Format(DirectoryTime))
	if err := d.FS.Mkdir(target, fsys.PrivateDirMode); err != nil {
		return "", err
	}
	entries, err := d.FS.ReadDir(d.Path)
	if err != nil {
		return "", err
	}
	// After a crash halfway, the identity without the log, or the log without the identity, counts as damaged again.
	for _, e := range entries {
		if name := e.Name(); name == identityFile || name == logDirectory || strings.HasPrefix(name, snapshotPrefix) {
			if err := d.FS.Rename(d.Join(name), filepath.Join(target, name)); err != nil {
				return "", err
			}
		}
	}
	return target, errors.Join(d.FS.SyncDir(target), d.FS.SyncDir(d.Path))
}
