package tooltest

import (
	"io"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/test/oracle"
)

// A Command describes a run of redis-backup or redis-migrate.
type Command struct {
	Program string
	Args    []string
	// Stdout and Stderr receive the output, unless they are nil. They may be the same Output.
	Stdout, Stderr io.Writer
	// Env is added to the environment. It has an effect only on a process.
	Env []string
	// BeforeServer, if not nil, is called before each start of a temporary server. It has an effect only in a world.
	BeforeServer func()
}

// Killed is the exit status of a tool that has not exited by itself.
const Killed = -1

// A Tool is a Command that has been started. Any goroutine may call its methods.
type Tool struct {
	signal func(os.Signal)
	ended  chan struct{}
	status int // valid once ended is closed
}

// Start starts the tool, which is killed at the end of the test.
func (c Command) Start(t *testing.T) *Tool {
	t.Helper()
	tool := &Tool{ended: make(chan struct{})}
	var err error
	if s := simulationOf(t); s != nil {
		err = s.start(c, tool)
	} else {
		err = c.startProcess(t, tool)
	}
	check(t, err)
	t.Cleanup(func() { tool.Kill() })
	return tool
}

func (c Command) startProcess(t *testing.T, tool *Tool) error {
	cmd := oracle.ToolCommand(t, c.Program, c.Args...)
	cmd.Env = append(os.Environ(), c.Env...)
	cmd.Stdout, cmd.Stderr = c.Stdout, c.Stderr
	if err := cmd.Start(); err != nil {
		return err
	}
	tool.signal = func(s os.Signal) { _ = cmd.Process.Signal(s) } // fails if the process has exited
	go func() {
		_ = cmd.Wait() // the status tells
		tool.status = cmd.ProcessState.ExitCode()
		close(tool.ended)
	}()
	return nil
}

// Signal sends a signal. In a world, redis-backup knows only SIGTERM and SIGKILL.
func (t *Tool) Signal(s os.Signal) { t.signal(s) }

// Kill ends the tool with SIGKILL. It returns Killed, or the exit status if the tool has exited before.
func (t *Tool) Kill() (status int) {
	t.signal(os.Kill)
	<-t.ended
	return t.status
}

// Ended returns a channel that is closed when the tool has ended.
func (t *Tool) Ended() <-chan struct{} { return t.ended }

// Wait returns the exit status. It kills a tool that has not exited within a time.
func (t *Tool) Wait(limit time.Duration) (status int) {
	select {
	case <-t.ended:
		return t.status
	case <-time.After(limit):
		return t.Kill()
	}
}

// An Output collects what tools print. It is safe for concurrent use.
type Output struct {
	mu   sync.Mutex
	text strings.Builder
}

// Write implements io.Writer.
func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

// String returns the output so far.
func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}
