package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"vermilion/internal/testutil/testclock"
	"vermilion/test/oracle"
)

// An event is a line of "go test -json"; see "go doc test2json".
type event struct {
	Action  string
	Package string
	Test    string
	Output  string
	Elapsed float64 // seconds
}

// testID identifies a test or subtest. If the test field is empty, it identifies a package.
type testID struct{ pkg, test string }

// An eventLog is an io.Writer that consumes the output of one "go test -json".
type eventLog struct {
	console *console
	run     testRun
	partial []byte              // an incomplete last line
	output  map[testID][]string // buffered output of the tests that are still running
	ended   map[testID]bool     // for each top-level test that has started, whether it has ended
	open    []string            // packages that have started but not ended
	failed  map[string]bool     // set of failed packages

	tests     []testResult
	summaries []string // the line that begins with "ok", for each package that has passed
	replays   []string
}

func newEventLog(console *console, run testRun) *eventLog {
	return &eventLog{
		console: console, run: run, output: map[testID][]string{}, ended: map[testID]bool{}, failed: map[string]bool{},
	}
}

// Write implements io.Writer.
func (l *eventLog) Write(p []byte) (int, error) {
	l.partial = append(l.partial, p...)
	for {
		line, rest, complete := bytes.Cut(l.partial, []byte("\n"))
		if !complete {
			return len(p), nil
		}
		l.partial = rest
		var e event
		if json.Unmarshal(line, &e) != nil {
			l.console.printf("%s\n", line) // not JSON: a message from the go command itself
			continue
		}
		l.handle(e)
	}
}

// progressLine matches the lines with which a verbose test binary announces that a test starts or continues.
var progressLine = regexp.MustCompile(`^=== (RUN|PAUSE|CONT|NAME) `)

func (l *eventLog) handle(e event) {
	id := testID{strings.TrimPrefix(e.Package, oracle.Module+"/"), e.Test}
	switch e.Action {
	case "build-output":
		l.console.printf("%s", e.Output)
	case "start":
		l.open = append(l.open, id.pkg)
	case "run":
		l.output[id] = nil
		if !strings.Contains(id.test, "/") {
			l.ended[id] = false
		}
	case "output":
		if !progressLine.MatchString(e.Output) {
			l.output[id] = append(l.output[id], e.Output)
		}
	case "pass", "skip", "fail":
		if id.test == "" {
			l.endPackage(id, e.Action)
		} else {
			l.endTest(id, e)
		}
		delete(l.output, id)
	}
}

func (l *eventLog) endTest(id testID, e event) {
	result := testResult{pkg: id.pkg, name: id.test, elapsed: time.Duration(e.Elapsed * float64(time.Second))}
	isSubtest := result.isSubtest()
	if !isSubtest {
		l.ended[id] = true
	}
	switch e.Action {
	case "pass":
		if l.run.verbose {
			l.console.printf("%s", strings.Join(l.output[id], ""))
		}
	case "skip":
		result.skipped = skipReason(l.output[id])
	case "fail":
		result.failed = true
		l.console.printf("--- output of %s in %s\n%s", id.test, id.pkg, strings.Join(l.output[id], ""))
		if !isSubtest {
			l.addFailure(id)
		}
	}
	l.tests = append(l.tests, result)
}

func (l *eventLog) endPackage(id testID, action string) {
	l.open = slices.DeleteFunc(l.open, func(pkg string) bool { return pkg == id.pkg })
	lines := l.output[id]
	if action != "fail" {
		complete := l.checkComplete(id.pkg, strings.Join(lines, ""))
		if complete && action == "pass" && len(lines) > 0 {
			l.summaries = append(l.summaries, strings.TrimSpace(lines[len(lines)-1]))
		}
		return
	}
	// After a crash or a timeout, the report is in the output of a test that never ended.
	for running, text := range l.output {
		if running.pkg == id.pkg && running != id && len(text) > 0 {
			l.console.printf("--- output of %s in %s\n%s", running.test, id.pkg, strings.Join(text, ""))
			top, _, _ := strings.Cut(running.test, "/")
			l.addFailure(testID{id.pkg, top})
		}
	}
	l.console.printf("%s", strings.Join(lines, ""))
	if !l.failed[id.pkg] {
		l.addFailure(id)
	}
}

// failOpenPackages marks the packages that never reported a result as failed. This happens when a test calls
// os.Exit(0), because the go command then attributes the package's success to that test.
func (l *eventLog) failOpenPackages() {
	for _, pkg := range l.open {
		l.console.printf("FAIL\t%s: the process exited during a test\n", pkg)
		l.addFailure(testID{pkg: pkg})
	}
}

// checkComplete reports whether a package that reported no failure really ran its tests to completion, and records a
// failure if it did not. The check is needed because the go command looks only at the exit status of the test binary.
func (l *eventLog) checkComplete(pkg, output string) bool {
	started := false
	for id, ended := range l.ended {
		if id.pkg != pkg {
			continue
		}
		started = true
		if !ended {
			text := strings.Join(l.output[id], "")
			l.console.printf("FAIL\t%s: the process exited during %s\n%s", pkg, id.test, text)
			l.addFailure(id)
		}
	}
	if !started && !l.run.mayRunNothing(pkg, output) {
		l.console.printf("FAIL\t%s: none of its tests was run\n%s", pkg, output)
		l.addFailure(testID{pkg: pkg})
	}
	return !l.failed[pkg]
}

// nothingToRun matches the output for a package in which the go command or m.Run found no tests to run.
var nothingToRun = regexp.MustCompile(`\[no test files\]|no tests to run`)

// mayRunNothing reports whether it is acceptable that the package started no tests, given its output.
func (r testRun) mayRunNothing(pkg, output string) bool {
	if !nothingToRun.MatchString(output) {
		return false // TestMain did not call m.Run
	}
	if r.only != "" || !slices.Contains(r.packages, pkg) {
		return true
	}
	// Either the package has only benchmarks and examples, which is fine, or build constraints hide its tests.
	names, err := testNames(pkg)
	return err == nil && len(names) == 0
}

var testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w*)\(\w+ \*testing\.[TF]\)`)

// testNames returns the tests and fuzz targets in a package's directory, regardless of build constraints.
func testNames(pkg string) ([]string, error) {
	files, err := filepath.Glob(filepath.Join(pkg, "*_test.go"))
	if err != nil {
		return nil, err
	}
	var names []string
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for _, match := range testFunction.FindAllSubmatch(source, -1) {
			names = append(names, string(match[1]))
		}
	}
	return names, nil
}

func (l *eventLog) addFailure(id testID) {
	l.failed[id.pkg] = true
	replay := l.run.replay(id.pkg, id.test).String()
	if !slices.Contains(l.replays, replay) {
		l.replays = append(l.replays, replay)
	}
}

// logLine matches a line printed by t.Log or t.Skip.
var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.+)`)

// skipReason returns the first line of the last message in the output of a skipped test. A message that decides in
// which pass the test runs takes precedence, because a cleanup may log after it.
func skipReason(output []string) string {
	reason := "no reason given"
	for _, line := range output {
		if match := logLine.FindStringSubmatch(line); match != nil {
			reason = match[1]
		}
		if isPostponed(reason) || reason == testclock.NeedsSimulated {
			break
		}
	}
	return reason
}
