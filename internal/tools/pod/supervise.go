package pod

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"vermilion/internal/tools/cmdline"
)

const (
	tendInterval = time.Second
	pollInterval = 250 * time.Millisecond // while a start or a stop is waiting

	// patience is how long a pod waits for something that is desirable, but may never happen.
	patience = 30 * time.Second
)

// A keeper looks after one kind of server. Its methods are called from one goroutine.
type keeper interface {
	// prepare returns the server's arguments, or the reason why it cannot start yet. It is called again until it
	// succeeds; waited is the time since the first call.
	prepare(args []string, waited time.Duration) ([]string, error)
	// tend returns nil if the pod is ready, and otherwise the reason why not.
	tend() error
	// leave returns nil if the server can stop, and otherwise what it is waiting for. It is called again until it
	// succeeds or patience runs out.
	leave(waited time.Duration) error
}

// supervise runs the server until it exits.
func (p *pod) supervise(k keeper, args []string) error {
	if !slices.Contains(p.servers, p.self) && !slices.Contains(p.sentinels, p.self) {
		return fmt.Errorf("--self %q is neither in --servers nor in --sentinels", p.self)
	}
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	status := &status{pod: p}
	status.set(errors.New("starting"))
	ln, err := net.Listen("tcp", p.readyAddr)
	if err != nil {
		return err
	}
	defer ln.Close()
	//nolint:errcheck // returns when the listener is closed
	go (&http.Server{Handler: status, ReadHeaderTimeout: callTimeout}).Serve(ln)

	var serverArgs []string
	prepared := status.retry(stopping, func(waited time.Duration) (err error) {
		serverArgs, err = k.prepare(args, waited)
		return err
	})
	if !prepared {
		return nil
	}
	server := exec.Command(serverProgram(), serverArgs...)
	server.Stdout, server.Stderr = p.stdout, p.stderr
	if err := server.Start(); err != nil {
		return err
	}
	exited := make(chan error, 1)
	go func() { exited <- server.Wait() }()
	for stopping.Err() == nil {
		select {
		case err := <-exited:
			return serverError(err)
		case <-stopping.Done():
		case <-time.After(tendInterval):
			status.set(k.tend())
		}
	}
	leaving, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	status.retry(leaving, k.leave)
	_ = server.Process.Signal(syscall.SIGTERM) // fails only if the server has exited already
	return serverError(<-exited)
}

// serverError passes on the server's exit status.
func serverError(err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("redis-server: %w", err)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() > 0 {
		return cmdline.WithStatus(exit.ExitCode(), err)
	}
	return err
}

// serverProgram returns the redis-server next to this program, or else the one in PATH.
func serverProgram() string {
	self, _ := os.Executable()
	if path, err := exec.LookPath(filepath.Join(filepath.Dir(self), "redis-server")); err == nil {
		return path
	}
	return "redis-server"
}

// status is the reason why the pod is not ready, or "". It answers the readiness probe.
type status struct {
	pod    *pod
	reason atomic.Value
}

// set records the reason, and logs it if it is new.
func (s *status) set(err error) {
	reason, message := "", "ready"
	if err != nil {
		reason = err.Error()
		message = "not ready: " + reason
	}
	if s.reason.Swap(reason) != reason {
		s.pod.log.Info(message)
	}
}

func (s *status) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	if reason := s.reason.Load().(string); reason != "" {
		http.Error(w, reason, http.StatusServiceUnavailable)
	}
}

// retry calls try until it succeeds or ctx is done, and reports whether it succeeded.
func (s *status) retry(ctx context.Context, try func(waited time.Duration) error) bool {
	for began := time.Now(); ctx.Err() == nil; time.Sleep(pollInterval) {
		err := try(time.Since(began))
		if err == nil {
			return true
		}
		s.set(err)
	}
	return false
}
