// Package process manages the server's operating system process: its title in ps, the pid file, daemonizing, the open
// file limit, CPU affinity, the OOM score, and readiness notification to a supervisor. It also writes the corresponding
// Redis log messages.
//
// As in setproctitle, the title overwrites the memory of the command line and the environment, from which the kernel
// serves /proc/PID/cmdline:
//
//	argv[0] \0 argv[1] \0 ... argv[n] \0 ENV=1 \0 ENV=2 \0 ...
//	└───────── the title may reach this far ─────────────┘
//	                                └ a nonzero byte here tells the kernel that this is a title
//
// os.Args points into that memory, so main must first call ReserveTitle, which replaces the arguments with copies.
//
// Redis daemonizes by forking, which a multithreaded Go process cannot do. Daemonize re-executes the program in a new
// session instead.
//
// Titles and OOM scores are supported only on Linux, and Windows has no sessions or file limits. The comment of each
// function describes its fallback.
package process
