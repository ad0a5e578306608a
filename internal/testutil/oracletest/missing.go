package oracletest

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// Environment variables that control the tests that need programs other than Go. Any value enables them.
const (
	// RequireVariable makes a test fail, instead of being skipped, if a program that it needs is missing. The
	// conventional CI=true cannot serve this purpose, because CI services set it even for a plain "go test", when the
	// programs are not installed.
	RequireVariable = "VERMILION_REQUIRE_PROGRAMS"
	// HideVariable makes all programs count as missing, so that a run behaves the same whatever is installed. It
	// overrides RequireVariable.
	HideVariable = "VERMILION_HIDE_PROGRAMS"
)

// MissingPrefix begins the message with which [Missing] skips a test. The test runner looks for it.
const MissingPrefix = "missing program: "

// Missing ends a test that needs a program or file that this machine does not have. The message must name what is
// missing. The test is skipped, or fails if [RequireVariable] is set.
func Missing(tb testing.TB, format string, args ...any) {
	tb.Helper()
	message := MissingPrefix + fmt.Sprintf(format, args...)
	if os.Getenv(RequireVariable) != "" && !programsAreHidden() {
		tb.Fatal(message)
	}
	tb.Skip(message)
}

// Program returns the path of a program in PATH, or ends the test as [Missing] does.
func Program(tb testing.TB, name string) string {
	tb.Helper()
	path, err := lookPath(name)
	if err != nil {
		Missing(tb, "%v", err)
	}
	return path
}

func programsAreHidden() bool { return os.Getenv(HideVariable) != "" }

// lookPath is like exec.LookPath, but obeys HideVariable.
func lookPath(name string) (string, error) {
	if programsAreHidden() {
		return "", fmt.Errorf("%s is hidden, because this run may use only Go", name)
	}
	return exec.LookPath(name)
}
