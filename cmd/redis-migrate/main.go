// Command redis-migrate copies a live data set between Redis-compatible servers.
package main

import (
	"os"

	_ "golang.org/x/crypto/x509roots/fallback" // for hosted servers where the system has no CAs, as in the image

	"vermilion/internal/tools/migrate"
)

func main() { os.Exit(migrate.Main(os.Args[1:], os.Stdout, os.Stderr)) }
