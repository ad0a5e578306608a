// Command redis-migrate moves a live data set from any Redis to any other.
package main

import (
	"os"

	"vermilion/internal/tools/migrate"
)

func main() { os.Exit(migrate.Main(os.Args[1:], os.Stdout, os.Stderr)) }
