//go:build unix

package migrate

import (
	"os"
	"syscall"
)

// cutoverSignals lists the signals that request the cutover (the switch to the target).
var cutoverSignals = []os.Signal{syscall.SIGUSR1}
