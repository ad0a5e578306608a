//go:build !unix

package migrate

import "os"

// cutoverSignals is empty where there are no such signals: --cutover does it.
var cutoverSignals []os.Signal
