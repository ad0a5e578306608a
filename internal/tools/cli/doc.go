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
package cli
