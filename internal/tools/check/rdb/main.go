package rdb

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"vermilion/internal/base/version"
	file "vermilion/internal/persist/rdb"
	"vermilion/internal/tools/progress"
)

const usage = `Usage: %s <rdb-file-name>
       %[1]s --stats [--json] [--prefix-separator S] [--top N] <rdb-file-name>
`

// Main runs the tool with the arguments after its name and returns its exit code.
func Main(name string, args []string, stdout, stderr *os.File) int {
	var out io.Writer = stdout
	if !term.IsTerminal(int(stdout.Fd())) { // at a terminal each line appears at once
		buffered := bufio.NewWriter(stdout)
		defer buffered.Flush()
		out = buffered
	}
	if len(args) > 0 && args[0] == "--stats" {
		return statsMain(name, args[1:], out, stderr)
	}
	if len(args) != 1 {
		fmt.Fprintf(stderr, usage, name)
		return 1
	}
	if args[0] == "-v" || args[0] == "--version" {
		fmt.Fprintf(out, "redis-check-rdb v=%s\n", version.Redis)
		return 0
	}
	var bar progress.Bar
	defer bar.End()
	c := checker{out: bar.Wrap(out), progress: bar.Set, visitor: newDuplicates()}
	c.info("Checking RDB file " + args[0])
	f, size, err := open(args[0])
	if err != nil {
		return 1 // as Redis's tool, without a word
	}
	defer f.Close()
	bar.Start(progress.Bytes, size)
	if err := c.check(f); err != nil {
		return 1
	}
	c.looksOK()
	return 0
}

// open opens a file and tells its size, 0 if that is not known.
func open(name string) (f *os.File, size int64, err error) {
	if f, err = os.Open(name); err != nil {
		return nil, 0, err
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		size = info.Size()
	}
	return f, size, nil
}

// Check checks a file that is the beginning of an input, such as the preamble of an AOF, prints to out what
// redis-check-rdb prints, and returns where it ends. Damage has been printed when it returns an error. Meanwhile
// progress is told how many bytes are checked.
func Check(out io.Writer, name string, in io.Reader, progress func(int64)) (end int64, err error) {
	c := checker{out: out, progress: progress, visitor: newDuplicates()}
	c.info("Checking RDB file " + name)
	if err := c.check(in); err != nil {
		return 0, err
	}
	c.looksOK()
	return c.reader.Consumed(), nil
}

// options reads the arguments after --stats.
func (o *statsOptions) options(args []string) error {
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		value := func() string {
			if len(args) == 0 {
				return ""
			}
			v := args[0]
			args = args[1:]
			return v
		}
		switch {
		case arg == "--json":
			o.json = true
		case arg == "--prefix-separator":
			o.separator = value()
			if o.separator == "" {
				return fmt.Errorf("%s needs a separator", arg)
			}
		case arg == "--top":
			if _, err := fmt.Sscan(value(), &o.top); err != nil || o.top < 0 {
				return fmt.Errorf("%s needs a number", arg)
			}
		case strings.HasPrefix(arg, "--") || o.file != "":
			return fmt.Errorf("unknown argument '%s'", arg)
		default:
			o.file = arg
		}
	}
	if o.file == "" {
		return fmt.Errorf("--stats needs a file")
	}
	return nil
}

func statsMain(name string, args []string, out io.Writer, stderr *os.File) int {
	o := statsOptions{separator: ":", top: 10}
	if err := o.options(args); err != nil {
		fmt.Fprintf(stderr, "%s: %v\n"+usage, name, err, name)
		return 1
	}
	f, size, err := open(o.file)
	if err != nil {
		fmt.Fprintf(stderr, "%s: %v\n", name, err)
		return 1
	}
	defer f.Close()
	var bar progress.Bar
	bar.Start(progress.Bytes, size)
	s, err := collect(f, o, bar.Set)
	bar.End()
	if err != nil { // what was there up to the damage is worth knowing
		fmt.Fprintf(stderr, "%s: %s: %v\n", name, o.file, err)
	}
	s.report(out)
	if err != nil {
		return 1
	}
	return 0
}

// readOptions are for checking: values are read as they come, so that damage is found where Redis finds it.
var readOptions = file.ReadOptions{Deep: true, MaxBuffered: -1}
