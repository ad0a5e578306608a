package oracletest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Locales compiles the named locales, such as en_US.UTF-8, and sets LOCPATH so that this process and its children find
// only these until the test ends. If localedef or its sources are not installed, it calls [Missing].
func Locales(tb testing.TB, names ...string) {
	tb.Helper()
	dir := tb.TempDir()
	for _, name := range names {
		Localedef(tb, name, "--no-archive", filepath.Join(dir, name))
	}
	tb.Setenv("LOCPATH", dir)
}

// Localedef compiles one locale. args specify the output location.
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
