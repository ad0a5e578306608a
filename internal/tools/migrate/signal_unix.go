//go:build unix

package migrate

import (
	"os"
	"syscall"
)

// cutoverSignals lists the signals that request the cutover.
var cutoverSignals = []os.Signal{syscall.SIGUSR1}
