package aof

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/base/version"
	persist "vermilion/internal/persist/aof"
	"vermilion/internal/persist/journal"
	"vermilion/internal/tools/progress"
)

const usage = "Usage: %s [--fix|--truncate-to-timestamp $timestamp] <file.manifest|file.aof>\n"

const help = `
Checks an append-only file, or all files of a manifest, and exits with status 0 if they are valid.

  --fix                      cut off the last file at its first error, after asking
  --truncate-to-timestamp T  cut off the writes after the Unix time T; needs a file written with aof-timestamp-enabled
`

// Program is one run of redis-check-aof.
type Program struct {
	Args []string // includes the program name
	In   io.Reader
	Out  io.Writer
	// CheckPreamble checks the RDB data at the start of r and returns the offset where it ends. It writes
	// redis-check-rdb's output for the named file to w, and calls onProgress with the number of bytes checked. If
	// CheckPreamble is nil, files with a preamble are rejected.
	CheckPreamble func(name string, r io.Reader, w io.Writer, onProgress func(int64)) (end int64, err error)
}

// Run runs the program and returns its exit code.
func (p *Program) Run() (code int) {
	if len(p.Args) == 2 {
		switch p.Args[1] {
		case "-v", "--version":
			fmt.Fprintf(p.Out, "redis-check-aof v=%s %s\n", version.Redis, version.Field)
			return 0
		case "-h", "--help":
			fmt.Fprintf(p.Out, usage+help, p.Args[0])
			return 0
		}
	}
	c := checker{Program: p, line: 1}
	c.out = c.bar.Wrap(p.Out)
	if err := c.run(); err != nil {
		fmt.Fprint(c.out, err.Error())
		return 1
	}
	return 0
}

// fatalError is an error that ends the program. Its text is printed verbatim.
type fatalError string

func (s fatalError) Error() string { return string(s) }

func fatalf(format string, args ...any) error { return fatalError(fmt.Sprintf(format, args...)) }

// checker is the state of a run.
type checker struct {
	*Program
	out        io.Writer
	fix        bool
	truncateAt int64  // --truncate-to-timestamp; 0 if not given
	line       int64  // current line number, starting at 1 and counted across all files
	failure    string // the error found in the current file
	bar        progress.Bar
}

func (c *checker) printf(format string, args ...any) {
	fmt.Fprintf(c.out, format, args...)
}

func (c *checker) run() error {
	name, err := c.parseArgs()
	if err != nil {
		return err
	}
	if journal.IsRing(name) { // --fix would cut off acknowledged writes
		return fatalf("%s is the ring of a journal, which only the server can read. Its next start empties it.\n", name)
	}
	manifest, err := isManifest(name)
	if err != nil {
		return err
	}
	if manifest {
		return c.checkMultiPart(name)
	}
	hasPreamble, err := isRDB(name)
	if err != nil {
		return err
	}
	return c.checkOldStyle(name, hasPreamble)
}

// parseArgs parses the command line and returns the file name.
func (c *checker) parseArgs() (name string, err error) {
	switch args := c.Args[1:]; {
	case len(args) == 1:
		return args[0], nil
	case len(args) == 2 && args[0] == "--fix":
		c.fix = true
		return args[1], nil
	case len(args) == 3 && args[0] == "--truncate-to-timestamp":
		n, rest, inRange := strtol(args[1])
		if rest != "" || !inRange {
			return "", fatalError("Invalid timestamp, aborting...\n")
		}
		c.truncateAt = n
		return args[2], nil
	}
	return "", fatalf(usage, c.Args[0])
}

// open opens a file for reading and returns its size.
func open(name string) (f *os.File, size int64, err error) {
	f, err = os.Open(name)
	if err != nil {
		return nil, 0, fatalf("Cannot open file %s: %s\n", name, logfile.Strerror(err))
	}
	info, err := f.Stat()
	if err != nil {
		_ = f.Close() // the file is only read
		return nil, 0, fatalf("Cannot stat file: %s\n", name)
	}
	return f, info.Size(), nil
}

