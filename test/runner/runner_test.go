package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// runAndReport runs phases and returns everything that a user would see.
func runAndReport(t *testing.T, phases ...phase) (output string, passed bool) {
	t.Helper()
	var out strings.Builder
	start := time.Now()
	jobs, err := runPhases(t.Context(), &console{out: &out}, phases)
	if err != nil {
		t.Fatal(err)
	}
	passed = writeReport(&out, start, jobs)
	return out.String(), passed
}

func wantOutput(t *testing.T, output string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(output, part) {
			t.Errorf("the output lacks %q:\n%s", part, output)
		}
	}
}

func TestFailureStopsOnlyPhasesThatNeedIt(t *testing.T) {
	var ran []string
	record := func(j *job) error {
		ran = append(ran, j.name)
		return nil
	}
	output, passed := runAndReport(t,
		phase{name: "a", run: func(*job) error { return errors.New("broken") }},
		phase{name: "b", needs: []string{"a"}, run: record},
		phase{name: "c", after: []string{"b"}, run: record},
	)
	if passed || !slices.Equal(ran, []string{"c"}) {
		t.Errorf("passed is %v and %q ran, want false and only c", passed, ran)
	}
	wantOutput(t, output, "FAIL\ta: broken", `FAIL	b: not run, because "a" did not pass`)
}

// TestEveryKindOfFailureIsReported runs the go command on a small module, so it also notices a change of its output.
func TestEveryKindOfFailureIsReported(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod":            "module " + module,
		"passes/a_test.go":  `func TestA(t *testing.T) {}; func TestB(t *testing.T) { t.Skip("no such program") }`,
		"fails/a_test.go":   `func TestA(t *testing.T) { t.Run("x", func(t *testing.T) { t.Error("wrong reply") }) }`,
		"crashes/a_test.go": `func TestA(t *testing.T) { go panic("in a goroutine"); select {} }`,
		"broken/a_test.go":  `func TestA(t *testing.T) { undefinedName() }`,
	} {
		if strings.HasSuffix(name, ".go") {
			text = `package a; import "testing"; ` + text
		}
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	all := testRun{env: []string{"VERMILION_SEED=7"}, packages: []string{"./..."}}
	none := testRun{flags: []string{"-run=NoSuchTest"}, packages: []string{"./passes"}}
	output, passed := runAndReport(t, phase{name: "all", run: all.run}, phase{name: "none", run: none.run})
	if passed {
		t.Error("the run passed")
	}
	wantOutput(t, output,
		"ok  \tvermilion/passes", "no such program: passes TestB", "wrong reply", "panic: in a goroutine",
		"undefined: undefinedName", "FAIL\tall: tests failed in broken, crashes, fails", "FAIL\tnone: no test was run",
		"VERMILION_SEED=7 go test -count=1 -run '^TestA$' ./fails\n",
		"VERMILION_SEED=7 go test -count=1 -run '^TestA$' ./crashes\n",
		"VERMILION_SEED=7 go test -count=1 ./broken\n")
}

func openRealProject(t *testing.T) *project {
	t.Chdir(filepath.Join("..", ".."))
	p, err := openProject()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.close)
	return p
}

// A package that is renamed must not silently drop out of its group.
func TestGroupsNamePackages(t *testing.T) {
	all := openRealProject(t).testedPackages()
	groups := slices.Concat(invariantPackages, concurrentPackages, harnessPackages, waitingSuites, slowSuites,
		loadSuites, sharedStructures, serialPackages, []string{packagingSuite, soakSuite})
	for _, tree := range groups {
		if len(all.in(tree)) == 0 {
			t.Errorf("%s has no tests", tree)
		}
	}
}

func TestPlansAreWellFormed(t *testing.T) {
	p := openRealProject(t)
	plans := map[string][]phase{"standard": standardRun(p)}
	for _, part := range parts {
		plans[part.name] = part.plan(p, campaigns{scale: 1})
	}
	for name, phases := range plans {
		if err := checkPhases(phases); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestDocumentsListAllParts(t *testing.T) {
	openRealProject(t)
	for _, file := range []string{"CONTRIBUTING.md", ".github/workflows/tests.yml"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, part := range parts {
			if !regexp.MustCompile("[`[ ]" + part.name + "[]`,]").Match(text) {
				t.Errorf("%s does not name the part %q of the full run", file, part.name)
			}
		}
	}
}
