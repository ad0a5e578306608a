package oracletest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// The real servers that tests compare with.
const (
	Redis7 = "redis7" // the system's Redis 7.0.15, in PATH
	Redis8 = "redis8" // Redis 8.0, fetched by test/install-servers
	// Redis 8.8.0, the version that Vermilion reports; test/install-servers fetches it with micromamba
	Redis88 = "redis88"
	Valkey9 = "valkey9" // Valkey 9.1, fetched by test/install-servers; its programs are installed under redis-* names
)

// Find returns the path of a program, such as redis-server or redis-cli. server is one of the constants above, and
// selects the installation that the program comes from.
func Find(server, program string) (string, error) {
	if server == Redis7 {
		return exec.LookPath(program)
	}
	dir := os.Getenv("VERMILION_SERVERS")
	if dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", err
		}
		dir = filepath.Join(cache, "vermilion", "servers")
	}
	path, err := exec.LookPath(filepath.Join(dir, server, program))
	if err != nil {
		return "", fmt.Errorf("%s is not installed, run test/install-servers: %w", server, err)
	}
	return path, nil
}

// Need is like Find, but calls [Missing] if the program is not installed. Redis 8.8 is optional, so its absence always
// skips the test.
func Need(tb testing.TB, server, program string) string {
	tb.Helper()
	path, err := Find(server, program)
	if err != nil && server == Redis88 {
		tb.Skip("Redis 8.8 is not installed (test/install-servers installs it if micromamba is in PATH)")
	}
	if err != nil {
		Missing(tb, "%s of %s is not installed (test/install-servers fetches it)", program, server)
	}
	return path
}
