package oracle

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
)

// Module is the path of the project's main module, with which all of its import paths begin.
var Module = strings.TrimSuffix(reflect.TypeFor[Binary]().PkgPath(), "/test/oracle")

const versionWanted = "v=7.0."

// CompressVariable names the environment variable that sets Binary.Compresses for the Vermilion server.
const CompressVariable = "VERMILION_COMPRESS"

// TierVariable names the environment variable that sets Binary.Spills for the Vermilion server.
const TierVariable = "VERMILION_TIER"

// Real returns the Redis 7.0 server. If it is not installed, the test is skipped or fails; see [oracletest.Missing].
func Real(t testing.TB) Binary {
	t.Helper()
	bin, err := FindReal()
	if err != nil {
		oracletest.Missing(t, "%v", err)
	}
	return bin
}

// FindReal looks for redis-server 7.0 in PATH.
func FindReal() (Binary, error) {
	path, err := oracletest.Find(oracletest.Redis7, "redis-server")
	if err != nil {
		return Binary{}, fmt.Errorf("the real redis-server is not installed: %w", err)
	}
	out, err := exec.Command(path, "--version").Output()
	if err != nil {
		return Binary{}, fmt.Errorf("%s --version: %w", path, err)
	}
	if !strings.Contains(string(out), versionWanted) {
		return Binary{}, fmt.Errorf("%s is not Redis 7.0 but %s", path, out)
	}
	return Binary{Name: "real", Path: path}, nil
}

// Newer returns a reference server newer than Redis 7.0: oracletest.Redis8 or oracletest.Valkey9.
func Newer(t testing.TB, server string) Binary {
	t.Helper()
	return Binary{Name: server, Path: oracletest.Need(t, server, "redis-server")}
}

// Named returns the server with the given name: ours, real, redis8 or valkey9.
func Named(t testing.TB, name string) Binary {
	t.Helper()
	switch name {
	case "ours":
		return Ours(t)
	case "real":
		return Real(t)
	}
	return Newer(t, name)
}

// Ours returns the Vermilion server, and builds it on first use.
func Ours(t testing.TB) Binary {
	t.Helper()
	testclock.Real(t)
	bin, err := BuildOurs()
	if err != nil {
		t.Fatal(err)
	}
	return bin
}

// Spilling is like Ours, but the server moves every eligible value to its tier after each command.
func Spilling(t testing.TB) Binary {
	t.Helper()
	bin := Ours(t)
	bin.Spills = true
	return bin
}

// Compressing is like Ours, but the server compresses every eligible value after each command.
func Compressing(t testing.TB) Binary {
	t.Helper()
	bin := Ours(t)
	bin.Compresses = true
	return bin
}

var build struct {
	once sync.Once
	bin  Binary
	dir  string
	err  error
}

// BuildOurs builds the Vermilion server once per process, with the flags of the first call and then those in
// VERMILION_BUILD. RemoveBuild deletes the binary.
func BuildOurs(flags ...string) (Binary, error) {
	build.once.Do(func() {
		build.bin.Name = "ours"
		build.bin.IsOurs = true
		build.bin.Compresses = os.Getenv(CompressVariable) != ""
		build.bin.Spills = os.Getenv(TierVariable) != ""
		build.bin.Path = os.Getenv("VERMILION_SERVER")
		if build.bin.Path != "" {
			return
		}
		if build.dir, build.err = os.MkdirTemp("", "vermilion-build"); build.err != nil {
			return
		}
		build.bin.Path = filepath.Join(build.dir, "redis-server")
		flags = slices.Concat(flags, strings.Fields(os.Getenv("VERMILION_BUILD")))
		build.err = BuildProgram("redis-server", build.bin.Path, flags)
	})
	return build.bin, build.err
}

var tools struct {
	sync.Mutex
	dir string
}

// Tool returns the path of a program in cmd, such as redis-backup, and builds it on first use.
func Tool(t testing.TB, program string) string {
	t.Helper()
	testclock.Real(t)
	if dir := os.Getenv("VERMILION_TOOLS"); dir != "" {
		return filepath.Join(dir, program)
	}
	tools.Lock()
	defer tools.Unlock()
	var err error
	if tools.dir == "" {
		if tools.dir, err = os.MkdirTemp("", "vermilion-tools"); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(tools.dir, program)
	if _, err = os.Stat(path); err != nil {
		err = BuildProgram(program, path, strings.Fields(os.Getenv("VERMILION_BUILD")))
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// BuildProgram compiles a program in cmd to the file out, with the given flags of "go build".
func BuildProgram(program, out string, flags []string) error {
	// Only the main module has the programs' dependencies, at the versions that are released.
	root, err := exec.Command("go", "list", "-m", "-f={{.Dir}}", Module).Output()
	if err != nil {
		return fmt.Errorf("find the module of %s: %w", program, err)
	}
	args := slices.Concat([]string{"build", "-o", out}, flags, []string{"./cmd/" + program})
	cmd := exec.Command("go", args...)
	cmd.Dir = strings.TrimSpace(string(root))
	cgo := "CGO_ENABLED=0"
	if slices.Contains(flags, "-race") {
		cgo = "CGO_ENABLED=1" // the race detector is written in C
	}
	cmd.Env = append(os.Environ(), cgo)
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", program, err, text)
	}
	return nil
}

// SkipUnderRaceDetector skips a test if our server is built with the race detector.
func SkipUnderRaceDetector(t testing.TB, reason string) {
	t.Helper()
	if oracletest.UsesRaceDetector() {
		t.Skipf("skipped under the race detector: %s", reason)
	}
}

// RemoveBuild deletes the binaries that BuildOurs and Tool created.
func RemoveBuild() {
	os.RemoveAll(build.dir) // does nothing if the path is empty
	os.RemoveAll(tools.dir)
}

// Main is the body of a TestMain: it runs the tests, then deletes the server binary built for them.
func Main(m *testing.M) int {
	defer RemoveBuild()
	// The test process has a small heap and allocates for every reply, so the default setting collects very often.
	debug.SetGCPercent(400)
	return m.Run()
}

// ToolCommand returns a command that runs [Tool]. On Linux, its process does not outlive the test process.
func ToolCommand(t testing.TB, program string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(Tool(t, program), args...)
	cmd.SysProcAttr = childAttr()
	return cmd
}

// Background starts cmd, and returns a function that kills it. At the end of the test, the process is killed too, and
// the end of its output is logged if the test has failed. On Linux, it does not outlive the test process.
func Background(t testing.TB, cmd *exec.Cmd) (kill func()) {
	t.Helper()
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	cmd.SysProcAttr = childAttr()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // fails if the process has exited
		_ = cmd.Wait()         // reports the signal
	})
	t.Cleanup(func() {
		kill()
		if text := output.String(); t.Failed() {
			t.Logf("%s:\n%s", filepath.Base(cmd.Path), text[max(0, len(text)-2000):])
		}
	})
	return kill
}
