// Command redis-benchmark measures how fast a server answers.
package main

import (
	"os"
	"os/signal"
	"syscall"

	"vermilion/internal/tools/benchmark"
)

func main() {
	signal.Ignore(syscall.SIGHUP) // a long run outlives its terminal
	os.Exit(benchmark.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}
