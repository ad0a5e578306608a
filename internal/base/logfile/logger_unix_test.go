//go:build unix

package logfile

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestMain lets a test start this program as one that logs to its standard output.
func TestMain(m *testing.M) {
	if os.Getenv("LOGFILE_TEST_CHILD") != "" {
		l := New()
		l.Noticef("one")
		os.Stdout.Sync()
		bufio.NewReader(os.Stdin).ReadString('\n') // until the test has appended something
		l.Noticef("two")
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// TestStdoutAppends gives a child a standard output that is not opened for appending, and writes to the same
// file: nothing may be overwritten.
func TestStdoutAppends(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stdout")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "LOGFILE_TEST_CHILD=1")
	cmd.Stdout = f
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	other, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	other.WriteString(strings.Repeat("### a long line of somebody else ", 10) + "\n")
	in.Write([]byte("go on\n"))
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile(path)
	line := `\d+:M \d\d \w{3} \d{4} \d\d:\d\d:\d\d\.\d{3} \* `
	for _, want := range []string{line + "one\n", line + "two\n$", "(### a long line of somebody else ){10}\n"} {
		if !regexp.MustCompile(want).Match(text) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}
