package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
)

// A Directive is a configuration line that does not set a parameter: sentinel, user, role, loadmodule, rename-command,
// or a module option of the form module.name.
type Directive struct {
	Words []string // the first word is in lower case
	Line  int      // 1-based line number within its file
	Text  string   // as written, without surrounding white space
	Place string   // such as "line 2 of a.conf"

	Included bool // the line is in an included file
}

// A FileError describes an invalid configuration.
type FileError struct {
	Line   int    // 1-based; 0 if the error concerns no particular line
	Text   string // the line
	Reason string

	IsOption   bool   // the line was made from an option on the command line
	Suggestion string // the known name that the line's first word resembles, if that is unknown
	Included   string // the line's place, such as "line 2 of a.conf", if it is in an included file
}

// Error returns the line and the reason.
func (e *FileError) Error() string {
	if e.Line == 0 {
		return e.Reason
	}
	return fmt.Sprintf("configuration line %d %q: %s", e.Line, e.Text, e.Reason)
}

// Report returns the message that redis-server writes to standard error before it exits with status 1. Scripts look for
// Redis's heading, quoted line and reason, so an option has them too.
func (e *FileError) Report() string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n*** FATAL CONFIG FILE ERROR (Redis %s) ***\n", RedisVersion)
	dashes := ""
	switch {
	case e.IsOption:
		dashes = "--"
		name, _, _ := strings.Cut(e.Text, " ")
		fmt.Fprintf(&b, "Reading the command line, at the option --%s\n>>> '%s'\n", name, e.Text)
	case e.Line != 0:
		fmt.Fprintf(&b, "Reading the configuration file, at line %d\n>>> '%s'\n", e.Line, e.Text)
	}
	b.WriteString(e.Reason + "\n")
	if e.Included != "" {
		fmt.Fprintf(&b, "That is %s.\n", e.Included)
	}
	if e.Suggestion != "" {
		fmt.Fprintf(&b, "Did you mean '%s%s'?\n", dashes, e.Suggestion)
	}
	return b.String()
}

// An OpenError reports that a configuration file cannot be opened, or is not text. redis-server logs it as a warning
// and exits with status 1.
type OpenError struct {
	Path string
	Err  error
}

func (e *OpenError) Error() string {
	return fmt.Sprintf("Fatal error, can't open config file '%s': %s", e.Path, logfile.Strerror(e.Err))
}

// Unwrap returns the system's error.
func (e *OpenError) Unwrap() error { return e.Err }

// Load reads the configuration given by a command line: a file, standard input and options, in this order, with later
// settings overriding earlier ones. args includes the program name. The caller must handle options such as --version,
// which are not configuration.
//
// The error is a *FileError or an *OpenError. The Config returned with an error is incomplete, but can be used to
// locate the log.
func Load(args []string, h Host) (*Config, error) {
	c := defaultsFor(IsSentinel(args))
	c.Host = h
	c.ExecArgv = append([]string(nil), args...)
	c.startDir = c.Dir()
	if len(args) < 2 {
		return c, newLoader(c).parse(nil) // the environment may have a password
	}
	cl := parseCommandLine(args)
	if cl.file {
		c.ConfigFile = c.absolute(args[1])
		c.ExecArgv[1] = c.ConfigFile
	}
	return c, newLoader(c).load(cl)
}

// defaultsFor returns the default configuration of a server or a Sentinel.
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

	// saveSeen is set after the first save line, so that further save lines append.
	saveSeen bool
	// includeEnded is set after an included file ends. As in Redis, each later save line then replaces all save points
	// instead of appending to them.
	includeEnded bool
	depth        int
	at           place            // of the current line
	setAt        map[string]place // the last line for each parameter that a line has set

	skipSecrets bool // the files of secrets are not read
	// the last lines that have given requirepass or requirepass-file a value, and an empty one
	passwordOrigin, emptyPasswordOrigin string
}

func newLoader(c *Config) *loader { return &loader{c: c, setAt: map[string]place{}} }

// maxIncludes limits the nesting depth of includes. Redis has no limit, so a file that includes itself exhausts its
// stack or file descriptors.
const maxIncludes = 100

