// Command redis-relay gives an application one address for a Raft group, whose connections outlive any node.
package main

import (
	"os"

	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/relay"
)

func main() { os.Exit(relay.Execute(os.Args[1:], cmdline.OS(os.Stdout, os.Stderr))) }
