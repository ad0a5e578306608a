// Command redis-cli is the client for people and scripts.
package main

import (
	"os"

	"vermilion/internal/base/process"
	"vermilion/internal/tools/cli"
)

func main() {
	process.ReserveTitle() // first of all: it needs the memory of the arguments
	os.Exit(cli.Main(os.Args))
}
