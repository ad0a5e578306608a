package logfile

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/words"
)

// A Level is the severity of a log line.
type Level int32

// The levels.
const (
	Debug Level = iota
	Verbose
	Notice
	Warning
)

const levelSigns = ".-*#"

// maxText is the length in bytes at which formatted messages are truncated, as in Redis.
const maxText = 1023

// A Logger writes log lines. It is safe for concurrent use. Use New to create one.
type Logger struct {
	level  atomic.Int32
	role   atomic.Uint32
	format atomic.Uint32 // see SetFormat
	valkey atomic.Bool   // see SetValkey
	path   atomic.Pointer[string]
	syslog atomic.Pointer[syslogger]

	stdout io.Writer
	pid    string
	now    func() time.Time
}

// New returns a Logger that writes lines of level Notice and above to standard output, in the role of a
// master.
func New() *Logger {
	appendOnly(os.Stdout)
	return newLogger(os.Stdout, os.Getpid(), time.Now)
}

// NewTo is like New, but writes to w instead of standard output. Each line is one call of Write, on any goroutine.
func NewTo(w io.Writer) *Logger { return newLogger(w, os.Getpid(), time.Now) }

func newLogger(stdout io.Writer, pid int, now func() time.Time) *Logger {
	l := &Logger{stdout: stdout, pid: strconv.Itoa(pid), now: now}
	l.SetLevel(Notice)
	l.SetRole('M')
	l.SetFile("")
	return l
}

// SetLevel drops lines below level from now on.
func (l *Logger) SetLevel(level Level) { l.level.Store(int32(level)) }

// Enabled reports whether lines of the level are written.
func (l *Logger) Enabled(level Level) bool { return level >= Level(l.level.Load()) }

// SetRole sets the role's letter: M, S, X or C.
func (l *Logger) SetRole(role byte) { l.role.Store(uint32(role)) }

// SetFile sets the path of the log file. An empty path selects standard output.
func (l *Logger) SetFile(path string) { l.path.Store(&path) }

// Debugf logs at level Debug.
func (l *Logger) Debugf(format string, args ...any) { l.Logf(Debug, format, args...) }

// Verbosef logs at level Verbose.
func (l *Logger) Verbosef(format string, args ...any) { l.Logf(Verbose, format, args...) }

// Noticef logs at level Notice.
func (l *Logger) Noticef(format string, args ...any) { l.Logf(Notice, format, args...) }

// Warningf logs at level Warning.
func (l *Logger) Warningf(format string, args ...any) { l.Logf(Warning, format, args...) }

// Logf logs a formatted message. The message is truncated to 1023 bytes.
func (l *Logger) Logf(level Level, format string, args ...any) {
	if !l.Enabled(level) {
		return
	}
	if l.valkey.Load() {
		format = valkeyWords.Replace(format)
	}
	text := fmt.Sprintf(format, args...)
	l.Log(level, text[:min(len(text), maxText)])
}

// Log logs text without formatting it or limiting its length. The text ends at the first zero byte, and always takes
// one line (see words.OneLine), so it may contain whatever a client or a peer has sent.
func (l *Logger) Log(level Level, text string) {
	if !l.Enabled(level) {
		return
	}
	text = words.OneLine(truncateAtNUL(text))
	l.write(level, l.appendLine(make([]byte, 0, len(text)+128), level, text), text)
}

// Raw writes text without a prefix or a newline. It is used for crash reports and the logo. The caller must quote
// any part that comes from a client or a peer.
func (l *Logger) Raw(level Level, text string) {
	if !l.Enabled(level) {
		return
	}
	text = truncateAtNUL(text)
	l.write(level, []byte(text), text)
}

// write writes a line to the log and to syslog. It ignores errors, because there is nowhere to report them.
func (l *Logger) write(level Level, line []byte, text string) {
	if path := *l.path.Load(); path == "" {
		_, _ = l.stdout.Write(line)
	} else {
		f, err := openFile(path)
		if err != nil {
			return
		}
		_, _ = f.Write(line)
		_ = f.Close()
	}
	if s := l.syslog.Load(); s != nil {
		s.send(level, text)
	}
}

// FileMode is the mode of a new log file. A log can hold user data, such as the arguments of a command that crashed.
const FileMode = fsys.DataFileMode

func openFile(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, FileMode)
}

// truncateAtNUL truncates text at its first zero byte, as C would.
func truncateAtNUL(text string) string {
	text, _, _ = strings.Cut(text, "\x00")
	return text
}
