package daemon

import (
	"os"
	"strings"
	"syscall"
	"testing"
)

// The server reports a directory in which it cannot save, but goes on to start, as Redis does.
func TestUnwritableDirIsReported(t *testing.T) {
	for mode, want := range map[os.FileMode]bool{0o555: true, 0o777: false} {
		dir, err := os.MkdirTemp("", "dir") // other users cannot search the parent of t.TempDir
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(dir)
		if err := os.Chmod(dir, mode); err != nil {
			t.Fatal(err)
		}
		cmd := command(t, "--port", "0") // ends the server when it tries to listen
		cmd.Path, cmd.Dir = "/proc/self/exe", dir
		if os.Getuid() == 0 { // permissions do not restrict root
			const nobody = 65534
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
		}
		log := finish(t, cmd).stdout
		reported := strings.Contains(log, "Can't create files in the directory "+dir+": Permission denied")
		if reported != want || !strings.Contains(log, "Configured to not listen anywhere") {
			t.Errorf("mode %o: the log is\n%s", mode, log)
		}
		if files, err := os.ReadDir(dir); len(files) != 0 || err != nil {
			t.Errorf("mode %o: the directory has %v (%v)", mode, files, err)
		}
	}
}
