package aof

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math"
	"os"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/tools/progress"
)

// result is the outcome of a file check that did not abort the program.
type result int

const (
	valid result = iota
	empty
	truncated
	truncatedToTime
)

// source reads the file being checked and tracks the offset.
type source struct {
	in     *bufio.Reader
	offset int64
	eof    bool // a read has reached the end of the file, like C's feof
}

// scan is the state of the check of one file.
type scan struct {
	*checker
	source
	name        string // file name as listed in the manifest or given on the command line
	path        string // full path; as in Redis, some messages show the path and others the name
	isLast      bool   // this is the last file, the only one that may be truncated
	file        *os.File
	itemOffset  int64 // offset of the item being parsed, for error messages
	multiDepth  int   // MULTI nesting depth: 0, 1, or -1 after an unmatched EXEC
	validOffset int64 // offset up to which the file is well-formed
}

// checkFile checks one AOF file, and truncates it if requested. Only the last file may be truncated.
func (c *checker) checkFile(name, path string, isLast, hasPreamble bool) (result, error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return 0, fatalf("Cannot open file %s: %s, aborting...\n", path, logfile.Strerror(err))
	}
	defer f.Close() //nolint:errcheck // the only change is a truncation, which is checked
	info, err := f.Stat()
	if err != nil {
		return 0, fatalf("Cannot stat file: %s, aborting...\n", name)
	}
	if info.Size() == 0 {
		return empty, nil
	}
	s := &scan{checker: c, name: name, path: path, isLast: isLast, file: f}
	c.bar.Start(progress.Bytes, info.Size())
	defer c.bar.End()
	if hasPreamble {
		if err := s.checkPreamble(); err != nil {
			return 0, err
		}
	}
	s.in = bufio.NewReaderSize(f, 1<<20)
	cut, err := s.readRecords()
	if err != nil {
		return 0, err
	}
	if cut {
		return truncatedToTime, nil
	}
	return s.reportAndFix(info.Size())
}

// checkPreamble checks the RDB preamble and seeks past it.
func (s *scan) checkPreamble() error {
	if s.CheckPreamble == nil {
		return fatalf("AOF %s begins with an RDB file, which this program cannot check\n", s.name)
	}
	end, err := s.CheckPreamble(s.path, s.file, s.out, s.bar.Set)
	if err != nil {
		return fatalError("RDB preamble of AOF file is not sane, aborting.\n")
	}
	s.printf("RDB preamble is OK, proceeding with AOF tail...\n")
	if _, err := s.file.Seek(end, io.SeekStart); err != nil {
		return fatalf("Failed to fseek in AOF %s: %s", s.name, logfile.Strerror(err))
	}
	s.offset = end
	return nil
}

// readRecords reads commands and annotations until the end of the file or the first error. It leaves the length of the
// valid prefix in s.validOffset, and any error text in s.failure. It reports whether it truncated the file at a
// timestamp.
func (s *scan) readRecords() (truncated bool, err error) {
	for {
		if s.multiDepth == 0 {
			s.validOffset = s.offset
		}
		s.bar.Set(s.offset)
		first, err := s.in.Peek(1)
		if err == io.EOF {
			s.eof = true
			return false, nil
		}
		if err != nil {
			return false, fatalf("Failed to read from AOF %s, aborting...\n", s.name)
		}
		switch first[0] {
		case '#':
			if truncated, err := s.readAnnotation(); truncated || err != nil {
				return truncated, err
			}
		case '*':
			if !s.readCommand() {
				return false, nil
			}
		default:
			s.printf("AOF %s format error\n", s.name)
			return false, nil
		}
	}
}

// annotationLimit is the maximum number of bytes read for an annotation.
const annotationLimit = 1023

