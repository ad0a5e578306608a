package compatibility

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
)

// checksumFile lists all other files in testdata, in the format of sha256sum. It only grows.
const checksumFile = "testdata/SHA256SUMS"

func listedChecksums(t *testing.T) []string {
	return slices.Collect(strings.Lines(read(t, checksumFile)))
}

// actualChecksums returns the line of checksumFile for each file that matches a pattern.
func actualChecksums(t *testing.T, pattern string) (lines []string) {
	files, err := filepath.Glob(pattern)
	must(t, err)
	for _, file := range files {
		name := strings.TrimPrefix(filepath.ToSlash(file), "testdata/")
		lines = append(lines, fmt.Sprintf("%x  %s\n", sha256.Sum256([]byte(read(t, file))), name))
	}
	return lines
}

// appendChecksums adds the new files of a release to checksumFile.
func appendChecksums(t *testing.T, r release) {
	lines := listedChecksums(t)
	for _, line := range actualChecksums(t, r.file("*")) {
		if !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	must(t, os.WriteFile(checksumFile, []byte(strings.Join(lines, "")), 0o644))
}

func TestFilesAreUnchanged(t *testing.T) {
	listed, actual := listedChecksums(t), actualChecksums(t, release("*").file("*"))
	for _, line := range listed {
		if !slices.Contains(actual, line) {
			t.Errorf("this file was changed or removed; restore it: %s", line)
		}
	}
	for _, line := range actual {
		if !slices.Contains(listed, line) {
			t.Errorf("%s lacks the line: %s", checksumFile, line)
		}
	}
}

// TestChecksumsOnlyGrow catches a file that was changed together with its checksum.
func TestChecksumsOnlyGrow(t *testing.T) {
	if _, err := os.Stat("../../.git"); err != nil {
		t.Skipf("the source tree has no history: %v", err)
	}
	git := exec.Command(oracletest.Program(t, "git"), "log", "--full-history", "--patch", "--no-color", "--format=",
		"--", checksumFile)
	history, err := git.CombinedOutput()
	if err != nil {
		t.Fatalf("git log: %v\n%s", err, history)
	}
	listed := listedChecksums(t)
	for line := range strings.Lines(string(history)) {
		added, isAdded := strings.CutPrefix(line, "+")
		if isAdded && !strings.HasPrefix(added, "++ ") && !slices.Contains(listed, added) {
			t.Errorf("%s has lost a line; restore it and its file: %s", checksumFile, added)
		}
	}
}

func TestEachArchiveIsChecked(t *testing.T) {
	archives, err := filepath.Glob(release("*").file("*.zip"))
	must(t, err)
	all := slices.Concat(fixtures, groupFixtures)
	for _, archive := range archives {
		if !slices.ContainsFunc(all, func(f fixture) bool { return f.name+".zip" == filepath.Base(archive) }) {
			t.Errorf("no test loads %s", archive)
		}
	}
}
