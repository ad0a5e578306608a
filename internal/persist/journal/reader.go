package journal

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"strconv"

	"vermilion/internal/base/formats"
	"vermilion/internal/base/fsys"
	"vermilion/internal/persist/aof"
)

// A Part is the intact beginning of a file of the journal and its ring, up to the last finished frame.
type Part struct {
	Number int64
	Size   int64 // with the CRC annotations
	Length int64 // without them
	// Damaged is set if something other than an incomplete frame follows.
	Damaged bool

	inRing []byte // the last bytes of Size, which the part's own file lacks
}

// Find returns the parts that continue one another from a position on, up to the number last. It syncs them, because
// later writes will depend on them, and changes nothing.
func (f Files) Find(from Position, last int64) (parts []Part, err error) {
	for number := from.Part; number <= last; number++ {
		part, h, err := f.scan(number)
		if errors.Is(err, fs.ErrNotExist) {
			break
		}
		if err != nil {
			return nil, err
		}
		if h.version == 0 || h.id != from.ID || (len(parts) > 0 && h.previous != parts[len(parts)-1].Length) {
			break
		}
		_ = fsys.SyncFile(f.FS, f.Path(number)) // what a failure loses, the checksums reveal
		if len(part.inRing) != 0 {
			_ = fsys.SyncFile(f.FS, f.ringPath(number))
		}
		parts = append(parts, part)
	}
	return parts, nil
}

// header is the first line of a part. Its version is 0 if there is none.
type header struct {
	version  int
	id       uint64
	previous int64
}

func parseHeader(line string) (h header, err error) {
	_, scanErr := fmt.Sscanf(line, partFormat, &h.version, &h.id, &h.previous)
	if err := formats.Journal.Check(strconv.Itoa(h.version)); err != nil || scanErr != nil {
		return header{}, err
	}
	return h, nil
}

// scan checks the frames of a part.
func (f Files) scan(number int64) (part Part, h header, err error) {
	file, err := f.FS.OpenFile(f.Path(number), os.O_RDONLY, 0)
	if err != nil {
		return part, h, err
	}
	defer file.Close() //nolint:errcheck // the file is only read
	info, err := file.Stat()
	if err != nil {
		return part, h, err
	}
	ring, err := f.readRing(number, info.Size())
	if err != nil {
		return part, h, err
	}
	r := frameReader{in: bufio.NewReaderSize(io.MultiReader(file, bytes.NewReader(ring)), 256<<10)}
	for part.Number = number; err == nil; {
		isFirst := r.size == 0
		if !chainsChecksums(h.version) {
			r.sum = 0
		}
		if err = r.next(); err == nil && isFirst {
			h, err = parseHeader(r.firstLine)
		}
		if err == nil && !r.isUnfinished {
			part.Size, part.Length = r.size, r.length
		}
	}
	if err != io.EOF && !errors.Is(err, errDamaged) {
		return Part{}, h, fmt.Errorf("%s: %w", f.Path(number), err)
	}
	part.Damaged = err != io.EOF && r.size <= info.Size() // in the ring, anything may follow
	part.inRing = bytes.Clone(ring[:max(0, part.Size-info.Size())])
	return part, h, nil
}

var errDamaged = errors.New("damaged")

// A frameReader checks one frame after the other.
type frameReader struct {
	in           *bufio.Reader
	size, length int64 // what it has read, with and without the CRC annotations
	sum          uint32
	firstLine    string // of the first frame
	isUnfinished bool   // the last frame
}

// next reads a frame. The error is io.EOF if it is incomplete.
func (r *frameReader) next() error {
	annotation, err := r.in.ReadSlice('\n')
	if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
		return err
	}
	r.size += int64(len(annotation))
	annotation, r.isUnfinished = bytes.CutSuffix(bytes.TrimSpace(annotation), []byte(unfinishedMark))
	left, want, ok := parseFrame(annotation)
	if !ok {
		return errDamaged
	}
	for left > 0 {
		chunk, err := r.in.Peek(int(min(left, int64(r.in.Size()))))
		if err != nil {
			return err
		}
		if r.length == 0 {
			r.firstLine = string(chunk[:bytes.IndexByte(chunk, '\n')+1])
		}
		n := int64(len(chunk))
		r.sum, r.size, r.length, left = crc32.Update(r.sum, castagnoli, chunk), r.size+n, r.length+n, left-n
		_, _ = r.in.Discard(len(chunk)) // they are in the buffer
	}
	if r.sum != want {
		return errDamaged
	}
	return nil
}

func parseFrame(annotation []byte) (length int64, sum uint32, ok bool) {
	numbers, ok := bytes.CutPrefix(annotation, []byte(framePrefix))
	first, second, _ := bytes.Cut(numbers, []byte(" "))
	size, sizeErr := strconv.ParseUint(string(first), 16, 62)
	crc, crcErr := strconv.ParseUint(string(second), 16, 32)
	return int64(size), uint32(crc), ok && sizeErr == nil && crcErr == nil
}

// Replay passes the commands of a part that Find has returned to h. Each transaction among them is complete.
func (f Files) Replay(part Part, h *aof.Handler) error {
	file, err := f.FS.OpenFile(f.Path(part.Number), os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // the file is only read
	inFile := io.LimitReader(file, part.Size-int64(len(part.inRing)))
	return aof.Replay(h, io.MultiReader(inFile, bytes.NewReader(part.inRing)))
}
