package journal

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"vermilion/internal/base/formats"
	"vermilion/internal/base/fsys"
	"vermilion/internal/persist/aof"
)

// A Writer appends to a journal. Its first error is permanent.
type Writer struct {
	*aof.Log
	out       output
	part      Position // the last part
	partStart int64    // the position in Log at which it starts
}

// NewWriter starts to write at a part that does not exist yet. previous is the length of the part that it continues, or
// 0. NewWriter does not wait for the disk.
func NewWriter(files Files, at Position, previous int64, now time.Time) *Writer {
	w := &Writer{out: output{files: files, next: at.Part}, part: at}
	w.Log = aof.NewEagerLog(&w.out, now)
	w.beginPart(previous)
	return w
}

// Part returns the start of the last part.
func (w *Writer) Part() Position { return w.part }

// PartStart returns the same as a position in Log.
func (w *Writer) PartStart() int64 { return w.partStart }

// Cut begins a new part, without waiting for the disk. The caller must prevent concurrent calls to Append.
func (w *Writer) Cut() {
	previousStart := w.partStart
	w.part.Part++
	w.partStart = w.Append(nil)
	w.beginPart(w.partStart - previousStart)
}

func (w *Writer) beginPart(previous int64) {
	w.out.mu.Lock()
	w.out.cuts = append(w.out.cuts, w.partStart)
	w.out.mu.Unlock()
	w.Append(fmt.Appendf(nil, partFormat, formats.Journal.Version, w.part.ID, previous))
}

// Err returns the error of a write or a sync that has failed, or nil.
func (w *Writer) Err() error { return cmp.Or(w.WriteError(), w.SyncError()) }

// output is the aof.Output of a Writer.
type output struct {
	files Files

	// Used only by Write.
	next     int64 // the number of the next part
	position int64
	buf      []byte
	err      error

	mu   sync.Mutex  // guards the fields below; never held during I/O
	cuts []int64     // the positions at which further parts begin
	open []fsys.File // the last part, after those that are complete but not synced

	dirSyncedFor fsys.File // the last part whose name is durable; used only by Sync
}

// Write implements aof.Output.
func (o *output) Write(data []byte) (int, error) {
	for rest := data; len(rest) > 0 && o.err == nil; {
		var file fsys.File
		n := int64(len(rest))
		o.mu.Lock()
		isCut := len(o.cuts) > 0 && o.cuts[0] == o.position
		if isCut {
			o.cuts = o.cuts[1:]
		} else {
			file = o.open[len(o.open)-1]
		}
		if len(o.cuts) > 0 {
			n = min(n, o.cuts[0]-o.position)
		}
		o.mu.Unlock()
		if isCut {
			file, o.err = o.create()
		}
		if o.err == nil {
			o.err = o.writeFrame(file, rest[:n])
		}
		rest, o.position = rest[n:], o.position+n
	}
	if o.err != nil {
		return 0, o.err
	}
	return len(data), nil
}

func (o *output) create() (fsys.File, error) {
	const flags = os.O_WRONLY | os.O_APPEND | os.O_CREATE | os.O_EXCL
	file, err := o.files.FS.OpenFile(o.files.Path(o.next), flags, fsys.DataFileMode)
	if err != nil {
		return nil, err
	}
	o.next++
	o.mu.Lock()
	defer o.mu.Unlock()
	o.open = append(o.open, file)
	return file, nil
}

// maxCopied is the length up to which copying data is cheaper than a second system call.
const maxCopied = 32 << 10

// writeFrame writes data after its CRC annotation.
func (o *output) writeFrame(file fsys.File, data []byte) error {
	o.buf = strconv.AppendInt(append(o.buf[:0], framePrefix...), int64(len(data)), 16)
	o.buf = strconv.AppendUint(append(o.buf, ' '), uint64(crc32.Checksum(data, castagnoli)), 16)
	o.buf = append(o.buf, "\r\n"...)
	if len(data) <= maxCopied {
		o.buf, data = append(o.buf, data...), nil
	}
	_, err := file.Write(o.buf)
	if err == nil && data != nil {
		_, err = file.Write(data)
	}
	return err
}

// Sync implements aof.Output. It also closes the complete parts.
func (o *output) Sync() (err error) {
	o.mu.Lock()
	files := o.open
	o.open = files[len(files)-1:]
	o.mu.Unlock()
	last := files[len(files)-1]
	for _, file := range files[:len(files)-1] {
		err = errors.Join(err, file.Sync(), file.Close())
	}
	if last != o.dirSyncedFor {
		o.dirSyncedFor = last
		err = errors.Join(err, o.files.FS.SyncDir(filepath.Dir(o.files.RDB)))
	}
	return errors.Join(err, last.Sync())
}

// Close implements aof.Output.
func (o *output) Close() (err error) {
	for _, file := range o.open {
		err = errors.Join(err, file.Close())
	}
	return err
}
