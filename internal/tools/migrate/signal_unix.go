//go:build unix

package migrate

import (
	"os"
	"syscall"
)

// cutoverSignals ask to cut over.
var cutoverSignals = []os.Signal{syscall.SIGUSR1}
