// Package node makes one process of the parts: it reads the command line and the configuration, starts the log and
// the server in the order in which an operator expects to read it, waits for signals and shuts down.
//
//	arguments -> config -> log -> (daemon) -> limits of the system -> server -> listen -> Ready to accept connections
//	signals, SHUTDOWN -> stop listening -> close clients -> remove pid file -> exit status
package node
