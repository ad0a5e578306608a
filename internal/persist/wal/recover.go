package wal

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"
)

const (
	reasonMissing   = "the segment is missing"
	reasonTruncated = "the segment is truncated"
	reasonOtherLog  = "the segment belongs to a different log than the last segment"
)

// A segmentFile is a segment that has been read into memory and checked.
type segmentFile struct {
	header
	path       string
	data       []byte
	items      []item
	lastRecord int // offset of the last valid record, not counting the seal
	end        int // offset after that record
	sealed     bool
}

// isNew reports whether the checkpoint is the segment's only record.
func (f *segmentFile) isNew() bool { return f.lastRecord == segmentHeaderSize }

// load reads the log from its directory. It writes nothing until all checks have passed.
func (l *Log) load() error {
	numbers, err := l.listSegments()
	if err != nil || len(numbers) == 0 {
		return err
	}
	tail, err := l.readSegment(numbers[len(numbers)-1])
	if err != nil {
		return err
	}
	if tail.sealed {
		return corrupt(l.path(tail.number+1), 0, reasonMissing)
	}
	l.salt = tail.salt
	start, err := tail.lastOrigin()
	if err != nil {
		return err
	}
	obsolete, _ := slices.BinarySearch(numbers, start.segment)
	if err := l.loadObsolete(numbers[:obsolete]); err != nil {
		return err
	}
	if err := l.replaySegments(start.segment, tail); err != nil {
		return err
	}
	if l.origin != start || l.snapshotIndex() < start.index || l.snapshotIndex() > l.lastIndex() {
		return corrupt(tail.path, tail.end, "entries are missing")
	}
	if errors.Is(l.failure, errReadOnly) {
		return nil
	}
	return l.resume(tail)
}

// listSegments returns the numbers of the segment files in ascending order.
func (l *Log) listSegments() ([]uint64, error) {
	files, err := l.fs.ReadDir(l.dir)
	if err != nil {
		return nil, err
	}
	var numbers []uint64
	for _, f := range files {
		if !strings.HasSuffix(f.Name(), segmentSuffix) {
			continue
		}
		number, ok := parseSegmentName(f.Name())
		if !ok || f.IsDir() {
			return nil, corrupt(filepath.Join(l.dir, f.Name()), 0, "the file is not a segment")
		}
		numbers = append(numbers, number)
	}
	return numbers, nil
}

// loadObsolete schedules segments for deletion. It checks their headers, because a last segment from another log must
// not cause the real log to be deleted.
func (l *Log) loadObsolete(numbers []uint64) error {
	for _, number := range numbers {
		data, err := l.readRange(number, 0, segmentHeaderSize)
		if err != nil {
			return err
		}
		h, err := parseHeader(l.path(number), number, data)
		if err != nil {
			return err
		}
		if h.salt != l.salt {
			return corrupt(l.path(number), 0, reasonOtherLog)
		}
		l.obsolete = append(l.obsolete, segment{header: h})
	}
	return nil
}

// replaySegments applies the segments from the one numbered first up to tail.
func (l *Log) replaySegments(first uint64, tail *segmentFile) error {
	for number := first; number < tail.number; number++ {
		f, err := l.readSegment(number)
		if err != nil {
			return err
		}
		if f.salt != l.salt {
			return corrupt(f.path, 0, reasonOtherLog)
		}
		mayLackSeal := number+1 == tail.number && tail.isNew()
		if !f.sealed && !mayLackSeal {
			return corrupt(f.path, f.end, "invalid record in a segment that is not the last")
		}
		if err := l.replaySegment(f); err != nil {
			return err
		}
	}
	return l.replaySegment(tail)
}

func (l *Log) replaySegment(f *segmentFile) error {
	if len(l.segments) > 0 && l.tail().end != f.previousEnd {
		return corrupt(l.path(l.tail().number), l.tail().end, "the next segment does not continue from here")
	}
	l.addSegment(f.header, f.end)
	for _, it := range f.items {
		c, err := it.decode()
		if err == nil {
			err = l.replay(&c)
		}
		if err != nil {
			return corrupt(f.path, it.offset, err.Error())
		}
	}
	return nil
}

