package logfile

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// A Level is the weight of a line.
type Level int32

// The levels.
const (
	Debug Level = iota
	Verbose
	Notice
	Warning
)

const levelSigns = ".-*#"

// maxText is the number of bytes of a formatted text that are kept; longer texts are cut, as in Redis.
const maxText = 1023

// A Logger writes lines. All methods may be called from any goroutine at any time. The zero Logger is not
// usable; see New.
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

// SetFile names the log file; the empty name is standard output.
func (l *Logger) SetFile(path string) { l.path.Store(&path) }

// Debugf logs what only helps to find bugs.
func (l *Logger) Debugf(format string, args ...any) { l.Logf(Debug, format, args...) }

// Verbosef logs what is rarely useful.
func (l *Logger) Verbosef(format string, args ...any) { l.Logf(Verbose, format, args...) }

// Noticef logs what an operator wants to know.
func (l *Logger) Noticef(format string, args ...any) { l.Logf(Notice, format, args...) }

// Warningf logs what an operator must know.
func (l *Logger) Warningf(format string, args ...any) { l.Logf(Warning, format, args...) }

// Logf logs a line of the level. The text is cut to 1023 bytes and at a zero byte; other bytes, line breaks
// too, go out as they are.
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

// Log logs a text of any length.
func (l *Logger) Log(level Level, text string) {
	if !l.Enabled(level) {
		return
	}
	text = cut(text)
	l.write(level, l.appendLine(make([]byte, 0, len(text)+128), level, text), text)
}

// Raw writes text as it is, without time, level or line break: parts of a crash report, the logo.
func (l *Logger) Raw(level Level, text string) {
	if !l.Enabled(level) {
		return
	}
	text = cut(text)
	l.write(level, []byte(text), text)
}

// write sends a line out. Errors are dropped: there is nowhere to report them.
func (l *Logger) write(level Level, line []byte, text string) {
	if path := *l.path.Load(); path == "" {
		_, _ = l.stdout.Write(line)
	} else {
		f, err := openFile(path)
		if err != nil {
			return
		}
		_, _ = f.Write(line)
		f.Close()
	}
	if s := l.syslog.Load(); s != nil {
		s.send(level, text)
	}
}

func openFile(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
}

// cut ends text where C would end it.
func cut(text string) string {
	text, _, _ = strings.Cut(text, "\x00")
	return text
}