// readAnnotation reads an annotation line. If the annotation is a timestamp later than the argument of
// --truncate-to-timestamp, readAnnotation truncates the file just before that line.
func (s *scan) readAnnotation() (truncated bool, err error) {
	at := s.offset
	s.itemOffset = at
	line := s.readLine(annotationLimit)
	if line == nil {
		return false, fatalf("Failed to read annotations from AOF %s, aborting...\n", s.path)
	}
	stamp, isTime := strings.CutPrefix(string(line), "#TS:")
	if s.truncateAt == 0 || !isTime {
		return false, nil
	}
	time, rest, inRange := strtol(stamp)
	if !inRange || !strings.HasPrefix(rest, "\r") {
		return false, fatalError("Invalid timestamp annotation\n")
	}
	switch {
	case time <= s.truncateAt:
		return false, nil
	case at == 0:
		return false, fatalf("AOF %s has nothing before timestamp %d, aborting...\n", s.path, s.truncateAt)
	case !s.isLast:
		return false, fatalf("Failed to truncate AOF %s to timestamp %d to offset %d because it is not the last "+
			"file.\n"+
			"If you insist, please delete all files after this file according to the manifest "+
			"file and delete the corresponding records in manifest file manually. Then re-run redis-check-aof.\n",
			s.path, s.truncateAt, at)
	}
	if s.file.Truncate(at) != nil {
		return false, fatalf("Failed to truncate AOF %s to timestamp %d\n", s.path, s.truncateAt)
	}
	return true, nil
}

// reportAndFix prints the result, and truncates the file if --fix is set and the user confirms.
func (s *scan) reportAndFix(size int64) (result, error) {
	if s.eof && s.multiDepth != 0 && s.failure == "" {
		s.fail("Reached EOF before reading EXEC for MULTI")
	}
	if s.failure != "" {
		s.printf("%s\n", s.failure)
	}
	bad := size - s.validOffset
	if bad == 0 && s.truncateAt != 0 {
		s.printf("Truncate nothing in AOF %s to timestamp %d\n", s.name, s.truncateAt)
		return valid, nil
	}
	s.printf("AOF analyzed: filename=%s, size=%d, ok_up_to=%d, ok_up_to_line=%d, diff=%d\n",
		s.name, size, s.validOffset, s.line, bad)
	switch {
	case bad <= 0:
		return valid, nil
	case !s.fix:
		return 0, fatalf("AOF %s is not valid. Use the --fix option to try fixing it.\n", s.name)
	case !s.isLast:
		return 0, fatalf("Failed to truncate AOF %s because it is not the last file\n", s.name)
	}
	s.printf("This will shrink the AOF %s from %d bytes, with %d bytes, to %d bytes\n", s.name, size, bad,
		s.validOffset)
	s.printf("Continue? [y/N]: ")
	var answer [1]byte
	if _, err := io.ReadFull(s.In, answer[:]); err != nil || answer[0]|0x20 != 'y' {
		return 0, fatalError("Aborting...\n")
	}
	if s.file.Truncate(s.validOffset) != nil {
		return 0, fatalf("Failed to truncate AOF %s\n", s.name)
	}
	return truncated, nil
}

// maxFailure is the maximum length of an error message, as in Redis.
const maxFailure = 1023

// fail records an error at the current offset. As in Redis, the text ends at the first NUL byte.
func (c *scan) fail(format string, args ...any) {
	text, _, _ := strings.Cut(fmt.Sprintf(format, args...), "\x00")
	c.failure = fmt.Sprintf("0x%16x: %s", c.itemOffset, text[:min(len(text), maxFailure)])
}

// readCommand reads one command and reports whether it is well-formed.
func (s *scan) readCommand() bool {
	count, ok := s.readNumber('*')
	if !ok {
		return false
	}
	for i := range count {
		head, ok := s.readArgument()
		if !ok {
			return false
		}
		if i == 0 && !s.trackMulti(head) {
			return false
		}
	}
	return true
}

// trackMulti updates the MULTI nesting depth for a command, and reports whether the nesting is valid. head is the start
// of the command name.
func (s *scan) trackMulti(head []byte) bool {
	name, _, _ := bytes.Cut(head, []byte{0})
	switch {
	case bytes.EqualFold(name, []byte("multi")):
		s.multiDepth++
		if s.multiDepth != 1 {
			s.fail("Unexpected MULTI in AOF %s", s.path)
			return false
		}
	case bytes.EqualFold(name, []byte("exec")):
		s.multiDepth--
		if s.multiDepth != 0 {
			s.fail("Unexpected EXEC in AOF %s", s.path)
			return false
		}
	}
	return true
}