func (l *loader) load(cl commandLine) (err error) {
	var sources []source
	if cl.file {
		if sources, err = l.c.readConfig(l.c.ConfigFile); err != nil {
			return err
		}
	}
	if cl.stdin {
		l.c.warn("Reading config from stdin")
		if l.c.Host.Stdin != nil {
			text, err := decode(io.ReadAll(l.c.Host.Stdin))
			if err != nil {
				return &OpenError{"-", err}
			}
			l.c.overrides = append(l.c.overrides, source{stdinSource, text})
		}
	}
	l.c.overrides = append(l.c.overrides, source{commandLineSource, "\n" + cl.options})
	err = l.parse(append(sources, l.c.overrides...))
	for _, name := range slices.Sorted(maps.Keys(l.setAt)) {
		if from := l.setAt[name].source; from == commandLineSource || from == stdinSource {
			l.c.Overridden = append(l.c.Overridden, name)
		}
	}
	return err
}

// Reload returns the configuration that Load would return now for the same command line and standard input. It does
// not change c or the process. Any goroutine may call it.
func (c *Config) Reload() (*Config, error) {
	var sources []source
	if c.ConfigFile != "" {
		info, err := c.FS().Stat(c.ConfigFile)
		if err == nil && !info.Mode().IsRegular() { // a pipe is read only once
			return nil, fmt.Errorf("%s is not a regular file", c.ConfigFile)
		}
		if sources, err = c.readConfig(c.ConfigFile); err != nil {
			return nil, err
		}
	}
	l := c.newProcess()
	return l.c, l.parse(append(sources, c.overrides...))
}

// Resolve resolves a relative path against the working directory that Host.Getwd provides for an embedded server.
// Without Host.Getwd, it returns the path unchanged.
func (c *Config) Resolve(path string) string {
	if c.Host.Getwd == nil || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(c.Dir(), path)
}

// parse applies the lines of the sources and then checks the constraints between parameters.
func (l *loader) parse(sources []source) error {
	l.includeEnded = false
	l.c.parsing = true
	before := 0 // Redis numbers the lines of all sources together
	for _, s := range sources {
		for i, line := range strings.Split(s.text, "\n") {
			line = strings.Trim(line, " \t\r\n")
			l.at = place{s.name, i + 1}
			if err := l.applyLine(line, before+i+1); err != nil {
				var open *OpenError
				var nested *FileError
				if errors.As(err, &open) || errors.As(err, &nested) {
					return err
				}
				return l.lineError(line, before+i+1, err)
			}
			if warning := textfile.Warning(l.asWritten(line), l.at.String()); warning != "" {
				l.c.warn(warning)
			}
		}
		before += strings.Count(s.text, "\n")
	}
	l.includeEnded = true
	l.c.parsing = l.depth != 0
	if l.depth == 0 && l.c.Compatibility == ValkeyCompatible {
		l.applyValkeyDefaults()
	}
	if l.depth == 0 && !l.skipSecrets {
		if err := l.loadSecrets(); err != nil {
			return &FileError{Reason: err.Error()}
		}
	}
	return l.check()
}

// asWritten returns the characters of the current line that the user has written. A line that was made from options has
// escapes in place of all that are not ASCII.
func (l *loader) asWritten(line string) string {
	if l.at.source != commandLineSource {
		return line
	}
	if list, ok := words.Strings(line); ok {
		return strings.Join(list, " ")
	}
	return line
}

// lineError describes the error in a line.
func (l *loader) lineError(line string, number int, err error) *FileError {
	e := &FileError{Line: number, Text: line, Reason: err.Error() + textfile.LineHint(l.asWritten(line))}
	e.IsOption = l.at.source == commandLineSource
	if l.depth > 0 {
		e.Included = l.at.String()
	}
	if errors.Is(err, errBadDirective) {
		words, _ := words.Strings(line)
		e.Suggestion = l.c.suggest(lower(words[0]), e.IsOption)
	}
	return e
}

// applyValkeyDefaults gives Valkey's defaults to the parameters that no line has set.
func (l *loader) applyValkeyDefaults() {
	for _, p := range l.c.params {
		if _, isSet := l.setAt[p.Name]; p.ValkeyDefault != "" && !isSet {
			_, _ = p.set([]string{p.ValkeyDefault}) // a default is always valid
		}
	}
}

