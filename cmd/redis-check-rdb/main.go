// Command redis-check-rdb validates RDB files and summarizes their contents.
package main

import (
	"os"

	"vermilion/internal/tools/check/rdb"
)

func main() { os.Exit(rdb.Main(os.Args[0], os.Args[1:], os.Stdout, os.Stderr)) }
