package robustness

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// obstacles create file system objects at the path of a file that the server creates at startup.
var obstacles = map[string]func(path string) error{
	"nothing": func(string) error { return nil },
	"a file":  func(path string) error { return os.WriteFile(path, []byte("old"), 0o600) },
	"a symbolic link": func(path string) error {
		return errors.Join(os.WriteFile(path+"2", []byte("old"), 0o600), os.Symlink(path+"2", path))
	},
	"a symbolic link to nothing": func(path string) error { return os.Symlink(path+"2", path) },
	"a symbolic link to a directory": func(path string) error {
		return errors.Join(os.Mkdir(path+"2", 0o700), os.Symlink(path+"2", path))
	},
	"a socket that nobody serves": func(path string) error {
		ln, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
		if err == nil {
			ln.SetUnlinkOnClose(false)
			err = ln.Close()
		}
		return err
	},
	"a directory":      func(path string) error { return os.Mkdir(path, 0o700) },
	"a full directory": func(path string) error { return os.MkdirAll(path+"/x", 0o700) },
}

// TestExistingFiles starts and stops servers whose socket or PID file path is already taken, and compares what happens
// to the existing object.
func TestExistingFiles(t *testing.T) {
	for _, option := range []string{"--unixsocket", "--pidfile"} {
		for name, prepare := range obstacles {
			t.Run(option[2:]+"/"+name, func(t *testing.T) {
				got, want := runWithObstacle(t, oracle.Ours(t), option, "p", prepare), runWithObstacle(t, oracle.Real(t), option, "p", prepare)
				if got != want {
					t.Errorf("ours:\n%s\nreal:\n%s", got, want)
				}
			})
		}
	}
	t.Run("unixsocket/long", func(t *testing.T) {
		long := strings.Repeat("x", 200)
		got := runWithObstacle(t, oracle.Ours(t), "--unixsocket", long, obstacles["nothing"])
		if want := runWithObstacle(t, oracle.Real(t), "--unixsocket", long, obstacles["nothing"]); got != want {
			t.Errorf("ours:\n%s\nreal:\n%s", got, want)
		}
	})
}

var (
	socketRefused = regexp.MustCompile(`Failed opening Unix socket: .*`)
	length        = regexp.MustCompile(`\(\d+\)`) // the path length varies
)

// runWithObstacle starts and stops a server whose option names the prepared path. It describes the directory during and
// after the run.
func runWithObstacle(t *testing.T, bin oracle.Binary, option, name string, prepare func(path string) error) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "way") // short enough for a socket path
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, name)
	if err := prepare(path); err != nil {
		t.Fatal(err)
	}
	s, err := oracle.Launch(bin, t.TempDir(), oracle.Options{Args: []string{option, path}})
	if err != nil {
		return length.ReplaceAllString(socketRefused.FindString(err.Error()), "(N)") + describe(dir)
	}
	during := describe(dir)
	if err := s.Stop(); err != nil {
		t.Error(err)
	}
	return "during:" + during + "\nafter:" + describe(dir)
}

var pid = regexp.MustCompile(`\d+\n`)

// describe lists the contents of a directory.
func describe(dir string) (text string) {
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && path != dir {
			content, _ := os.ReadFile(path)
			text += fmt.Sprintf(" %s %v %q;", path[len(dir):], d.Type(), pid.ReplaceAll(content, []byte("PID\n")))
		}
		return err
	})
	return text
}
