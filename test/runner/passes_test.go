package main

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
)

// harness stands in for packages testclock and oracletest. A test that calls did appends its name to the file "ran".
const harness = `import "os"
	func skipIf(t *testing.T, name, value, reason string) { if os.Getenv(name) == value { t.Skip(reason) } }
	func real(t *testing.T) {
		skipIf(t, "` + testclock.Variable + `", "` + testclock.SimulatedOnly + `", "` + testclock.NeedsReal + `")
	}
	func simulated(t *testing.T) {
		skipIf(t, "` + testclock.Variable + `", "` + testclock.RealOnly + `", "` + testclock.NeedsSimulated + `")
	}
	func program(t *testing.T) {
		skipIf(t, "` + oracletest.HideVariable + `", "1", "` + oracletest.MissingPrefix + `x")
	}
	func did(t *testing.T) {
		f, _ := os.OpenFile("../ran", os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
		f.WriteString(t.Name() + " ")
	}
`

// runSet runs a set in a module with the given tests, and returns the report and the tests that called did, in order.
func runSet(t *testing.T, set *testSet, installation error, tests string) (output string, ran []string) {
	t.Helper()
	t.Setenv(oracletest.HideVariable, "")
	enterModule(t, map[string]string{"a/a_test.go": harness + tests})
	set.name, set.packages = "tests", packageSet{"a"}
	setup := []phase{
		{name: "install", run: func(*job) error { return installation }}, {name: "build", run: commands()},
	}
	output, _ = runAndReport(t, inTwoPasses(setup, []*testSet{set})...)
	names, err := os.ReadFile("ran")
	if err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return output, strings.Fields(string(names))
}

const testsOfEachKind = `
	func TestReal(t *testing.T) { real(t); did(t) }
	func TestOtherReal(t *testing.T) { real(t); did(t) }
	func TestProgram(t *testing.T) { program(t); did(t) }
	func TestRealProgram(t *testing.T) { real(t); program(t); did(t) }
	func TestMixed(t *testing.T) {
		t.Run("real", func(t *testing.T) { real(t); did(t) })
		t.Run("simulated", func(t *testing.T) { simulated(t); did(t) })
	}
	func TestPlain(t *testing.T) { did(t) }`

func TestEachTestRunsOnceAndRealOnesLast(t *testing.T) {
	output, ran := runSet(t, &testSet{}, nil, testsOfEachKind)
	want := "TestMixed/simulated TestPlain TestReal TestOtherReal TestProgram TestRealProgram TestMixed/real"
	if !slices.Equal(ran, strings.Fields(want)) || strings.Contains(output, "FAIL") {
		t.Errorf("%s have run, want %s and no failure:\n%s", ran, want, output)
	}
}

func TestGateLeavesProgramsAndUnlistedTests(t *testing.T) {
	set := &testSet{onlyGo: func(_, test string) bool { return strings.HasPrefix(test, "TestReal") }}
	output, ran := runSet(t, set, errors.New("no network"), testsOfEachKind)
	if want := "TestMixed/simulated TestPlain TestReal"; !slices.Equal(ran, strings.Fields(want)) {
		t.Errorf("%s have run, want %s", ran, want)
	}
	wantOutput(t, output, "tests: "+leftToAll+": a TestMixed/real and 2 more\n", "=== tests, real clock: passed",
		"tests, real clock: "+leftToAll+": a TestRealProgram\n")
}

func TestFirstPassDoesNotNeedTheInstallation(t *testing.T) {
	output, _ := runSet(t, &testSet{}, errors.New("no network"), testsOfEachKind)
	wantOutput(t, output, "=== tests: passed", "FAIL\ttests, real clock: not run")
}

func TestTestThatNeitherPassRunsIsAFailure(t *testing.T) {
	output, _ := runSet(t, &testSet{}, nil, `
		func TestPlain(t *testing.T) { did(t) }
		func TestBoth(t *testing.T) { real(t); simulated(t) }
		func TestNested(t *testing.T) { simulated(t); t.Run("real", real) }`)
	wantOutput(t, output, "FAIL\ttests, real clock: TestBoth in a needs both clocks", "TestNested in a needs both")
}

func TestCleanupDoesNotHideWhyATestIsSkipped(t *testing.T) {
	_, ran := runSet(t, &testSet{}, nil, `
		func TestPlain(t *testing.T) { did(t) }
		func TestLogs(t *testing.T) { t.Cleanup(func() { t.Log("goodbye") }); real(t); did(t) }`)
	if !slices.Contains(ran, "TestLogs") {
		t.Errorf("only %s have run", ran)
	}
}
