package process

import (
	"bytes"
	"io"
	"os"
	"os/exec"
)

// daemonMark in the environment tells a process that it is the detached one.
const daemonMark = "VERMILION_DAEMONIZED"

// Detached reports whether this process was started by Daemonize, and forgets the mark, so that processes it
// starts do not see it. Call it once, before reading the configuration.
func Detached() bool {
	if os.Getenv(daemonMark) == "" {
		return false
	}
	os.Unsetenv(daemonMark)
	return true
}

// Daemonize starts the program again in a session of its own, with /dev/null as standard input, output and
// error, and returns its process id. The caller then exits with status 0.
//
// The new process starts like this one did: with the command line args, in the directory dir, and with
// stdin - what this process has read from its standard input, if anything - to read once more.
func Daemonize(args []string, dir string, stdin []byte) (pid int, err error) {
	exe, err := os.Executable()
	if err != nil {
		return 0, err
	}
	cmd := exec.Command(exe)
	cmd.Args = args
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), daemonMark+"=1")
	cmd.SysProcAttr = newSession()
	if len(stdin) == 0 {
		if err := cmd.Start(); err != nil {
			return 0, err
		}
		pid = cmd.Process.Pid
		return pid, cmd.Process.Release()
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		return 0, err
	}
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	// A daemon that does not read all of it has ended early, for reasons it has logged.
	_, _ = io.Copy(in, bytes.NewReader(stdin))
	in.Close()
	pid = cmd.Process.Pid
	return pid, cmd.Process.Release()
}
