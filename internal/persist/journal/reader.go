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

// A Part is the intact beginning of a file of the journal.
type Part struct {
	Number int64
	Size   int64 // in the file
	Length int64 // without the CRC annotations
	// Damaged is set if something other than an incomplete write follows.
	Damaged bool
}

// Find returns the parts that continue one another from a position on. It syncs them, because later writes will depend
// on them, and changes nothing.
func (f Files) Find(from Position) (parts []Part, err error) {
	for number := from.Part; ; number++ {
		part, header, err := f.scan(number)
		if errors.Is(err, fs.ErrNotExist) {
			return parts, nil
		}
		if err != nil {
			return nil, err
		}
		var partVersion int
		var id uint64
		var previous int64
		_, err = fmt.Sscanf(header, partFormat, &partVersion, &id, &previous)
		if err := formats.Journal.Check(strconv.Itoa(partVersion)); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Path(number), err)
		}
		if err != nil || id != from.ID || (len(parts) > 0 && previous != parts[len(parts)-1].Length) {
			return parts, nil
		}
		_ = fsys.SyncFile(f.FS, f.Path(number)) // what a failure loses, the checksums reveal
		parts = append(parts, part)
	}
}

// scan checks the writes of a part, and returns the first line of the first one if that is intact.
func (f Files) scan(number int64) (part Part, header string, err error) {
	file, err := f.FS.OpenFile(f.Path(number), os.O_RDONLY, 0)
	if err != nil {
		return part, "", err
	}
	defer file.Close() //nolint:errcheck // the file is only read
	part.Number = number
	in := bufio.NewReaderSize(file, 256<<10)
	for {
		size, length, first, err := readFrame(in, part.Size == 0)
		part.Damaged = errors.Is(err, errDamaged)
		if part.Damaged || err == io.EOF {
			return part, header, nil
		}
		if err != nil {
			return part, "", err
		}
		part.Size += size
		part.Length += length
		header += first
	}
}

var errDamaged = errors.New("damaged")

// readFrame reads one write, and returns its size with and without its annotation. If wantsLine is set, it also returns
// the first line after that. The error is io.EOF if the write is incomplete.
func readFrame(in *bufio.Reader, wantsLine bool) (size, length int64, line string, err error) {
	annotation, err := in.ReadSlice('\n')
	if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
		return 0, 0, "", err
	}
	length, want, ok := parseFrame(annotation)
	if !ok {
		return 0, 0, "", errDamaged
	}
	size = int64(len(annotation)) + length
	var sum uint32
	for left := length; left > 0; {
		chunk, err := in.Peek(int(min(left, int64(in.Size()))))
		if err != nil {
			return 0, 0, "", err
		}
		if wantsLine && left == length {
			line = string(chunk[:bytes.IndexByte(chunk, '\n')+1])
		}
		sum, left = crc32.Update(sum, castagnoli, chunk), left-int64(len(chunk))
		_, _ = in.Discard(len(chunk)) // they are in the buffer
	}
	if sum != want {
		return 0, 0, "", errDamaged
	}
	return size, length, line, nil
}

func parseFrame(annotation []byte) (length int64, sum uint32, ok bool) {
	numbers, ok := bytes.CutPrefix(bytes.TrimSpace(annotation), []byte(framePrefix))
	first, second, _ := bytes.Cut(numbers, []byte(" "))
	size, sizeErr := strconv.ParseUint(string(first), 16, 62)
	crc, crcErr := strconv.ParseUint(string(second), 16, 32)
	return int64(size), uint32(crc), ok && sizeErr == nil && crcErr == nil
}

// Replay passes the commands of a part that Find has returned to h.
func (f Files) Replay(part Part, h *aof.Handler) error {
	file, err := f.FS.OpenFile(f.Path(part.Number), os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // the file is only read
	return aof.Replay(h, io.LimitReader(file, part.Size))
}
