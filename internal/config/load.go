package config

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/base/words"
)

// A Directive is a line of the configuration that is no parameter: sentinel, user, loadmodule,
// rename-command, or a module's name.with.dot.
type Directive struct {
	Words []string // the first in lower case
	Line  int      // in its file, from 1
	Text  string   // as written, without surrounding white space

	Included bool // it stands in an included file
}

// A FileError is a configuration that cannot be used.
type FileError struct {
	Line   int    // from 1; 0 when it is not about a line
	Text   string // the line
	Reason string
}

// Error tells the line and the reason.
func (e *FileError) Error() string {
	if e.Line == 0 {
		return e.Reason
	}
	return fmt.Sprintf("configuration line %d %q: %s", e.Line, e.Text, e.Reason)
}

// Report is what redis-server writes to standard error before it exits with status 1.
func (e *FileError) Report() string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n*** FATAL CONFIG FILE ERROR (Redis %s) ***\n", RedisVersion)
	if e.Line != 0 {
		fmt.Fprintf(&b, "Reading the configuration file, at line %d\n>>> '%s'\n", e.Line, e.Text)
	}
	b.WriteString(e.Reason + "\n")
	return b.String()
}

// An OpenError is a configuration file that cannot be opened. redis-server logs its text as a warning and
// exits with status 1.
type OpenError struct {
	Path string
	Err  error
}

func (e *OpenError) Error() string {
	return fmt.Sprintf("Fatal error, can't open config file '%s': %s", e.Path, logfile.Strerror(e.Err))
}

// Unwrap returns the system's error.
func (e *OpenError) Unwrap() error { return e.Err }

// Load reads the configuration that a command line asks for: a file, standard input and options, in this
// order, each overriding what came before. args is the whole command line, the program's name first;
// options like --version that are no configuration are the caller's business and must not be in it.
//
// The error is a *FileError or an *OpenError. The Config that comes with it is not complete, but tells where
// to log.
func Load(args []string, h Host) (*Config, error) {
	c := defaultsFor(IsSentinel(args))
	c.Host = h
	c.ExecArgv = append([]string(nil), args...)
	c.startDir = c.Dir()
	if len(args) < 2 {
		return c, nil
	}
	cl := parseCommandLine(args)
	if cl.file {
		c.ConfigFile = c.absolute(args[1])
		c.ExecArgv[1] = c.ConfigFile
	}
	return c, newLoader(c).load(cl)
}

// defaultsFor are the defaults of a server or of a Sentinel.
func defaultsFor(sentinel bool) *Config {
	c := Defaults()
	c.Sentinel = sentinel
	if sentinel {
		c.Port = 26379
		c.ProtectedMode = false
	}
	return c
}

// loader reads one configuration.
type loader struct {
	c *Config

	// saveSeen: a save line was read, so that the next one adds to it.
	saveSeen bool
	// included: an included file has ended. As in Redis, save lines after it replace the list.
	included bool
	depth    int
	given    map[*Param]bool // the parameters that a line has set
}

func newLoader(c *Config) *loader { return &loader{c: c, given: map[*Param]bool{}} }

// maxIncludes bounds how deep files include each other. Redis has no bound: a file that includes itself
// makes it run out of stack or file descriptors.
const maxIncludes = 100

func (l *loader) load(cl commandLine) error {
	var all strings.Builder
	if cl.file {
		text, err := l.c.readConfig(l.c.ConfigFile)
		if err != nil {
			return err
		}
		all.WriteString(text)
	}
	if cl.stdin {
		l.c.warn("Reading config from stdin")
		if l.c.Host.Stdin != nil {
			text, err := io.ReadAll(l.c.Host.Stdin)
			if err != nil {
				return &OpenError{"-", err}
			}
			all.WriteString(dropZeros(string(text)))
		}
	}
	all.WriteString("\n" + cl.options)
	return l.parse(all.String())
}

// readConfig reads a file, or all files that a pattern matches one after the other; none are no error. A
// directory reads as empty, as it does with C's stdio.
func (c *Config) readConfig(path string) (string, error) {
	paths := []string{path}
	if strings.ContainsAny(path, "*?[") {
		paths = expandPattern(c.at(path))
	}
	var all strings.Builder
	for _, p := range paths {
		f, err := os.Open(c.at(p))
		if err != nil {
			return "", &OpenError{p, err}
		}
		// What was read before an error counts, as with fgets.
		text, _ := io.ReadAll(f)
		f.Close()
		all.WriteString(dropZeros(string(text)))
	}
	return all.String(), nil
}

// at is where a relative path lies if the working directory is not the process's own.
func (c *Config) at(path string) string {
	if c.Host.Getwd == nil || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(c.Dir(), path)
}

// dropZeros removes each zero byte with the rest of its line and the line break, because C's fgets reads
// lines and C's strings end at zeros.
func dropZeros(text string) string {
	for {
		before, after, found := strings.Cut(text, "\x00")
		if !found {
			return text
		}
		_, after, _ = strings.Cut(after, "\n")
		text = before + after
	}
}

