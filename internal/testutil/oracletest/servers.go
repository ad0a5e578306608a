package oracletest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// The real servers that tests compare with. test/install-servers fetches all but the first, and pins their versions.
const (
	Redis7  = "redis7" // Debian 12's Redis, in PATH
	Redis8  = "redis8"
	Redis88 = "redis88" // the version that Vermilion reports
	Valkey9 = "valkey9" // its programs are installed under redis-* names
)

// Find returns the path of a program, such as redis-server or redis-cli. server is one of the constants above, and
// selects the installation that the program comes from.
func Find(server, program string) (string, error) {
	if server == Redis7 {
		return lookPath(program)
	}
	dir := os.Getenv("VERMILION_SERVERS")
	if dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", err
		}
		dir = filepath.Join(cache, "vermilion", "servers")
	}
	path, err := lookPath(filepath.Join(dir, server, program))
	if err != nil {
		return "", fmt.Errorf("%s is not installed, run test/install-servers: %w", server, err)
	}
	return path, nil
}

// Need is like Find, but ends the test as [Missing] does if the program is not installed.
func Need(tb testing.TB, server, program string) string {
	tb.Helper()
	path, err := Find(server, program)
	if err != nil {
		Missing(tb, "%v", err)
	}
	return path
}
