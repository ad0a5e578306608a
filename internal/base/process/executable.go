package process

import (
	"os"
	"path/filepath"
)

// selfLink leads to the running program on Linux, regardless of the directories above it.
const selfLink = "/proc/self/exe"

// Executable returns a path with which this process can start its own program again. On Linux, that works even if the
// program is below a directory that the user cannot search, as after "sudo -u redis bin/redis-server" below /root.
func Executable() (string, error) {
	path, err := os.Executable()
	if err != nil {
		return "", err
	}
	if !isReachable(path) && isReachable(selfLink) {
		return selfLink, nil
	}
	return path, nil
}

func isReachable(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// setName sets the name by which killall and pgrep find the process on Linux. It does nothing on other systems.
func setName(program string) {
	_ = os.WriteFile("/proc/self/comm", []byte(filepath.Base(program)), 0)
}
