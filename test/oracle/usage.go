package oracle

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"strconv"
)

// RSS returns the resident set size of the process in bytes. It requires Linux's /proc.
func (s *Server) RSS() (int64, error) { return RSS(s.PID()) }

// RSS is like [Server.RSS], for any process.
func RSS(pid int) (int64, error) { return statusBytes(pid, "VmRSS:") }

// PeakRSS is like RSS, but returns the highest value since the process started.
func (s *Server) PeakRSS() (int64, error) { return statusBytes(s.PID(), "VmHWM:") }

// statusBytes returns a size from /proc/PID/status. label is the start of its line.
func statusBytes(pid int, label string) (int64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	for line := range bytes.Lines(text) {
		if rest, ok := bytes.CutPrefix(line, []byte(label)); ok {
			kib, err := strconv.ParseInt(string(bytes.Fields(rest)[0]), 10, 64)
			return kib << 10, err
		}
	}
	return 0, fmt.Errorf("process %d has no line %q in its status", pid, label)
}

// OpenFiles returns the number of the process's open file descriptors. It requires Linux's /proc.
func (s *Server) OpenFiles() (int, error) { return OpenFiles(s.PID()) }

// OpenFiles is like [Server.OpenFiles], for any process.
func OpenFiles(pid int) (int, error) {
	list, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	return len(list), err
}

// DirSize returns the size of the files in a directory tree. It skips those that disappear meanwhile.
func DirSize(dir string) (size int64) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil
		}
		if info, err := entry.Info(); err == nil {
			size += info.Size()
		}
		return nil
	}) // the callback returns no error
	return size
}
