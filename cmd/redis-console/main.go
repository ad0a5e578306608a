// Command redis-console shows a Redis in the browser, and steers it from there.
package main

import (
	"os"

	"vermilion/internal/tools/console"
)

func main() { os.Exit(console.Main(os.Args[1:], os.Stdout, os.Stderr)) }