// replay checks and applies a change that was read from the last segment so far.
func (c *contents) replay(ch *change) error {
	index := ch.origin.index
	switch m := ch.message.(type) {
	case *pb.Snapshot:
		index = m.GetMetadata().GetIndex()
	case *pb.Entry:
		index = m.GetIndex()
		if index == 0 || (len(c.locations) > 0 && index > c.lastIndex()+1) {
			return fmt.Errorf("entry %d follows entry %d", index, c.lastIndex())
		}
		// The preceding entries may have been in deleted segments. If not, load finds that the origin is wrong.
		if index <= c.origin.index || index > c.lastIndex()+1 {
			c.restartAfter(index - 1)
		}
	}
	if index == math.MaxUint64 || ch.origin.segment > c.tail().number {
		return errors.New("an index or a segment number is out of range")
	}
	c.apply(ch)
	return nil
}

// resume makes the recovered log durable, and prepares it for Save.
func (l *Log) resume(tail *segmentFile) error {
	f, err := l.fs.OpenFile(tail.path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	l.file, l.fileSize = f, len(tail.data)
	l.torn = slices.ContainsFunc(tail.data[tail.end:], func(b byte) bool { return b != 0 })
	l.foundTorn = l.torn
	l.unsealed = tail.isNew() && len(l.segments) > 1
	// After a failed fsync, Linux keeps the record in its cache, but does not try to store it again unless it is
	// rewritten. The error is ignored so that the log can be opened on a full copy-on-write file system.
	_, _ = writeAt(f, tail.data[tail.lastRecord:tail.end], tail.lastRecord)
	if err := l.sync(f); err != nil {
		return err
	}
	if err := l.syncDir(); err != nil {
		return err
	}
	l.deleteAllObsolete()
	return nil
}

// readSegment reads a segment file. It accepts a torn last record and a missing seal.
func (l *Log) readSegment(number uint64) (*segmentFile, error) {
	f := &segmentFile{path: l.path(number), end: segmentHeaderSize}
	info, err := l.fs.Stat(f.path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil, corrupt(f.path, 0, reasonMissing)
	case err != nil:
		return nil, err
	case info.Size() > maxFileSize:
		return nil, corrupt(f.path, maxFileSize, "the segment is too large")
	}
	f.data, err = l.readRange(number, 0, int(info.Size()))
	if err != nil {
		return nil, err
	}
	f.header, err = parseHeader(f.path, number, f.data)
	if err != nil {
		return nil, err
	}
	return f, f.parseRecords()
}

func (f *segmentFile) parseRecords() error {
	for {
		body, minFileSize, ok := f.parseRecord(f.data, f.end)
		switch {
		case !ok:
			return f.checkTornRecord()
		case minFileSize > int64(len(f.data)):
			return corrupt(f.path, len(f.data), reasonTruncated)
		case len(body) == 0:
			f.sealed = true
			return nil
		}
		f.lastRecord = f.end
		f.end += recordHeaderSize
		for len(body) > 0 {
			it, ok := f.parseItem(body, f.end)
			if !ok {
				return corrupt(f.path, f.end, "invalid item")
			}
			f.items = append(f.items, it)
			f.end += itemHeaderSize + len(it.payload)
			body = body[itemHeaderSize+len(it.payload):]
		}
	}
}

// checkTornRecord checks that a crash can explain the bytes after the last valid record.
func (f *segmentFile) checkTornRecord() error {
	if f.end == segmentHeaderSize {
		return corrupt(f.path, f.end, "invalid checkpoint")
	}
	for offset := f.end + 1; offset < len(f.data); offset++ {
		if f.hasRecordHeader(f.data, offset) {
			return corrupt(f.path, f.end, fmt.Sprintf("invalid record, followed by another at offset %d", offset))
		}
	}
	return nil
}

// lastOrigin returns where the log began after the segment's last record.
func (f *segmentFile) lastOrigin() (origin, error) {
	for _, it := range slices.Backward(f.items) {
		if it.kind != kindOrigin {
			continue
		}
		c, err := it.decode()
		if err != nil || c.origin.segment == 0 || c.origin.segment > f.number {
			return origin{}, corrupt(f.path, it.offset, "invalid origin")
		}
		return c.origin, nil
	}
	return origin{}, corrupt(f.path, segmentHeaderSize, "the checkpoint has no origin")
}