// numberLimit is the maximum number of bytes read for a line that holds a number.
const numberLimit = 127

// readNumber reads a line that consists of the given prefix byte and a number.
func (s *scan) readNumber(prefix byte) (n int64, ok bool) {
	s.itemOffset = s.offset
	line := s.readLine(numberLimit)
	if line == nil {
		return 0, false
	}
	if line[0] != prefix {
		s.fail("Expected prefix '%c', got: '%s'", prefix, line[:1])
		return 0, false
	}
	n, rest, _ := strtol(string(line[1:]))
	return n, s.expectCRLF([]byte(rest))
}

// expectCRLF reports whether b starts with \r\n, and records an error if not.
func (s *scan) expectCRLF(b []byte) bool {
	if bytes.HasPrefix(b, []byte("\r\n")) {
		s.line++
		return true
	}
	var got [2]int8
	for i := range min(2, len(b)) {
		got[i] = int8(b[i]) // Redis prints these bytes as signed chars, so 0x80 appears as ffffff80
	}
	s.fail("Expected \\r\\n, got: %02x%02x", uint32(got[0]), uint32(got[1]))
	return false
}

// headLength is the number of leading bytes kept from each argument, enough to recognize MULTI and EXEC.
const headLength = 8

// readArgument reads an argument and returns its first headLength bytes.
func (s *scan) readArgument() (head []byte, ok bool) {
	length, ok := s.readNumber('$')
	if !ok {
		return nil, false
	}
	if length < 0 || length > math.MaxInt64-2 {
		s.fail("Expected to read string of %d bytes, which is not in the suitable range", length)
		return nil, false
	}
	s.itemOffset = s.offset
	if peeked, _ := s.in.Peek(int(min(headLength, length))); len(peeked) > 0 {
		head = append(head, peeked...)
	}
	got, err := s.in.Discard(int(min(length, math.MaxInt)))
	tail := make([]byte, 0, 2)
	for err == nil && len(tail) < 2 {
		var b byte
		if b, err = s.in.ReadByte(); err == nil {
			tail = append(tail, b)
		}
	}
	s.offset += int64(got + len(tail))
	if err != nil {
		s.eof = true
		s.fail("Expected to read %d bytes, got %d bytes", length+2, got+len(tail))
		return nil, false
	}
	return head, s.expectCRLF(tail)
}

// readLine reads a line of at most limit bytes. It returns nil at the end of the file.
func (s *source) readLine(limit int) []byte {
	line, err := readLine(s.in, limit)
	s.offset += int64(len(line))
	if err != nil {
		s.eof = true
		return nil
	}
	return line
}

// strtol parses a decimal number like C's strtol, stopping at a NUL byte, and returns the unparsed rest.
func strtol(s string) (n int64, rest string, inRange bool) {
	s, _, _ = strings.Cut(s, "\x00")
	digits := strings.TrimLeft(s, " \t\n\v\f\r")
	negative := strings.HasPrefix(digits, "-")
	if negative || strings.HasPrefix(digits, "+") {
		digits = digits[1:]
	}
	i := 0
	inRange = true
	for ; i < len(digits) && digits[i] >= '0' && digits[i] <= '9'; i++ {
		d := int64(digits[i] - '0')
		if n < (math.MinInt64+d)/10 { // n holds the negated value, because MinInt64 has no positive counterpart
			inRange = false
		}
		n = 10*n - d
	}
	if i == 0 {
		return 0, s, true
	}
	if !negative && n == math.MinInt64 {
		inRange = false
	}
	switch {
	case !inRange && negative:
		n = math.MinInt64
	case !inRange:
		n = math.MaxInt64
	case !negative:
		n = -n
	}
	return n, digits[i:], inRange
}
