// Package logfile is Redis's log.
//
//	4711:M 22 Nov 2026 18:25:10.042 * Ready to accept connections
//	 │   │  │                       │ └ text
//	 │   │  └ local time            └ level: . debug  - verbose  * notice  # warning
//	 │   └ role: M master, S replica, X Sentinel, C a process that saves
//	 └ process id
//
// Each line is one write(2), so that lines of several writers on one file - goroutines, processes, a test
// suite that notes what it does - never mix, and no lock is held over it. A log file is opened anew for each
// line: it can be moved or deleted while the server runs, and a relative name follows the working
// directory. Standard output, the log without a file name, stays open and is switched to appending.
//
// The file also gets what the runtime says of a crash that no code of ours can report (stderr.go).
//
// A line below the level costs one atomic load. Lines are formatted on the caller's goroutine.
package logfile
