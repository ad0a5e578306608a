// Command redis-check-rdb checks RDB files, and tells what is in them.
package main

import (
	"os"

	"vermilion/internal/tools/check/rdb"
)

func main() { os.Exit(rdb.Main(os.Args[0], os.Args[1:], os.Stdout, os.Stderr)) }
