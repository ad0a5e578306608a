package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/test/oracle"
)

// testBudgets let no package of the name "dear" pass unnoticed.
var testBudgets = &budgets{usual: time.Hour, larger: map[string]time.Duration{"dear": time.Nanosecond}}

// runAndReport runs phases and returns everything that a user would see.
func runAndReport(t *testing.T, phases ...phase) (output string, passed bool) {
	t.Helper()
	var out strings.Builder
	start := time.Now()
	jobs, err := runPhases(t.Context(), &console{out: &out}, phases)
	if err != nil {
		t.Fatal(err)
	}
	passed = writeReport(&out, start, jobs, testBudgets)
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

// writeFile creates an executable file and its folders.
func writeFile(t *testing.T, name, text string) {
	t.Helper()
	err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o755))
	if err != nil {
		t.Fatal(err)
	}
}

// stubPrograms puts shell scripts at the front of PATH.
func stubPrograms(t *testing.T, scripts map[string]string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the scripts need Linux")
	}
	bin := t.TempDir()
	for name, script := range scripts {
		writeFile(t, filepath.Join(bin, name), "#!/bin/sh\n"+script+"\n")
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
}

// enterModule changes to a new module with these Go files, which get a package clause and import "testing".
func enterModule(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	writeFile(t, "go.mod", "module "+oracle.Module)
	for name, text := range files {
		writeFile(t, name, "package a; import \"testing\"\n"+text)
	}
}

// TestEveryKindOfFailureIsReported runs the go command on a small module, so it also notices a change of its output.
func TestEveryKindOfFailureIsReported(t *testing.T) {
	enterModule(t, map[string]string{
		"passes/a_test.go":  `func TestA(t *testing.T) {}; func TestB(t *testing.T) { t.Skip("no such program") }`,
		"fails/a_test.go":   `func TestA(t *testing.T) { t.Run("x", func(t *testing.T) { t.Error("wrong reply") }) }`,
		"crashes/a_test.go": `func TestA(t *testing.T) { go panic("in a goroutine"); select {} }`,
		"broken/a_test.go":  `func TestA(t *testing.T) { undefinedName() }`,
	})
	all := testRun{env: []string{"VERMILION_SEED=7"}, packages: packageSet{"..."}}
	none := testRun{only: "NoSuchTest", packages: packageSet{"passes"}}
	output, passed := runAndReport(t, phase{name: "all", run: all.run}, phase{name: "none", run: none.run})
	if passed {
		t.Error("the run passed, want a failure")
	}
	wantOutput(t, output,
		"ok  \t"+oracle.Module+"/passes", "no such program: passes TestB", "wrong reply", "panic: in a goroutine",
		"undefined: undefinedName", "FAIL\tall: tests failed in broken, crashes, fails", "FAIL\tnone: no test was run",
		"\n1 passed, 1 failed, 1 skipped\n", "VERMILION_SEED=7 go test -count=1 -run '^TestA$' ./fails\n",
		"VERMILION_SEED=7 go test -count=1 -run '^TestA$' ./crashes\n",
		"VERMILION_REQUIRE_PROGRAMS=1 VERMILION_SEED=7 go test -count=1 ./broken\n")
}

func TestRunSpansModules(t *testing.T) {
	const fails = `func TestA(t *testing.T) { t.Fail() }`
	enterModule(t, map[string]string{"a/a_test.go": fails, "test/b/a_test.go": fails})
	writeFile(t, "test/go.mod", "module "+oracle.Module+"/test")
	r := testRun{packages: packageSet{"test/b", "a"}}
	output, _ := runAndReport(t, phase{name: "both", run: r.run})
	wantOutput(t, output, "tests failed in a, test/b\n",
		" go test -count=1 -run '^TestA$' ./a\n", " go test -C test -count=1 -run '^TestA$' ./b\n")
}

func TestCachedResultsFollowTheFiles(t *testing.T) {
	enterModule(t, map[string]string{
		"internal/unit/a_test.go": `func TestA(t *testing.T) {}`,
		"test/guide/a_test.go": `import "os"
			func TestA(t *testing.T) {
				if text, _ := os.ReadFile("../../guide"); string(text) != "right" { t.Fail() }
			}`,
	})
	writeFile(t, "test/go.mod", "module "+oracle.Module+"/test")
	run := func() (output string) {
		stamp, err := stampFiles()
		if err != nil {
			t.Fatal(err)
		}
		r := testRun{packages: packageSet{"internal/unit", "test/guide"}, stamp: stamp}
		output, _ = runAndReport(t, phase{name: "a", run: r.run})
		return output
	}
	writeFile(t, "guide", "right")
	run()
	writeFile(t, "bin/program", "")
	wantOutput(t, run(), "/unit\t(cached)", "/test/guide\t(cached)")
	writeFile(t, "guide", "mistaken")
	wantOutput(t, run(), "/unit\t(cached)", "tests failed in test/guide\n")
}

