// Command redis-console serves a web interface for inspecting and managing a Redis-compatible server.
package main

import (
	"os"

	"vermilion/internal/tools/console"
)

func main() { os.Exit(console.Main(os.Args[1:], os.Stdout, os.Stderr)) }
