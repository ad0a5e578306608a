//go:build unix

package interop

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
)

// A report collects the lines that a client prints, one for each operation that has succeeded.
type report struct {
	name   string
	exited atomic.Bool

	mu    sync.Mutex
	added []string
}

func (r *report) add(line string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.added = append(r.added, line)
}

// lines returns the lines so far.
func (r *report) lines() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clip(r.added)
}

// startProgram runs a client program until the end of the test, and collects its standard output.
func startProgram(t *testing.T, name string, cmd *exec.Cmd) *report {
	t.Helper()
	errorLog, err := os.Create(filepath.Join(t.TempDir(), name))
	if err != nil {
		t.Fatal(err)
	}
	defer errorLog.Close()
	out, in, err := os.Pipe() // unlike StdoutPipe, it can be read during Wait
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	cmd.Stdout, cmd.Stderr = in, errorLog
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // some workers have child processes
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	r := &report{name: name}
	var watching sync.WaitGroup
	watching.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			r.add(lines.Text())
		}
	})
	watching.Go(func() {
		_ = cmd.Wait() // any exit before the end of the test is a failure
		r.exited.Store(true)
	})
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // fails if the program has ended
		out.Close()
		watching.Wait()
		if t.Failed() {
			text, _ := os.ReadFile(errorLog.Name())
			t.Logf("errors of %s:\n%s", name, text[max(0, len(text)-4000):])
		}
	})
	return r
}
