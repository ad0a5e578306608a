//go:build !unix

package migrate

import "os"

// cutoverSignals lists the signals that request the cutover (the switch to the target). It is empty on systems without
// SIGUSR1, where only --cutover is available.
var cutoverSignals []os.Signal
