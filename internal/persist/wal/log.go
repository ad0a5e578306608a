package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"vermilion/internal/base/fsys"
)

const (
	defaultSegmentSize = 16 << 20
	defaultCacheSize   = 8 << 20
)

// Options configures a Log.
type Options struct {
	// SegmentSize is the size in bytes above which the next Save begins a new segment. 0 means 16 MiB, and values
	// above 512 MiB are reduced to that.
	SegmentSize int64
	// CacheSize is the number of bytes of recent entries that are kept in memory. 0 means 8 MiB.
	CacheSize int
	// Salt is a random number that clients cannot learn. It identifies a new log; an existing log keeps its own.
	Salt uint64
	// ReadOnly makes Open leave the files exactly as they are, and Save fail.
	ReadOnly bool
}

// ErrSyncFailed means that an fsync has failed. The log then refuses all further updates, because the operating system
// may have dropped the data while reporting success for the next fsync.
var ErrSyncFailed = errors.New("the write-ahead log could not be synced")

var errReadOnly = errors.New("the write-ahead log is open only for reading")

// A CorruptionError reports damage that a crash cannot have caused.
type CorruptionError struct {
	File   string // path of the segment
	Offset int64
	Reason string
}

func (e *CorruptionError) Error() string {
	return fmt.Sprintf("the write-ahead log is corrupt: %s at offset %d: %s", e.File, e.Offset, e.Reason)
}

func corrupt(path string, offset int, reason string) error {
	return &CorruptionError{File: path, Offset: int64(offset), Reason: reason}
}

// A Log is an open write-ahead log. Save and Close must not run concurrently with themselves or each other. All other
// methods may be called at any time, and never wait for a write.
type Log struct {
	fs          fsys.FS
	dir         string
	salt        uint64
	segmentSize int

	// mu protects contents. Only Save changes it, so Save reads it without the lock. Entries holds the lock while it
	// reads files, which keeps them from being deleted.
	mu sync.RWMutex
	contents

	// The remaining fields belong to Save.
	file      fsys.File // the last segment; nil before the first Save to a new log
	fileSize  int       // durable size of file
	torn      bool      // file may contain part of a record after its last complete one
	foundTorn bool      // see HadTornRecord
	unsealed  bool      // the segment before the last may lack a durable seal
	obsolete  []segment // segments that are still to be deleted
	changes   []change  // reused by each Save
	buffer    []byte    // reused by each Save
	failure   error     // makes every Save fail
}

var _ raft.Storage = (*Log)(nil)

// Open opens the log in dir, which must exist. An empty directory is an empty log. A torn last record is discarded, and
// everything else is durable when Open returns. If the log is damaged, Open returns a *CorruptionError and changes
// nothing.
func Open(files fsys.FS, dir string, o Options) (*Log, error) {
	l := &Log{
		fs:          files,
		dir:         dir,
		salt:        o.Salt,
		segmentSize: int(min(cmp.Or(max(o.SegmentSize, 0), defaultSegmentSize), maxSegmentSize)),
		contents: contents{
			snapshot:   pb.EnsureSnapshot(nil),
			origin:     origin{segment: 1},
			cacheLimit: cmp.Or(max(o.CacheSize, 0), defaultCacheSize),
		},
	}
	if o.ReadOnly {
		l.failure = errReadOnly
	}
	if err := l.load(); err != nil {
		_ = l.Close()
		return nil, err
	}
	return l, nil
}

// Close closes the log. It writes nothing, since each Save is already durable.
func (l *Log) Close() error {
	if l.failure == nil {
		l.failure = fs.ErrClosed
	}
	if l.file == nil {
		return nil
	}
	err := l.file.Close()
	l.file = nil
	return err
}

func (l *Log) path(segment uint64) string { return filepath.Join(l.dir, segmentName(segment)) }

// Size returns the number of bytes in the segments, without preallocated space and segments that await deletion.
func (l *Log) Size() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	var size int64
	for _, s := range l.segments {
		size += int64(s.end)
	}
	return size
}

// SizeAfter returns the part of Size that follows an entry.
func (l *Log) SizeAfter(index uint64) int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	next := max(index, l.origin.index) + 1
	if next > l.lastIndex() {
		return 0
	}
	size := -int64(l.location(next).offset)
	for _, s := range l.segments[l.segmentOf(next).number-l.segments[0].number:] {
		size += int64(s.end)
	}
	return size
}

