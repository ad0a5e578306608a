package oracletest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Locales compiles locales, such as en_US.UTF-8, and makes this process and those that it starts find them, and no
// others, until the test ends. Without localedef and its sources the test ends: see [Missing].
func Locales(tb testing.TB, names ...string) {
	tb.Helper()
	dir := tb.TempDir()
	for _, name := range names {
		Localedef(tb, name, "--no-archive", filepath.Join(dir, name))
	}
	tb.Setenv("LOCPATH", dir)
}

// Localedef compiles one locale; args say where to.
func Localedef(tb testing.TB, name string, args ...string) {
	tb.Helper()
	language, charset, _ := strings.Cut(name, ".")
	if _, err := os.Stat("/usr/share/i18n/locales/" + language); err != nil {
		Missing(tb, "the package locales is not installed: %v", err)
	}
	args = append([]string{"-i", language, "-f", charset}, args...)
	if out, err := exec.Command(Program(tb, "localedef"), args...).CombinedOutput(); err != nil {
		tb.Fatalf("localedef %s: %v\n%s", name, err, out)
	}
}
