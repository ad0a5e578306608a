package cmdline

import (
	"context"
	"io"
	"net"
	"os"
	"os/signal"
	"time"

	"vermilion/internal/base/network"
	"vermilion/internal/base/process"
)

// A Machine is what a program needs from the operating system, apart from files and the environment. Tests replace it,
// to run the program in their own process on a simulated clock and network. Most fields stand for the function of the
// same name in package net, signal, os or process.
type Machine struct {
	Stdout, Stderr io.Writer

	DialTimeout         func(network, address string, timeout time.Duration) (net.Conn, error)
	Listen              func(network, address string) (net.Listener, error)
	Notify              func(chan<- os.Signal, ...os.Signal)
	Exit                func(status int)
	SurviveClosedOutput func()
	// Network is for event loops.
	Network network.Network

	// RunServer, if not nil, takes the place of a redis-server process. It runs a server with a command line and the
	// text of a configuration file until ctx is canceled, and returns an error if the server fails before that.
	RunServer func(ctx context.Context, args []string, config string, log io.Writer) error
}

// OS returns the real machine.
func OS(stdout, stderr io.Writer) *Machine {
	return &Machine{
		Stdout: stdout, Stderr: stderr, DialTimeout: net.DialTimeout, Listen: net.Listen, Notify: signal.Notify,
		Exit: os.Exit, SurviveClosedOutput: process.SurviveClosedOutput, Network: network.OS,
	}
}