// isManifest reports whether the first non-comment line of the file looks like a manifest line. Like Redis, it reads
// lines in chunks of 1024 bytes.
func isManifest(name string) (bool, error) {
	f, size, err := open(name)
	if err != nil {
		return false, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	if size == 0 {
		return false, nil
	}
	in := bufio.NewReaderSize(f, 1<<16)
	for {
		line, err := readLine(in, 1024)
		switch {
		case err == io.EOF:
			return false, nil
		case err != nil:
			return false, fatalf("Cannot read file: %s\n", name)
		case line[0] != '#':
			return bytes.HasPrefix(line, []byte("file")), nil
		}
	}
}

// readLine reads a line including its newline, stopping early after limit bytes. It returns an error only if no bytes
// were read.
func readLine(in *bufio.Reader, limit int) (line []byte, err error) {
	for len(line) < limit {
		b, err := in.ReadByte()
		if err != nil {
			if len(line) > 0 {
				return line, nil
			}
			return nil, err
		}
		line = append(line, b)
		if b == '\n' {
			break
		}
	}
	return line, nil
}

// isRDB reports whether the file starts with an RDB header.
func isRDB(name string) (bool, error) {
	f, _, err := open(name)
	if err != nil {
		return false, err
	}
	defer f.Close()    //nolint:errcheck // the file is only read
	var header [8]byte // a shorter file cannot hold an RDB header
	if _, err := io.ReadFull(f, header[:]); err != nil {
		return false, nil
	}
	return persist.BeginsWithRDB(header[:]), nil
}

// checkOldStyle checks a single-file AOF, the format used before Redis 7.0.
func (c *checker) checkOldStyle(name string, hasPreamble bool) error {
	c.printf("Start checking Old-Style AOF\n")
	result, err := c.checkFile(name, name, true, hasPreamble)
	if err != nil {
		return err
	}
	c.report("AOF", name, result)
	return nil
}

// report prints the outcome of a file check.
func (c *checker) report(kind, name string, result result) {
	switch result {
	case valid:
		c.printf("%s %s is valid\n", kind, name)
	case empty:
		c.printf("%s %s is empty\n", kind, name)
	case truncatedToTime:
		c.printf("Successfully truncated AOF %s to timestamp %d\n", name, c.truncateAt)
	case truncated:
		c.printf("Successfully truncated AOF %s\n", name)
	}
}

// checkMultiPart checks a manifest and the files it names.
func (c *checker) checkMultiPart(name string) error {
	c.printf("Start checking Multi Part AOF\n")
	m, err := loadManifest(name)
	if err != nil {
		return err
	}
	dir := dirname(name)
	if m.Base != nil {
		path := dir + "/" + m.Base.Name
		hasPreamble, err := isRDB(path)
		if err != nil {
			return err
		}
		format := "RESP"
		if hasPreamble {
			format = "RDB"
		}
		c.printf("Start to check BASE AOF (%s format).\n", format)
		result, err := c.checkFile(m.Base.Name, path, len(m.Incr) == 0, hasPreamble)
		if err != nil {
			return err
		}
		c.report("BASE AOF", m.Base.Name, result)
	}
	if len(m.Incr) > 0 {
		c.printf("Start to check INCR files.\n")
	}
	for i, info := range m.Incr {
		result, err := c.checkFile(info.Name, dir+"/"+info.Name, i == len(m.Incr)-1, false)
		if err != nil {
			return err
		}
		c.report("INCR AOF", info.Name, result)
	}
	c.printf("All AOF files and manifest are valid\n")
	return nil
}

// loadManifest parses the manifest. As in Redis, errors are formatted as server log lines.
func loadManifest(name string) (persist.Manifest, error) {
	f, _, err := open(name)
	if err != nil {
		return persist.Manifest{}, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	m, err := persist.ParseManifest(f)
	var bad *persist.ManifestError
	if !errors.As(err, &bad) {
		return m, err
	}
	var text strings.Builder
	for _, line := range bad.LogLines() {
		fmt.Fprintf(&text, "%d:C %s # %s\n", os.Getpid(), time.Now().Format("02 Jan 2006 15:04:05.000"), line)
	}
	return m, fatalError(text.String())
}

// dirname mimics C's dirname. It returns the part before the last slash, ignoring trailing slashes.
func dirname(name string) string {
	name = strings.TrimRight(name, "/")
	slash := strings.LastIndexByte(name, '/')
	if slash < 0 {
		return "."
	}
	if dir := strings.TrimRight(name[:slash], "/"); dir != "" {
		return dir
	}
	return "/"
}
