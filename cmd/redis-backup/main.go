// Command redis-backup backs up a Redis-compatible server continuously, and restores it to a chosen time.
package main

import (
	"os"

	_ "golang.org/x/crypto/x509roots/fallback" // lets S3 be verified where the system has no CAs, as in the image

	"vermilion/internal/tools/backup"
)

func main() { os.Exit(backup.Main(os.Args[1:], os.Stdout, os.Stderr)) }
