// Package logfile writes the server log in Redis's format.
//
//	4711:M 22 Nov 2026 18:25:10.042 * Ready to accept connections
//	 │   │  │                       │ └ text
//	 │   │  └ local time            └ level: . debug  - verbose  * notice  # warning
//	 │   └ role: M master, S replica, X Sentinel, C saving child
//	 └ process id
//
// Each line is written with a single write(2), so lines from different goroutines or processes never interleave, and no
// lock is needed. The log file is reopened for every line. It can therefore be rotated or deleted while the server
// runs, and a relative path follows the working directory. Without a file name, the log goes to standard output, which
// is switched to append mode.
//
// Standard error can be redirected to the log file, to capture fatal errors of the Go runtime (stderr.go).
//
// A line below the log level costs one atomic load. Lines are formatted on the caller's goroutine.
package logfile
