package process

import (
	"os"
	"os/signal"
	"syscall"
)

// SurviveClosedOutput keeps the process running after the reader of its standard output or standard error has gone, as
// when a log shipper restarts. Writes then fail, instead of ending the process. Programs that only print a result must
// not call it, so that they still end quietly in a pipeline.
func SurviveClosedOutput() {
	// Unlike signal.Ignore, this is not inherited by child processes, such as a Sentinel's scripts.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
}
