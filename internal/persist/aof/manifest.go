package aof

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/words"
)

// Type is the role of a file in a manifest.
type Type byte

// The file types.
const (
	Base    Type = 'b' // the data as of the last rewrite
	History Type = 'h' // superseded by a rewrite, and to be removed
	Incr    Type = 'i' // writes made after the base
)

// Info describes one file, and corresponds to one line of a manifest.
type Info struct {
	Name string // file name without a directory
	Seq  int64  // sequence number, also part of the name; incr files are replayed in this order
	Type Type
	// Start and End are the replication offsets at which an incr file starts and ends. End is known only if the file
	// was closed cleanly.
	Start, End Offset
}

// Offset is an optional replication offset in a manifest.
type Offset struct {
	At    int64
	Known bool
}

// Manifest lists the files of a multi-part AOF: a base file, and incremental (incr) files with the later writes.
type Manifest struct {
	Base    *Info // nil if there is no base file
	History []Info
	Incr    []Info // in ascending order of Seq
}

// ManifestError describes an invalid manifest.
type ManifestError struct {
	Line   int    // number of the invalid line; 0 if the error is not about the content of a line
	Text   string // the line, without surrounding white space
	Reason string // in Redis's wording
}

func (e *ManifestError) Error() string {
	if e.Line == 0 {
		return e.Reason
	}
	return fmt.Sprintf("AOF manifest line %d, '%s': %s", e.Line, e.Text, e.Reason)
}

// LogLines returns the lines that Redis logs about the error, in order.
func (e *ManifestError) LogLines() []string {
	lines := []string{"\n*** FATAL AOF MANIFEST FILE ERROR ***\n"}
	if e.Line != 0 {
		lines = append(lines,
			fmt.Sprintf("Reading the manifest file, at line %d\n", e.Line),
			fmt.Sprintf(">>> '%s'\n", e.Text))
	}
	return append(lines, e.Reason+"\n")
}

// maxManifestLine is the maximum length of a manifest line in bytes, including the newline.
const maxManifestLine = 1024

// ParseManifest reads a manifest. Errors are of type *ManifestError.
func ParseManifest(r io.Reader) (Manifest, error) {
	var m Manifest
	in := bufio.NewReaderSize(r, maxManifestLine)
	for number := 1; ; number++ {
		line, err := in.ReadSlice('\n')
		if err == io.EOF && len(line) == 0 {
			if number == 1 {
				return m, &ManifestError{Reason: "Found an empty AOF manifest"}
			}
			return m, nil
		}
		if err != nil && err != io.EOF && !errors.Is(err, bufio.ErrBufferFull) {
			return m, &ManifestError{Reason: "Read AOF manifest failed"}
		}
		if line[0] == '#' {
			continue
		}
		// As in Redis, a zero byte ends the line.
		text, _, _ := strings.Cut(string(line), "\x00")
		if !strings.HasSuffix(text, "\n") {
			return m, &ManifestError{Reason: "The AOF manifest file contains too long line"}
		}
		text = strings.Trim(text, " \t\r\n")
		if reason := m.add(text); reason != "" {
			return m, &ManifestError{number, text, reason}
		}
	}
}

