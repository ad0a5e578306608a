//go:build unix

package lifecycle

import (
	"io/fs"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"vermilion/test/oracle"
)

// TestOtherAccountsCannotReadData is not parallel, because the umask belongs to the whole process.
func TestOtherAccountsCannotReadData(t *testing.T) {
	bin, cli := oracle.Ours(t), oracle.Tool(t, "redis-cli")
	defer syscall.Umask(syscall.Umask(0))
	s := oracle.Start(t, bin, oracle.Options{TCP: true, Args: []string{
		"--appendonly", "yes", "--cluster-enabled", "yes", "--repl-diskless-sync-delay", "0", "--bind", "127.0.0.1",
	}})
	check := func(after string) {
		t.Helper()
		err := filepath.Walk(s.Dir, func(path string, info fs.FileInfo, err error) error {
			if err == nil && path != s.Dir && info.Mode()&0o027 != 0 {
				t.Errorf("after %s, %s has the mode %v", after, path, info.Mode())
			}
			return nil // a temporary file may be gone by now
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	check("the start")

	c := s.Client(t)
	c.Must(t, "SAVE")
	c.Must(t, "BGREWRITEAOF")
	oracle.Eventually(t, "the rewrite ends", func() bool { return c.Info(t, "aof_rewrite_in_progress") == "0" })
	c.Must(t, "BACKUP", "START")
	oracle.Eventually(t, "the backup has a base", func() bool { return len(c.Must(t, "BACKUP", "LIST").Elems) != 0 })
	c.Must(t, "BACKUP", "SEAL")
	download := exec.Command(cli, "-u", "redis://"+s.Addr, "--rdb", filepath.Join(s.Dir, "download.rdb"))
	if out, err := download.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	check("a save, a rewrite, a backup and a download")
}
