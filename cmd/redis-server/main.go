// Command redis-server is the server.
//
// default.pgo is a processor profile of it. It tells the compiler which paths are travelled most, so that a
// request takes up to a sixth fewer instructions. go generate makes it anew, which is of use when these paths have
// changed a lot.
package main

//go:generate -command profile go test -run=- -benchtime=9s -o=/dev/null -cpuprofile=default.pgo
//go:generate profile -bench=Requests ../../internal/server/engine

import (
	"os"

	"vermilion/internal/base/process"
	"vermilion/internal/server/node"
)

func main() {
	process.ReserveTitle() // first of all: it needs the memory of the arguments
	os.Exit(node.Main(os.Args))
}
