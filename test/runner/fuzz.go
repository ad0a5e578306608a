package main

import (
	"errors"
	"fmt"
	"os"
	"path"
	"regexp"
	"strings"
	"time"
)

// fullFuzzTime is how long each target is fuzzed at scale 1. The go command keeps the inputs that reached new code in
// its cache, so successive runs build on each other.
const fullFuzzTime = 4 * time.Second

// A fuzzTarget is a function FuzzXxx.
type fuzzTarget struct{ pkg, name string }

var (
	fuzzFunction = regexp.MustCompile(`(?m)^func (Fuzz\w*)\(`)
	// These two match the output of "go test -fuzz".
	failingInput = regexp.MustCompile(`Failing input written|failure while testing seed corpus`)
	triedInputs  = regexp.MustCompile(`execs: [1-9]`)
)

func (p *project) fuzzTargets() ([]fuzzTarget, error) {
	var targets []fuzzTarget
	for _, file := range p.files {
		if !strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for _, match := range fuzzFunction.FindAllSubmatch(source, -1) {
			targets = append(targets, fuzzTarget{path.Dir(file), string(match[1])})
		}
	}
	return targets, nil
}

func fuzzing(p *project, c campaigns) []phase {
	each := max(time.Second, time.Duration(float64(fullFuzzTime)*c.scale))
	run := func(j *job) error {
		targets, err := p.fuzzTargets()
		if err != nil {
			return err
		}
		var failures []error
		for _, target := range targets {
			failures = append(failures, j.fuzz(target, each))
			if j.ctx.Err() != nil {
				break
			}
		}
		return errors.Join(failures...)
	}
	return []phase{{name: "install", run: install}, {name: "fuzz", needs: installed, run: run}}
}

// fuzz fuzzes one target. The go command writes an input that fails to the package's testdata/fuzz, where every later
// "go test" finds it.
func (j *job) fuzz(target fuzzTarget, duration time.Duration) error {
	start := time.Now()
	output, err := j.output(command{args: []string{
		"go", "test", "-run=^$", "-fuzz=^" + target.name + "$", "-fuzztime=" + duration.String(),
		"-fuzzminimizetime=10x", "./" + target.pkg,
	}})
	j.tests = append(j.tests, testResult{pkg: target.pkg, name: target.name, elapsed: time.Since(start)})
	// The fuzzer sometimes reports its own deadline as an error when time runs out in the middle of an input.
	if strings.Contains(output, "context deadline exceeded") && !failingInput.MatchString(output) {
		err = nil
	}
	if err == nil && !triedInputs.MatchString(output) {
		err = errors.New("the time ran out before a new input was tried; raise VERMILION_SCALE")
	}
	if err == nil {
		j.console.printf("ok  \t%s/%s\t%s\n", module, target.pkg, target.name)
		return nil
	}
	j.console.printf("%s", output)
	j.replays = append(j.replays, testRun{}.replay(target.pkg, target.name).String())
	return fmt.Errorf("%s in %s: %w", target.name, target.pkg, err)
}
