// Command redis-pod starts and looks after a server or a Sentinel in a pod of the Helm chart.
package main

import (
	"os"

	"vermilion/internal/tools/pod"
)

func main() { os.Exit(pod.Main(os.Args[1:], os.Stdout, os.Stderr)) }
