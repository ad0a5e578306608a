package sentinelserver

import (
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
)

// Event implements sentinel.Env.
func (s *Sentinel) Event(level logfile.Level, name, text string) {
	s.log.Logf(level, "%s %s", name, text)
	if level != logfile.Debug {
		s.srv.Publish(name, text)
	}
}

// Log implements sentinel.Env.
func (s *Sentinel) Log(level logfile.Level, text string) { s.log.Logf(level, "%s", text) }

// LogLevel implements sentinel.Env.
func (s *Sentinel) LogLevel() config.Loglevel { return s.cfg.Loglevel }

// SetLogLevel implements sentinel.Env. It is called only by a command that holds the gate exclusively.
func (s *Sentinel) SetLogLevel(level config.Loglevel) {
	if err := s.cfg.Set([]config.Pair{{Name: "loglevel", Value: level.String()}}, config.SetOptions{}); err != nil {
		s.log.Warningf("Can't change loglevel: %v", err)
	}
}

// LoadSecret implements sentinel.Env.
func (s *Sentinel) LoadSecret(name string, secret *config.Secret, valueOrigin, fileOrigin string) error {
	return s.cfg.LoadSecret(name, secret, valueOrigin, fileOrigin)
}

// SecretChanged implements sentinel.Env.
func (s *Sentinel) SecretChanged(name string, secret *config.Secret) {
	s.cfg.SecretChanged(name, secret)
}

// Start implements sentinel.Env.
func (s *Sentinel) Start(argv []string) (pid int, err error) {
	cmd := &exec.Cmd{Path: argv[0], Args: argv, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}
	setProcessGroup(cmd)
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	pid = cmd.Process.Pid
	s.scripts[pid] = cmd
	go func() {
		defer crash.Guard()
		_ = cmd.Wait() // ProcessState has the same information as the error
		signal, status := exitStatus(cmd.ProcessState)
		s.srv.Post(func() {
			delete(s.scripts, pid)
			s.state.ScriptEnded(now(), pid, signal, status)
		})
	}()
	return pid, nil
}

// exitStatus returns the signal that killed a process, or else its exit status.
func exitStatus(p *os.ProcessState) (signal, status int) {
	if w, ok := p.Sys().(syscall.WaitStatus); ok && w.Signaled() {
		return int(w.Signal()), 0
	}
	return 0, p.ExitCode()
}

// Kill implements sentinel.Env.
func (s *Sentinel) Kill(pid int) { killScript(s.scripts[pid]) }

// Executable implements sentinel.Env.
func (s *Sentinel) Executable(path string) bool {
	info, err := os.Stat(path)
	return err == nil && (info.Mode()&0o111 != 0 || runtime.GOOS == "windows")
}

// crashStatus is the exit status after SENTINEL SIMULATE-FAILURE. Tests check for it.
const crashStatus = 99

// Crash implements sentinel.Env.
func (s *Sentinel) Crash() { s.srv.Process.Exit(crashStatus) }
