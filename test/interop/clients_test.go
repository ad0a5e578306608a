package interop

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

func port(t *testing.T, s *oracle.Server) string {
	t.Helper()
	_, port, err := net.SplitHostPort(s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// python returns the interpreter that has Debian's python3-redis and the given modules. It may not be the first in
// PATH.
func python(t *testing.T) string {
	t.Helper()
	const path = "/usr/bin/python3"
	if err := exec.Command(path, "-c", "import redis").Run(); err != nil {
		oracletest.Missing(t, "%s with Debian's module redis is not installed", path)
	}
	return path
}

func TestRedisPy(t *testing.T) {
	onBoth(t, func(t *testing.T, s *oracle.Server) {
		run(t, exec.Command(python(t), "python/interop.py", port(t, s)))
	})
}

func TestNode(t *testing.T) {
	node := oracletest.Program(t, "node")
	dir := installModules(t, "node")
	for _, script := range []string{"ioredis.js", "noderedis.js", "bullmq.js"} {
		t.Run(script, func(t *testing.T) {
			onBoth(t, func(t *testing.T, s *oracle.Server) {
				run(t, exec.Command(node, filepath.Join(dir, script), port(t, s)))
			})
		})
	}
	t.Run("newer.js", func(t *testing.T) {
		onNewer(t, func(t *testing.T, s *oracle.Server) string {
			return run(t, exec.Command(node, filepath.Join(dir, "newer.js"), port(t, s)))
		})
	})
}

// TestFrameworks runs frameworks that depend on FT.CREATE. It uses only Vermilion, because the reference servers lack
// search.
func TestFrameworks(t *testing.T) {
	node, dir := oracletest.Program(t, "node"), installModules(t, "frameworks")
	for _, script := range []string{"langchain.js", "langgraph.js", "redisom.js"} {
		t.Run(script, func(t *testing.T) {
			s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true})
			run(t, exec.Command(node, filepath.Join(dir, script), port(t, s)))
		})
	}
}

// installModules copies the programs in folder to a temporary directory and installs their dependencies with npm.
func installModules(t *testing.T, folder string) string {
	t.Helper()
	npm, dir := oracletest.Program(t, "npm"), t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(folder)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(npm, "ci", "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts",
		"--fetch-timeout=30000") // by default, npm waits five minutes for each stalled download
	cmd.Dir = dir
	// npm hangs forever if the thread pool of Node.js loses a wakeup. Debian 12's pthread_cond_signal can lose one
	// when several threads wait (glibc bug 25847).
	cmd.Env = append(cmd.Environ(), "UV_THREADPOOL_SIZE=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		oracletest.Missing(t, "npm cannot install the clients: %v\n%s", err, out)
	}
	return dir
}