// add parses a line and adds its file to m. If the line is invalid, add returns the reason; otherwise it returns "".
func (m *Manifest) add(line string) (reason string) {
	const invalid = "Invalid AOF manifest file format"
	words, ok := words.Strings(line)
	// Unknown key-value pairs are allowed, for forward compatibility.
	if !ok || len(words) < 6 || len(words)%2 != 0 {
		return invalid
	}
	var info Info
	hasName := false
	for i := 0; i < len(words); i += 2 {
		value, _, _ := strings.Cut(words[i+1], "\x00")
		switch strings.ToLower(words[i]) {
		case "file":
			if strings.ContainsAny(value, `/\`) {
				return "File can't be a path, just a filename"
			}
			info.Name, hasName = value, true
		case "seq":
			info.Seq = leadingInt(value)
		case "type":
			info.Type = 0
			if value != "" {
				info.Type = Type(value[0])
			}
		case "startoffset":
			info.Start = parseOffset(value)
		case "endoffset":
			info.End = parseOffset(value)
		}
	}
	if !hasName || info.Seq == 0 || info.Type == 0 {
		return invalid
	}
	return m.insert(info)
}

func (m *Manifest) insert(info Info) (reason string) {
	switch info.Type {
	case Base:
		if m.Base != nil {
			return "Found duplicate base file information"
		}
		m.Base = &info
	case History:
		m.History = append(m.History, info)
	case Incr:
		if last := m.last(); info.Seq <= 0 || (last != nil && info.Seq <= last.Seq) {
			return "Found a non-monotonic sequence number"
		}
		m.Incr = append(m.Incr, info)
	default:
		return "Unknown AOF file type"
	}
	return ""
}

// leadingInt parses a number like C's atoll: optional white space, an optional sign, and digits. Trailing text is
// ignored, and values out of range are clamped.
func leadingInt(s string) int64 {
	s = strings.TrimLeft(s, " \t\n\v\f\r")
	end := 0
	if end < len(s) && (s[end] == '-' || s[end] == '+') {
		end++
	}
	for end < len(s) && s[end] >= '0' && s[end] <= '9' {
		end++
	}
	n, _ := strconv.ParseInt(s[:end], 10, 64) // clamps on overflow, and returns 0 if there are no digits
	return n
}

// parseOffset parses a replication offset, where -1 means unknown.
func parseOffset(value string) Offset {
	at := leadingInt(value)
	return Offset{at, at != -1}
}

// Append appends the text of the manifest to dst, listing the base, history and incr files in that order.
func (m *Manifest) Append(dst []byte) []byte {
	if m.Base != nil {
		dst = m.Base.append(dst)
	}
	for _, info := range m.History {
		dst = info.append(dst)
	}
	for _, info := range m.Incr {
		dst = info.append(dst)
	}
	return dst
}

func (i Info) append(dst []byte) []byte {
	dst = append(dst, "file "...)
	if needsQuotes(i.Name) {
		dst = words.AppendQuoted(dst, i.Name)
	} else {
		dst = append(dst, i.Name...)
	}
	dst = append(dst, " seq "...)
	dst = strconv.AppendInt(dst, i.Seq, 10)
	dst = append(dst, " type "...)
	dst = append(dst, byte(i.Type))
	if i.Start.Known { // an end offset is useless without a start offset
		dst = strconv.AppendInt(append(dst, " startoffset "...), i.Start.At, 10)
		if i.End.Known {
			dst = strconv.AppendInt(append(dst, " endoffset "...), i.End.At, 10)
		}
	}
	return append(dst, '\n')
}

// needsQuotes reports whether name must be quoted to be parsed back unchanged.
func needsQuotes(name string) bool {
	for i := 0; i < len(name); i++ {
		if c := name[i]; c <= ' ' || c > '~' || c == '"' || c == '\'' || c == '\\' {
			return true
		}
	}
	return name == ""
}

// clone returns a deep copy of m.
func (m *Manifest) clone() Manifest {
	c := Manifest{History: slices.Clone(m.History), Incr: slices.Clone(m.Incr)}
	if m.Base != nil {
		base := *m.Base
		c.Base = &base
	}
	return c
}

// last returns the current incr file, or nil if there is none.
func (m *Manifest) last() *Info {
	if len(m.Incr) == 0 {
		return nil
	}
	return &m.Incr[len(m.Incr)-1]
}

func (m *Manifest) empty() bool { return m.Base == nil && len(m.Incr) == 0 }

// files returns the files to load, in order.
func (m *Manifest) files() []Info {
	if m.Base == nil {
		return m.Incr
	}
	return append([]Info{*m.Base}, m.Incr...)
}

// newBase marks the current base file as History and adds a new base file to m. The new file never gets the name of a
// History file, because those files are about to be removed.
func (m *Manifest) newBase(filename string, isRDB bool) Info {
	format := ".aof"
	if isRDB {
		format = ".rdb"
	}
	seq := int64(0)
	if m.Base != nil {
		seq = m.Base.Seq
		m.moveToHistory(*m.Base)
	}
	seq = m.unusedSeq(seq, func(seq int64) string { return numberedName(filename, seq, ".base", format) })
	m.Base = &Info{Name: numberedName(filename, seq, ".base", format), Seq: seq, Type: Base}
	return *m.Base
}

// moveToHistory lists a file as superseded.
func (m *Manifest) moveToHistory(info Info) {
	info.Type = History
	m.History = slices.Insert(m.History, 0, info)
}

// newIncr lists a new incr file that starts at the given replication offset.
func (m *Manifest) newIncr(filename string, startOffset int64) Info {
	seq := int64(0)
	if last := m.last(); last != nil {
		seq = last.Seq
	}
	seq = m.unusedSeq(seq, func(seq int64) string { return numberedName(filename, seq, ".incr", ".aof") })
	info := Info{Name: numberedName(filename, seq, ".incr", ".aof"), Seq: seq, Type: Incr,
		Start: Offset{startOffset, true}}
	m.Incr = append(m.Incr, info)
	return info
}

// unusedSeq returns the first sequence number above seq whose file name is not in the history.
func (m *Manifest) unusedSeq(seq int64, name func(int64) string) int64 {
	if seq < 0 || seq == math.MaxInt64 {
		seq = 0
	}
	for {
		seq++
		taken := slices.ContainsFunc(m.History, func(h Info) bool { return h.Name == name(seq) })
		if !taken {
			return seq
		}
	}
}

// retire moves the incr files with sequence numbers below seq to the history.
func (m *Manifest) retire(seq int64) {
	keep := slices.IndexFunc(m.Incr, func(i Info) bool { return i.Seq >= seq })
	if keep < 0 {
		keep = len(m.Incr)
	}
	for i := keep - 1; i >= 0; i-- {
		m.moveToHistory(m.Incr[i])
	}
	m.Incr = slices.Clone(m.Incr[keep:])
}

func numberedName(filename string, seq int64, kind, format string) string {
	return filename + "." + strconv.FormatInt(seq, 10) + kind + format
}

// tempPrefix is the prefix of files that are not yet part of the AOF.
const tempPrefix = "temp-"

func manifestName(filename string) string     { return filename + ".manifest" }
func tempManifestName(filename string) string { return tempPrefix + filename + ".manifest" }
func tempIncrName(filename string) string     { return tempPrefix + filename + ".incr" }
