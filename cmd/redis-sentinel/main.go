// Command redis-sentinel is redis-server in Sentinel mode. The mode follows from the name: a link called redis-sentinel
// to redis-server does the same.
package main

import (
	"os"

	"vermilion/internal/base/process"
	"vermilion/internal/server/node"
)

func main() {
	process.ReserveTitle() // first of all: it needs the memory of the arguments
	os.Exit(node.Main(os.Args))
}