// check validates the settings that can be checked only after all lines have been read.
func (l *loader) check() error {
	c := l.c
	if c.Logfile != "" {
		f, err := c.FS().OpenFile(c.Resolve(c.Logfile), os.O_APPEND|os.O_CREATE|os.O_WRONLY, logfile.FileMode)
		if err != nil {
			return &FileError{Reason: "Can't open the log file: " + logfile.Strerror(err)}
		}
		_ = f.Close() // nothing has been written
	}
	if c.Failover() == ByGossip && c.Replicaof.Host != "" {
		return &FileError{Reason: "replicaof directive not allowed in cluster mode"}
	}
	if l.depth == 0 { // an included file may have only some of the parameters that depend on each other
		if c.RaftGroup != "" && c.Port == 0 && c.TlsPort != 0 { // all ports of such a node use TLS
			c.TlsReplication = true
		}
		if err := cmp.Or(c.checkRaft(), c.checkCaches()); err != nil {
			return &FileError{Reason: err.Error()}
		}
	}
	if err := c.checkArraySparseKmin(int64(c.ArraySparseKmin)); err != nil {
		return &FileError{Reason: err.Error()}
	}
	c.clampHz()
	return nil
}

// applyLine applies one line of a configuration file.
func (l *loader) applyLine(line string, number int) error {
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
		return l.applyParam(e.Param, words[1:])
	}
	return l.applyDirective(Directive{words, number, line, l.at.String(), l.depth > 0})
}

// applyParam applies a line that sets the parameter p.
func (l *loader) applyParam(p *Param, args []string) error {
	switch {
	case !p.Flags.Has(MultiArg):
		if len(args) != 1 {
			return errArgCount
		}
	case len(args) == 1 && args[0] != "":
		// Split a single quoted argument, as in save "3600 1". Unbalanced quotes yield no arguments.
		args, _ = words.Strings(args[0])
	}
	if v, ok := p.val.(saveValue); ok {
		return l.save(v, args)
	}
	l.setAt[p.Name] = l.at
	_, err := p.set(args)
	l.notePassword(p)
	l.noteIncludedSecret(p)
	return err
}

// save applies a save line. The first line replaces the defaults, and later lines append.
func (l *loader) save(v saveValue, args []string) error {
	points, clearList, err := parseSave(args)
	if err != nil {
		return err
	}
	if clearList || l.includeEnded || !l.saveSeen {
		v.c.Save = nil
	}
	if !l.includeEnded {
		l.saveSeen = true
	}
	v.c.Save = append(v.c.Save, points...)
	return nil
}

// obsolete lists parameters of older Redis versions. They are ignored if given with one value.
var obsolete = []string{
	"list-max-ziplist-entries", "list-max-ziplist-value", "lua-replicate-commands", "io-threads-do-reads",
	"events-per-io-thread",
}

const errBadDirective = reason("Bad directive or wrong number of arguments")

// applyDirective applies or records a line that does not set a parameter.
func (l *loader) applyDirective(d Directive) error {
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
		if name == "user" && d.Words[1] == "default" {
			l.c.userAt = l.at
		}
		if declare := l.c.Host.ACL; declare != nil {
			if bad, err := declare(d.Words); err != nil {
				return reason(fmt.Sprintf("Error in %s declaration '%s': %v", name, d.Words[bad], err))
			}
		}
	case name == "loadmodule" && n >= 2:
		if err := l.applyModuleArgs(d.Words[1], d.Words[2:]); err != nil {
			return err
		}
	case strings.HasPrefix(name, "ldap."): // otherwise the module is known to be unused
		return reason("authentication with LDAP is not supported")
	case strings.Contains(name, ".") && n >= 2:
	case name == "sentinel":
		if n == 1 { // the --sentinel option, already handled by Load
			return nil
		}
		if !l.c.Sentinel {
			return reason("sentinel directive while not in sentinel mode")
		}
	default:
		return errBadDirective
	}
	l.c.Directives = append(l.c.Directives, d)
	return nil
}

func (l *loader) include(path string) error {
	if l.depth == maxIncludes {
		return reason("Too many nested includes")
	}
	l.depth++
	defer func() { l.depth-- }()
	if l.c.includes == nil {
		l.c.includes = map[string]string{}
	}
	l.c.includes[path] = l.c.absolute(path)
	sources, err := l.c.readConfig(path)
	if err != nil {
		return err
	}
	return l.parse(sources)
}

// lower converts the ASCII letters of s to lower case, like tolower in the C locale.
func lower(s string) string {
	b := []byte(s)
	for i, c := range b {
		if c >= 'A' && c <= 'Z' {
			b[i] = c | 0x20
		}
	}
	return string(b)
}
