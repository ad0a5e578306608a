// Package cli implements redis-cli, the command-line client. It follows the behavior of Redis's src/redis-cli.c.
//
//	                       ┌ noninteractive   a command given as arguments
//	arguments ─▶ Options ─▶│ evalMode         --eval, --ldb
//	environment            │ repl             lines from standard input or from an Editor
//	                       └ a special mode   --scan --pipe --rdb --replica --stat --bigkeys ...
//	                            │
//	    execute ─▶ send ─▶ conn ─▶ readReply ─▶ format ─▶ standard output
//	        └ connects, follows MOVED and ASK     raw, human-readable, CSV, JSON
//
// For scripts, it matches Redis's redis-cli byte for byte in standard output, the exit status and nearly all of
// standard error; only the help texts differ. Options.Output alone selects the reply format, which defaults to raw
// unless standard output is a terminal or FAKETTY is set.
//
// When standard input and standard output are both terminals, it adds line editing and completion (line_editor.go),
// confirmation of dangerous commands (confirm.go), shell pipes (shellpipe.go) and progress bars. Scripts cannot trigger
// these features, except that FAKETTY_WITH_PROMPT makes the line editor read keystrokes from a pipe.
//
// Fatal errors are returned as *exitError up to Main, which prints them. errConnLost means that the connection is
// unusable and the caller may reconnect.
//
// # Limits and rare cases
//
//   - With -e, an error inside the reply of EXEC counts too, and --cluster call first tries all nodes.
//   - After AUTH or HELLO, a failed setup is tried again. A login by command is repeated after a redirection or a
//     reconnection, until RESET or connect. --user logs in even without a password. An empty password without --user
//     means no login.
//   - An IPv6 address may have brackets, and needs them in a URL.
//   - Unlike in Redis, a reconnection selects the previous database, and a MOVED without a host means the same host.
//     RESP3 big numbers and attributes work, and --scan prints keys with zero bytes whole. --pipe says why the
//     connection was closed.
//   - --bigkeys and --keystats report the size of arrays. --keystats prints its report once.
package cli
