//go:build !unix

package migrate

import "os"

// cutoverSignals is empty on systems without SIGUSR1, where only --cutover triggers the cutover.
var cutoverSignals []os.Signal
