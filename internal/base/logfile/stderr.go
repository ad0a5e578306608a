package logfile

import (
	"time"

	"vermilion/internal/base/crash"
)

// stderrPeriod is how often standard error is reopened, so that it follows a rotated log file.
const stderrPeriod = 10 * time.Second

// CatchStderr redirects standard error to the log file, if there is one. The Go runtime reports unrecovered panics and
// fatal signals on standard error, so a daemon would otherwise lose those reports. The redirection affects the whole
// process, so servers that run inside tests must not call CatchStderr.
func (l *Logger) CatchStderr() {
	path := *l.path.Load()
	if path == "" {
		return
	}
	if f, err := openFile(path); err == nil {
		replaceStderr(f)
		_ = f.Close() // nothing has been written
	}
	// Repeat periodically, because the file may be moved or deleted, or the working directory may change.
	time.AfterFunc(stderrPeriod, crash.Guarded(l.CatchStderr))
}
