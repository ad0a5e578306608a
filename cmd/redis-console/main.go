// Command redis-console serves a web interface for inspecting and managing a Redis-compatible server.
package main

import (
	"os"

	_ "golang.org/x/crypto/x509roots/fallback" // for hosted servers where the system has no CAs, as in the image

	"vermilion/internal/tools/console"
)

func main() { os.Exit(console.Main(os.Args[1:], os.Stdout, os.Stderr)) }
