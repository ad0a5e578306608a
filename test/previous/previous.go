// Package previous builds the programs of the previous release, whose commit is in the file "release". They are built
// from the repository's history, and kept in the user's cache directory. A source tree without that history lacks them,
// as it may lack any program.
package previous

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

//go:embed release
var release string

var errNoHistory = errors.New("the previous release, which is not in the git history of this source tree")

// Server returns the previous release of the server.
func Server(t *testing.T) oracle.Binary {
	t.Helper()
	return oracle.Binary{Name: Name, Path: Program(t, "redis-server"), IsOurs: true}
}

// Name is the name of the server's oracle.Binary.
const Name = "previous"

// Build is like Server, for a program that is not a test.
func Build() (oracle.Binary, error) {
	dir, err := programs()
	return oracle.Binary{Name: Name, Path: filepath.Join(dir, "redis-server"), IsOurs: true}, err
}

// Program returns the path of redis-server or redis-backup.
func Program(t *testing.T, name string) string {
	t.Helper()
	oracletest.Program(t, "git")
	dir, err := programs()
	if errors.Is(err, errNoHistory) {
		oracletest.Missing(t, "%v", err)
	}
	if err != nil {
		t.Fatal("can't build ", err)
	}
	return filepath.Join(dir, name)
}

// programs returns the directory with the programs of the previous release, and builds them if necessary.
var programs = sync.OnceValues(func() (string, error) {
	commit := strings.TrimSpace(release)
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "vermilion", "releases", commit+"-"+runtime.GOARCH)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if err := build(commit, dir); err != nil {
		return "", err
	}
	return dir, nil
})

// build compiles the programs of a commit. The directory dir appears only when they are complete.
func build(commit, dir string) error {
	top, err := exec.Command("git", "rev-parse", "--show-toplevel").Output()
	root := strings.TrimSpace(string(top))
	if err != nil || run(root, "git", "cat-file", "-e", commit) != nil {
		return errNoHistory
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	source, err := os.MkdirTemp(filepath.Dir(dir), "source")
	if err != nil {
		return err
	}
	defer os.RemoveAll(source)
	if err := run(root, "git", "archive", "--output", filepath.Join(source, "source.tar"), commit); err != nil {
		return err
	}
	if err := run(source, "tar", "-xf", "source.tar"); err != nil {
		return err
	}
	err = run(source, "go", "build", "-pgo=off", "-buildvcs=false", "-ldflags=-w", "-o", "bin/",
		"./cmd/redis-server", "./cmd/redis-backup")
	if err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(source, "bin"), dir); !errors.Is(err, os.ErrExist) {
		return err
	}
	return nil // another run was faster
}

func run(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, output)
	}
	return nil
}
