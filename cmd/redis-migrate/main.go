// Command redis-migrate copies a live data set between Redis-compatible servers.
package main

import (
	"os"

	"vermilion/internal/tools/migrate"
)

func main() { os.Exit(migrate.Main(os.Args[1:], os.Stdout, os.Stderr)) }
