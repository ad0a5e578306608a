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
// inherit the variable, and gives the daemon the name under which it was invoked. Call it once, before reading the
// configuration.
func Detached() bool {
	if os.Getenv(daemonMark) == "" {
		return false
	}
	_ = os.Unsetenv(daemonMark) // fails only for an invalid name
	setName(os.Args[0])         // the kernel has named the process after the path from Executable
	return true
}

// A WorkingDir is a working directory to which the process can return. It is kept open, because its path may lead
// through a directory that the user cannot search, as after "sudo -u redis" below /root.
type WorkingDir struct {
	file *os.File // nil if the user cannot read the directory
	path string   // "" if unknown
}

// OpenWorkingDir returns the current working directory. The caller must close it.
func OpenWorkingDir() WorkingDir {
	file, _ := os.Open(".")
	path, _ := os.Getwd()
	return WorkingDir{file, path}
}

// Close releases the directory.
func (d WorkingDir) Close() {
	_ = d.file.Close() // fails only if file is nil
}

// enter makes d the working directory, if the user has access to it.
func (d WorkingDir) enter() {
	if d.file.Chdir() != nil {
		_ = os.Chdir(d.path) // without access, the process cannot have used a relative path in d either
	}
}

// Daemonize re-executes the program in a new session, with its standard streams connected to /dev/null, and returns the
// new process ID. The caller should then exit with status 0.
//
// args is the command line of the new process. Both processes continue in dir, so that relative paths in args keep
// their meaning. stdin holds anything that this process has read from its standard input, and is replayed to the new
// process.
func Daemonize(args []string, dir WorkingDir, stdin []byte) (pid int, err error) {
	exe, err := Executable()
	if err != nil {
		return 0, err
	}
	dir.enter()
	cmd := exec.Command(exe)
	cmd.Args = args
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
