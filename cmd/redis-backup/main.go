// Command redis-backup backs up a Redis-compatible server continuously, and restores it to a chosen time.
package main

import (
	"os"

	"vermilion/internal/tools/backup"
)

func main() { os.Exit(backup.Main(os.Args[1:], os.Stdout, os.Stderr)) }
