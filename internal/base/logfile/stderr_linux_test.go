package logfile

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// TestStderrFollowsFile checks that standard error follows a rotated log file, even if nothing is logged.
func TestStderrFollowsFile(t *testing.T) {
	before, err := syscall.Dup(2)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := syscall.Dup3(before, 2, 0); err != nil {
			t.Error(err)
		}
		syscall.Close(before)
	}()
	path := filepath.Join(t.TempDir(), "log")
	synctest.Test(t, func(t *testing.T) {
		l, _ := newTest()
		l.SetFile(path)
		defer l.SetFile("")
		l.CatchStderr()
		print("one ")
		if err := os.Rename(path, path+".1"); err != nil {
			t.Fatal(err)
		}
		print("two ")
		time.Sleep(stderrPeriod)
		synctest.Wait()
		print("three")
	})
	old, _ := os.ReadFile(path + ".1")
	now, _ := os.ReadFile(path)
	if string(old) != "one two " || string(now) != "three" {
		t.Errorf("%q and then %q", old, now)
	}
}
