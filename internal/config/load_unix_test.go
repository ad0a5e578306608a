//go:build unix

package config

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"vermilion/internal/base/logfile"
)

// TestOtherAccountsCannotReadLog is not parallel, because the umask belongs to the whole process.
func TestOtherAccountsCannotReadLog(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0))
	path := filepath.Join(t.TempDir(), "log")
	check := func(after string) {
		t.Helper()
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if info.Mode() != 0o640 {
			t.Errorf("after %s, the log has the mode %v", after, info.Mode())
		}
	}
	if _, err := Load([]string{"redis-server", "--logfile", path}, Host{}); err != nil {
		t.Fatal(err)
	}
	check("the start")

	log := logfile.New()
	log.SetFile(path)
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	log.Warningf("a line")
	check("a rotation")
}
