//go:build unix

package sentinelserver

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// A script that runs for too long is killed together with its child processes.
func TestKillScript(t *testing.T) {
	s := start(t, "")
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	s.srv.Post(func() {
		if _, err := s.Start([]string{"/bin/sh", "-c", "exec >" + pipe + "; (echo; exec sleep 1000); echo"}); err != nil {
			t.Error(err)
		}
	})
	f, err := os.Open(pipe)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	s.srv.Post(func() {
		for pid := range s.scripts {
			s.Kill(pid)
		}
	})
	if _, err := io.ReadAll(f); err != nil { // returns when no process has the pipe any more
		t.Fatal(err)
	}
}