func TestReportNamesPackagesOverBudget(t *testing.T) {
	const test = "func TestA(t *testing.T) {}"
	enterModule(t, map[string]string{"cheap/a_test.go": test, "dear/a_test.go": test})
	output, passed := runAndReport(t, phase{name: "a", run: testRun{packages: packageSet{"cheap", "dear"}}.run})
	_, over, _ := strings.Cut(output, "over their budget")
	if !passed || !strings.Contains(over, "dear") || strings.Contains(over, "cheap") {
		t.Errorf("want success, and only dear over its budget:\n%s", output)
	}
	if !regexp.MustCompile(`(?m)^ok .*/cheap\t.*\tCPU \d`).MatchString(output) {
		t.Errorf("the CPU time of cheap is missing:\n%s", output)
	}
}

func TestPackagesMustRunTheirTests(t *testing.T) {
	const test = "func TestA(t *testing.T) {}\n"
	enterModule(t, map[string]string{
		"passes/a_test.go":    test,
		"benchmark/a_test.go": `func BenchmarkA(b *testing.B) {}`,
		"nomain/a_test.go":    test + `func TestMain(m *testing.M) {}`,
		"exits/a_test.go":     `import "syscall"; func TestA(t *testing.T) { syscall.Exit(0) }`,
		"hidden/a.go":         `var _ testing.T`,
		"hidden/a_js_test.go": test,
	})
	all := testRun{packages: packageSet{"passes", "benchmark", "nomain", "exits", "hidden"}}
	filtered := testRun{only: "TestA", packages: packageSet{"passes", "hidden"}}
	output, _ := runAndReport(t, phase{name: "all", run: all.run}, phase{name: "filtered", run: filtered.run})
	wantOutput(t, output,
		"FAIL\tall: tests failed in exits, hidden, nomain\n", "exits: the process exited during a test",
		"nomain: none of its tests was run", "=== filtered: passed")
}

func TestRaceInServerHasReplay(t *testing.T) {
	stubPrograms(t, map[string]string{"go": `echo "DATA RACE" >"${GORACE##*log_path=}.1"`})
	r := testRun{server: &server{flags: []string{"-race"}}, only: "Load", packages: packageSet{"a"}}
	output, _ := runAndReport(t, phase{name: "load", run: r.run})
	wantOutput(t, output, "1 processes reported data races",
		"VERMILION_BUILD=-race GORACE=halt_on_error=1 go test -count=1 -run=Load ./a\n")
}

func openRealProject(t *testing.T) *project {
	t.Chdir(filepath.Join("..", ".."))
	p, err := openProject()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// A package that is renamed must not silently drop out of its group.
func TestGroupsNamePackages(t *testing.T) {
	all := openRealProject(t).testedPackages()
	groups := slices.Concat(invariantPackages, concurrentPackages, harnessPackages, fullRunSuites, loadSuites,
		sharedStructures, serialPackages, slowUnderRace, quickUnits, alsoConcurrent, suitesWithoutRace, worldSuites,
		packagesOf(gateBudgets.larger), []string{releaseBuilder, soakSuite, durableSuite, backupSuite})
	for _, tree := range groups {
		if len(all.within(tree)) == 0 {
			t.Errorf("%s has no tests", tree)
		}
	}
}

// A test that is renamed must not silently drop out of its selection.
func TestPatternsNameTests(t *testing.T) {
	all := openRealProject(t).testedPackages()
	selections := map[string]packageSet{
		loadTests:       all.within(loadSuites...),
		concurrentTests: sharedStructures,
		worldTests:      worldSuites,
		bulkTests:       all.within(concurrentPackages...).except(serialPackages...),
	}
	check := func(pattern string, packages ...string) {
		var names []string
		for _, pkg := range packages {
			found, err := testNames(pkg)
			if err != nil {
				t.Fatal(err)
			}
			names = append(names, found...)
		}
		for alternative := range strings.SplitSeq(pattern, "|") {
			if !slices.ContainsFunc(names, regexp.MustCompile(alternative).MatchString) {
				t.Errorf("%s matches no test in %s", alternative, packages)
			}
		}
	}
	for pattern, packages := range selections {
		check(pattern, packages...)
	}
	for _, suites := range []map[string]string{quickSuites, gateSuites} {
		for pkg, pattern := range suites {
			check(pattern, pkg)
		}
	}
}

func TestPlansAreWellFormed(t *testing.T) {
	p := openRealProject(t)
	plans := map[string][]phase{
		"quick": quickRun(p), "gate": gateRun(p), "standard": standardRun(p, nil),
		"narrow": standardRun(p, []string{"internal/acl"}),
		"repeat": repeatRun(p, map[string][]string{"internal/acl": {"TestA"}, "internal/types": {"TestB"}}, 2),
	}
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
