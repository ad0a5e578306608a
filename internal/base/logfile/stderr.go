package logfile

import (
	"time"

	"vermilion/internal/base/crash"
)

// stderrPeriod is how long what is written to standard error may still go to a log file that was moved away.
const stderrPeriod = 10 * time.Second

// CatchStderr has the log file, if there is one, take what the process writes to standard error from now on. Go's
// runtime tells there why it ends the process: a panic without a recover, or a fault that no Go code gets to see. The
// standard error of a daemon would be lost. There is one standard error, so this is for the log of a process, not for
// that of a server in a test.
func (l *Logger) CatchStderr() {
	path := *l.path.Load()
	if path == "" {
		return
	}
	if f, err := openFile(path); err == nil {
		replaceStderr(f)
		f.Close()
	}
	// The file stays open, but by now it may have been moved or deleted, or the log lies in another working directory.
	time.AfterFunc(stderrPeriod, crash.Guarded(l.CatchStderr))
}
