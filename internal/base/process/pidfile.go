package process

import (
	"fmt"
	"os"
)

// DefaultPidFile is where a daemon writes its process ID if the pidfile parameter is not set.
const DefaultPidFile = "/var/run/redis.pid"

// WritePidFile writes the process ID into a file.
func WritePidFile(path string) error {
	return os.WriteFile(path, fmt.Appendf(nil, "%d\n", os.Getpid()), 0o666)
}

// RemovePidFile removes the file at path, unless it is a directory.
func RemovePidFile(path string) {
	if st, err := os.Lstat(path); err == nil && !st.IsDir() {
		_ = os.Remove(path) // Redis also ignores errors
	}
}