// parse carries out the lines of text, then checks what lines together must keep.
func (l *loader) parse(text string) error {
	l.included = false
	for i, line := range strings.Split(text, "\n") {
		line = strings.Trim(line, " \t\r\n")
		if err := l.line(line, i+1); err != nil {
			var open *OpenError
			var nested *FileError
			if errors.As(err, &open) || errors.As(err, &nested) {
				return err
			}
			return &FileError{i + 1, line, err.Error()}
		}
	}
	l.included = true
	if l.depth == 0 && l.c.Compatibility == ValkeyCompatible {
		l.defaultsOfValkey()
	}
	return l.check()
}

// defaultsOfValkey is for the parameters that no line has set.
func (l *loader) defaultsOfValkey() {
	for _, p := range l.c.params {
		if p.ValkeyDefault != "" && !l.given[p] {
			_, _ = p.set([]string{p.ValkeyDefault}) // a default is never refused
		}
	}
}

func (l *loader) check() error {
	c := l.c
	if c.Logfile != "" {
		f, err := os.OpenFile(c.at(c.Logfile), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
		if err != nil {
			return &FileError{Reason: "Can't open the log file: " + logfile.Strerror(err)}
		}
		f.Close()
	}
	if c.ClusterEnabled && c.Replicaof.Host != "" {
		return &FileError{Reason: "replicaof directive not allowed in cluster mode"}
	}
	c.clampHz()
	return nil
}

// line carries out one line.
func (l *loader) line(line string, number int) error {
	if line == "" || line[0] == '#' {
		return nil
	}
	words, ok := words.Strings(line)
	if !ok {
		return reason("Unbalanced quotes in configuration line")
	}
	if len(words) == 0 {
		return nil
	}
	words[0] = lower(words[0])
	if e := l.c.lookup(words[0]); e != nil {
		return l.param(e.Param, words[1:])
	}
	return l.directive(Directive{words, number, line, l.depth > 0})
}

func (l *loader) param(p *Param, args []string) error {
	switch {
	case !p.Flags.Has(MultiArg):
		if len(args) != 1 {
			return errArgCount
		}
	case len(args) == 1 && args[0] != "":
		// All words in one, like "save" "3600 1"; unbalanced quotes in it are no words at all.
		args, _ = words.Strings(args[0])
	}
	if v, ok := p.val.(saveValue); ok {
		return l.save(v, args)
	}
	l.given[p] = true
	_, err := p.set(args)
	return err
}

// save adds to the list, but for the first line, which replaces the defaults.
func (l *loader) save(v saveValue, args []string) error {
	points, none, err := parseSave(args)
	if err != nil {
		return err
	}
	if none || l.included || !l.saveSeen {
		v.c.Save = nil
	}
	if !l.included {
		l.saveSeen = true
	}
	v.c.Save = append(v.c.Save, points...)
	return nil
}

// obsolete are parameters of older versions that are read over, when they have one value.
var obsolete = []string{
	"list-max-ziplist-entries", "list-max-ziplist-value", "lua-replicate-commands", "io-threads-do-reads",
	"events-per-io-thread",
}

// directive carries out or notes a line that is no parameter.
func (l *loader) directive(d Directive) error {
	n := len(d.Words)
	switch name := d.Words[0]; {
	case n == 2 && slices.Contains(obsolete, name):
		return nil
	case name == "include" && n == 2:
		return l.include(d.Words[1])
	case name == "rename-command" && n == 3:
		if rename := l.c.Host.RenameCommand; rename != nil {
			if err := rename(d.Words[1], d.Words[2]); err != nil {
				return err
			}
		}
	case (name == "user" || name == "role") && n >= 2:
		if declare := l.c.Host.ACL; declare != nil {
			if bad, err := declare(d.Words); err != nil {
				return reason(fmt.Sprintf("Error in %s declaration '%s': %v", name, d.Words[bad], err))
			}
		}
	case name == "loadmodule" && n >= 2:
	case strings.Contains(name, ".") && n >= 2:
	case name == "sentinel":
		if n == 1 { // the option --sentinel, which has had its effect
			return nil
		}
		if !l.c.Sentinel {
			return reason("sentinel directive while not in sentinel mode")
		}
	default:
		return reason("Bad directive or wrong number of arguments")
	}
	l.c.Directives = append(l.c.Directives, d)
	return nil
}

func (l *loader) include(path string) error {
	l.depth++
	if l.depth > maxIncludes {
		return reason("Too many nested includes")
	}
	defer func() { l.depth-- }()
	if l.c.includes == nil {
		l.c.includes = map[string]string{}
	}
	l.c.includes[path] = l.c.absolute(path)
	text, err := l.c.readConfig(path)
	if err != nil {
		return err
	}
	return l.parse(text)
}

// lower is tolower of the C locale: ASCII only.
func lower(s string) string {
	b := []byte(s)
	for i, c := range b {
		if c >= 'A' && c <= 'Z' {
			b[i] = c | 0x20
		}
	}
	return string(b)
}