// InitialState implements raft.Storage. It returns the hard state and the configuration of the latest snapshot. The
// commit index is adjusted to lie between the snapshot's index and the last index, as Raft requires.
func (l *Log) InitialState() (*pb.HardState, *pb.ConfState, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	commit := min(max(l.commit, l.snapshotIndex()), l.lastIndex())
	state := &pb.HardState{Term: new(l.term), Vote: new(l.vote), Commit: &commit}
	return state, proto.CloneOf(l.snapshot.GetMetadata().GetConfState()), nil
}

// Snapshot returns the latest snapshot, or an empty one.
func (l *Log) Snapshot() (*pb.Snapshot, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return proto.CloneOf(l.snapshot), nil
}

// HadTornRecord reports whether Open has discarded a torn last record.
func (l *Log) HadTornRecord() bool { return l.foundTorn }

// FirstIndex implements raft.Storage. It returns the index of the first entry that can be read, which may precede the
// latest snapshot.
func (l *Log) FirstIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.origin.index + 1, nil
}

// LastIndex returns the index of the last entry, or FirstIndex minus one if there are no entries.
func (l *Log) LastIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.lastIndex(), nil
}

// Term returns the term of an entry in the log, or of the one before the first. For other indexes, it returns
// raft.ErrCompacted or raft.ErrUnavailable.
func (l *Log) Term(index uint64) (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	switch {
	case index < l.origin.index:
		return 0, raft.ErrCompacted
	case index > l.lastIndex():
		return 0, raft.ErrUnavailable
	}
	return l.termAt(index), nil
}

// Entries returns the entries from lo up to, but excluding, hi. It stops before their encoded size exceeds maxSize, but
// returns at least one. The caller must not modify the entries. The error is raft.ErrCompacted or raft.ErrUnavailable
// for a range outside the log, a *CorruptionError, or an error of the file system.
func (l *Log) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	switch {
	case lo <= l.origin.index:
		return nil, raft.ErrCompacted
	case lo > hi || hi > l.lastIndex()+1 || len(l.locations) == 0:
		return nil, raft.ErrUnavailable
	}
	hi = l.limit(lo, hi, maxSize)
	entries := make([]*pb.Entry, 0, hi-lo)
	firstCached := l.lastIndex() + 1 - uint64(len(l.cache))
	for lo < min(hi, firstCached) {
		read, err := l.readEntries(lo, min(hi, firstCached))
		if err != nil {
			return nil, err
		}
		entries = append(entries, read...)
		lo += uint64(len(read))
	}
	if lo < hi {
		entries = append(entries, l.cache[lo-firstCached:hi-firstCached]...)
	}
	return entries, nil
}

// limit lowers hi so that the entries fit in maxSize bytes, or only one remains.
func (l *Log) limit(lo, hi, maxSize uint64) uint64 {
	var size uint64
	for index := lo; index < hi; index++ {
		size += uint64(l.location(index).size)
		if size > maxSize && index > lo {
			return index
		}
	}
	return hi
}

// maxReadSize limits the bytes that are read at once, unless a single entry is larger.
const maxReadSize = 1 << 20

// readEntries returns the entry lo, and as many of the following ones below hi as one read can fetch.
func (l *Log) readEntries(lo, hi uint64) ([]*pb.Entry, error) {
	s := l.segmentOf(lo)
	start := int(l.location(lo).offset)
	end, count := start, 0
	for index := lo; index < hi && l.segmentOf(index) == s; index++ {
		at := l.location(index)
		itemEnd := int(at.offset + itemHeaderSize + at.size)
		if itemEnd-start > maxReadSize && count > 0 {
			break
		}
		end = itemEnd
		count++
	}
	data, err := l.readRange(s.number, start, end)
	if err != nil {
		return nil, err
	}
	entries := make([]*pb.Entry, count)
	for i := range entries {
		index := lo + uint64(i)
		offset := int(l.location(index).offset)
		it, ok := s.parseItem(data[offset-start:], offset)
		e := new(pb.Entry)
		if !ok || it.kind != kindEntry || proto.Unmarshal(it.payload, e) != nil || e.GetIndex() != index {
			return nil, corrupt(l.path(s.number), offset, fmt.Sprintf("entry %d is damaged", index))
		}
		entries[i] = e
	}
	return entries, nil
}

// readRange reads part of a segment. It opens the file each time, so that a long log needs no more file descriptors
// than a short one.
func (l *Log) readRange(segment uint64, start, end int) ([]byte, error) {
	path := l.path(segment)
	f, err := l.fs.OpenFile(path, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, corrupt(path, 0, reasonMissing)
	}
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	data := make([]byte, end-start)
	n, err := f.ReadAt(data, int64(start))
	switch {
	case n == len(data):
		return data, nil
	case errors.Is(err, io.EOF):
		return nil, corrupt(path, start+n, reasonTruncated)
	}
	return nil, err
}
