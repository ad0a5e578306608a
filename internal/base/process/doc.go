// Package process is what the server asks of the operating system about itself: the title that ps shows, the
// pid file, detaching from the terminal, the limit of open files, the CPUs to run on, the out-of-memory score, and
// telling a supervisor that it is ready. Texts that Redis logs about these are logged here.
//
// The title is written over the memory in which the kernel handed over the command line and the environment,
// because that is where /proc/PID/cmdline reads it from:
//
//	argv[0] \0 argv[1] \0 ... argv[n] \0 ENV=1 \0 ENV=2 \0 ...
//	└───────── the title may reach this far ─────────────┘
//	                                └ no zero here tells the kernel that it is a title
//
// Go's os.Args are views of that memory, so ReserveTitle, called first in main, replaces them by copies.
//
// Daemonizing in Redis is a fork, which a Go process with its threads cannot do. Here the process starts
// itself again in a new session, and the first one exits. See Daemonize.
//
// Where a system lacks something - titles and scores outside Linux, sessions and limits on Windows - the
// functions do nothing, and say so in their comment.
package process
