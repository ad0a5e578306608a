package process

import (
	"bytes"
	"io"
	"os"
	"os/exec"
)

// daemonMark is the environment variable that marks the process started by Daemonize.
const daemonMark = "VERMILION_DAEMONIZED"

// Detached reports whether this process was started by Daemonize. It unsets daemonMark, so that child processes do not
// inherit the variable. Call it once, before reading the configuration.
func Detached() bool {
	if os.Getenv(daemonMark) == "" {
		return false
	}
	_ = os.Unsetenv(daemonMark) // fails only for an invalid name
	return true
}

// Daemonize re-executes the program in a new session, with its standard streams connected to /dev/null, and returns the
// new process ID. The caller should then exit with status 0.
//
// args is the command line of the new process, and dir is its working directory. stdin holds anything that this process
// has read from its standard input, and is replayed to the new process.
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
	// Ignore write errors: they mean that the daemon has exited early, and it has logged the reason.
	_, _ = io.Copy(in, bytes.NewReader(stdin))
	_ = in.Close()
	pid = cmd.Process.Pid
	return pid, cmd.Process.Release()
}
