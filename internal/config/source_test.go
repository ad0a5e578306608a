package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/testutil/texttest"
)

func TestFilesAsSaved(t *testing.T) {
	const text, want = "# settings\nhz 20\nrequirepass wört\n", "20 wört"
	dir := t.TempDir()
	result := func(h Host, args ...string) (string, error) {
		c, err := Load(append([]string{"redis-server"}, args...), h)
		return fmt.Sprint(c.Hz, " ", c.Requirepass), err
	}
	for name, read := range map[string]func(path string) (string, error){
		"file":     func(path string) (string, error) { return result(testHost(dir), path) },
		"sentinel": func(path string) (string, error) { return result(testHost(dir), path, "--sentinel") },
		"include":  func(path string) (string, error) { return result(testHost(dir), "--include", path) },
		"pattern":  func(path string) (string, error) { return result(testHost(dir), "--include", path+"*") },
		"standard input": func(path string) (string, error) {
			f, err := os.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = f.Close() })
			got, err := result(Host{Stdin: f}, "-")
			if err != nil {
				err = fmt.Errorf("%s: %w", path, err)
			}
			return got, err
		},
		"rewritten": func(path string) (string, error) {
			c, err := Load([]string{"redis-server", path}, testHost(dir))
			if err == nil {
				err = rewrite(c, RewriteOptions{})
			}
			if err != nil {
				return "", err
			}
			if after := readDoc(t, path); strings.Contains(after, "???") || !strings.Contains(after, "# settings\n") {
				t.Errorf("the rewrite has not understood the file:\n%q", after)
			}
			return result(testHost(dir), path)
		},
	} {
		t.Run(name, func(t *testing.T) { texttest.Check(t, text, want, read) })
	}
}

func TestLastLineEndsWithItsFile(t *testing.T) {
	for _, texts := range [][2]string{{"hz 20\n# end", "requirepass word\n"}, {"requirepass word", "#limits\nhz 20\n"}} {
		dir := t.TempDir()
		first := write(t, dir, "1.conf", texts[0])
		write(t, dir, "2.conf", texts[1])
		for _, args := range [][]string{{"x", "--include", filepath.Join(dir, "*.conf")}, {"x", first, "-"}} {
			c, err := Load(args, Host{Stdin: strings.NewReader(texts[1])})
			if err != nil || c.Hz != 20 || c.Requirepass != "word" {
				t.Errorf("%q of %q: hz %d, requirepass %q, error %v", args, texts, c.Hz, c.Requirepass, err)
			}
		}
	}
}

func TestReportOfLine(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "1.conf", "hz 1\nhz 2\n")
	second := write(t, dir, "2.conf", "\nhz\u00a03\n")
	_, err := Load([]string{"x", "--include", filepath.Join(dir, "*.conf")}, Host{})
	invalid, ok := errors.AsType[*FileError](err)
	if want := "a no-break space)\nThat is line 2 of " + second; !ok || !strings.Contains(invalid.Report(), want) {
		t.Errorf("got %v, want a report with %q", err, want)
	}
}
