package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A phase is one step of a run, such as "lint" or "unit tests".
type phase struct {
	name string
	// after lists the phases that must end before this phase starts, whether or not they pass.
	after []string
	// needs lists the phases that must pass before this phase starts. If any of them fails, this phase is not run.
	needs []string
	run   func(*job) error
}

// thenAlone appends phases that have the machine for themselves: each waits until all phases before it have ended.
func thenAlone(phases []phase, last ...phase) []phase {
	for _, p := range last {
		for _, earlier := range phases {
			p.after = append(p.after, earlier.name)
		}
		phases = append(phases, p)
	}
	return phases
}

// A job is one execution of a phase, together with its result.
type job struct {
	phase
	ctx     context.Context
	console *console
	running atomic.Bool
	done    chan struct{} // closed when the fields below are final

	start, end time.Time
	tests      []testResult
	replays    []string // shell commands that reproduce the failures
	err        error

	mu         sync.Mutex               // guards the fields below while packages run at once
	cpu        time.Duration            // CPU time of all child processes
	packageCPU map[string]time.Duration // the part of it that each package has taken
}

// charge attributes CPU time to a package.
func (j *job) charge(pkg string, cpu time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.packageCPU[pkg] += cpu
}

// console serializes the output of concurrent jobs.
type console struct {
	mu  sync.Mutex
	out io.Writer
}

func (c *console) printf(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fmt.Fprintf(c.out, format, args...)
}

// checkPhases checks that phase names are unique and that each phase depends only on earlier phases, which rules out
// cycles.
func checkPhases(phases []phase) error {
	seen := map[string]bool{}
	for _, p := range phases {
		for _, name := range slices.Concat(p.after, p.needs) {
			if !seen[name] {
				return fmt.Errorf("phase %q waits for %q, which does not precede it", p.name, name)
			}
		}
		if seen[p.name] {
			return fmt.Errorf("there are two phases named %q", p.name)
		}
		seen[p.name] = true
	}
	return nil
}

// runPhases starts each phase as soon as its predecessors have ended, and returns after all phases have ended.
func runPhases(ctx context.Context, console *console, phases []phase) ([]*job, error) {
	if err := checkPhases(phases); err != nil {
		return nil, err
	}
	jobs := map[string]*job{}
	var ordered []*job
	for _, p := range phases {
		j := &job{phase: p, ctx: ctx, console: console, done: make(chan struct{})}
		j.packageCPU = map[string]time.Duration{}
		jobs[p.name] = j
		ordered = append(ordered, j)
	}
	var running sync.WaitGroup
	for _, j := range ordered {
		running.Go(func() { j.execute(jobs) })
	}
	showProgress(console, ordered)
	running.Wait()
	return ordered, nil
}

// progressInterval is the time between two lines that show the progress of a run. The compiler prints nothing, so a
// first run would otherwise be silent for minutes.
const progressInterval = 20 * time.Second

// showProgress names the running jobs at regular intervals, until all jobs have ended.
func showProgress(console *console, jobs []*job) {
	start := time.Now()
	ticker := time.NewTicker(progressInterval)
	defer ticker.Stop()
	for len(jobs) > 0 {
		select {
		case <-jobs[0].done:
			jobs = jobs[1:]
		case <-ticker.C:
			var names []string
			for _, j := range jobs {
				if j.running.Load() {
					names = append(names, j.name)
				}
			}
			console.printf("... %v, running: %s\n", time.Since(start).Round(time.Second), strings.Join(names, "; "))
		}
	}
}

// execute waits for the job's predecessors and then runs the job. jobs maps phase names to their jobs.
func (j *job) execute(jobs map[string]*job) {
	defer close(j.done)
	for _, name := range slices.Concat(j.after, j.needs) {
		<-jobs[name].done
	}
	j.start = time.Now()
	j.end = j.start
	if j.ctx.Err() != nil {
		j.err = fmt.Errorf("not run: %w", j.ctx.Err())
		return
	}
	for _, name := range j.needs {
		if jobs[name].err != nil {
			j.err = fmt.Errorf("not run, because %q did not pass", name)
			return
		}
	}
	j.console.printf("=== %s: started\n", j.name)
	j.running.Store(true)
	j.err = j.run(j)
	j.running.Store(false)
	j.end = time.Now()
	if j.err != nil {
		j.console.printf("=== %s: FAILED: %v\n", j.name, j.err)
		return
	}
	j.console.printf("=== %s: passed in %v\n", j.name, j.end.Sub(j.start).Round(time.Second))
}

// A command is a program with its arguments and extra environment variables.
type command struct {
	env  []string // NAME=value
	args []string
}

// words splits a command line at white space and returns it as a command.
func words(line string) command { return command{args: strings.Fields(line)} }

// commands returns the body of a phase that runs the given command lines.
func commands(lines ...string) func(*job) error {
	var list []command
	for _, line := range lines {
		list = append(list, words(line))
	}
	return func(j *job) error { return j.exec(list...) }
}

// String returns the command as it would be typed into a shell.
func (c command) String() string {
	var quoted []string
	for _, setting := range c.env {
		name, value, _ := strings.Cut(setting, "=")
		quoted = append(quoted, name+"="+shellQuote(value))
	}
	for _, arg := range c.args {
		quoted = append(quoted, shellQuote(arg))
	}
	return strings.Join(quoted, " ")
}

func shellQuote(word string) string {
	if word != "" && !strings.ContainsAny(word, " \t\n'\"\\$^*?|&;<>()[]{}#~`!") {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// process prepares c to run as a part of the job.
func (j *job) process(c command) *exec.Cmd {
	cmd := exec.CommandContext(j.ctx, c.args[0], c.args[1:]...)
	cmd.Env = append(os.Environ(), c.env...)
	// Limit the wait for output, because a server left behind by a crashed test keeps the output pipe open.
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

// wait runs cmd to completion and adds its CPU time to the job's total. If the run is canceled, wait terminates cmd and
// its descendants.
func (j *job) wait(cmd *exec.Cmd) error {
	var signaled []*os.Process
	cmd.Cancel = func() (err error) {
		signaled, err = interruptTree(cmd.Process)
		return err
	}
	err := cmd.Run()
	for _, p := range signaled {
		p.Kill() // most have already exited
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.cpu += cpuTime(cmd)
	return err
}

// cpuTime returns the CPU time of a command that has ended, with that of the processes for which it has waited.
func cpuTime(cmd *exec.Cmd) time.Duration {
	if cmd.ProcessState == nil { // it has not started
		return 0
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// output runs c and returns what it wrote to standard output and standard error.
func (j *job) output(c command) (string, error) {
	var text bytes.Buffer
	cmd := j.process(c)
	cmd.Stdout = &text
	cmd.Stderr = &text
	err := j.wait(cmd)
	return text.String(), err
}

// exec runs the commands in order and prints their output. It continues after a failure and returns the first error.
func (j *job) exec(commands ...command) error {
	var first error
	for _, c := range commands {
		text, err := j.output(c)
		j.console.printf("%s", text)
		if err == nil {
			continue
		}
		j.replays = append(j.replays, c.String())
		if first == nil {
			first = fmt.Errorf("%s: %w", c, err)
		}
	}
	return first
}
