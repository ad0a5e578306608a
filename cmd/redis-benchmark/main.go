// Command redis-benchmark measures a server's throughput and latency.
package main

import (
	"os"
	"os/signal"
	"syscall"

	"vermilion/internal/tools/benchmark"
)

func main() {
	signal.Ignore(syscall.SIGHUP) // keep running if the terminal is closed
	os.Exit(benchmark.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}
