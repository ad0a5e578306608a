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

// Go reports an input as hung after 10 s. If the time for fuzzing ends before that, it kills the worker and passes.
const (
	// workerGrace is how long Go waits for a worker before it kills it.
	workerGrace = 2 * time.Second
	// repeatExtraTime is added to the time of a target that may hang: 10 s to find the input again, and Go's 10 s.
	repeatExtraTime = 20 * time.Second
	// maxIdleRepeats limits the time that repeats can waste on a busy machine.
	maxIdleRepeats = 8
)

// A fuzzTarget is a function FuzzXxx.
type fuzzTarget struct{ pkg, name string }

var (
	fuzzFunction = regexp.MustCompile(`(?m)^func (Fuzz\w*)\(`)
	// These match the output of "go test -fuzz".
	failingInput = regexp.MustCompile(`Failing input written|failure while testing seed corpus`)
	triedInputs  = regexp.MustCompile(`execs: [1-9]`)
	fuzzProgress = regexp.MustCompile(`(?m)^fuzz: elapsed: (\w+),`)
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
		f := &fuzzer{job: j, each: each}
		var failures []error
		for _, target := range targets {
			failures = append(failures, f.fuzz(target))
			if j.ctx.Err() != nil {
				break
			}
		}
		return errors.Join(failures...)
	}
	return []phase{{name: "install", run: install}, {name: "fuzz", needs: installed, run: run}}
}

// A fuzzer fuzzes targets one after the other.
type fuzzer struct {
	job         *job
	each        time.Duration
	idleRepeats int // repeats that found nothing
}

// fuzz fuzzes one target. The go command writes an input that fails or hangs to the package's testdata/fuzz, where
// every later "go test" finds it.
func (f *fuzzer) fuzz(target fuzzTarget) error {
	j := f.job
	start := time.Now()
	output, err := f.attempt(target, f.each)
	if err == nil && killedWorker(output, f.each) {
		output, err = f.repeat(target, output)
	}
	j.tests = append(j.tests, testResult{pkg: target.pkg, name: target.name, elapsed: time.Since(start)})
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

// repeat fuzzes a target again whose worker was killed, for long enough that Go reports a hang. A killed worker is no
// failure by itself, because a busy machine can cause it too. first is the output of the first attempt.
func (f *fuzzer) repeat(target fuzzTarget, first string) (output string, err error) {
	if f.idleRepeats == maxIdleRepeats {
		f.job.tests = append(f.job.tests, testResult{
			pkg: target.pkg, name: target.name, skipped: "the check for a hang, because the machine is too busy",
		})
		return first, nil
	}
	f.job.console.printf("%s in %s did not stop in time; looking for a hang\n", target.name, target.pkg)
	output, err = f.attempt(target, f.each+repeatExtraTime)
	if err == nil {
		f.idleRepeats++
	}
	return output, err
}

// attempt runs "go test -fuzz" once.
func (f *fuzzer) attempt(target fuzzTarget, duration time.Duration) (output string, err error) {
	output, err = f.job.output(command{args: []string{
		"go", "test", "-run=^$", "-fuzz=^" + target.name + "$", "-fuzztime=" + duration.String(),
		"-fuzzminimizetime=10x", "./" + target.pkg,
	}})
	// The fuzzer sometimes reports its own deadline as an error when time runs out in the middle of an input.
	if strings.Contains(output, "context deadline exceeded") && !failingInput.MatchString(output) {
		err = nil
	}
	return output, err
}

// killedWorker reports whether fuzzing took so much longer than duration that Go may have had to kill a worker.
func killedWorker(output string, duration time.Duration) bool {
	lines := fuzzProgress.FindAllStringSubmatch(output, -1)
	if len(lines) == 0 {
		return false
	}
	elapsed, err := time.ParseDuration(lines[len(lines)-1][1])
	return err == nil && elapsed >= (duration+workerGrace).Round(time.Second)
}
