// Package cli is redis-cli: the body of the client that people and scripts use to talk to a server.
//
//	                       ┌ noninteractive   a command of the command line
//	arguments ─▶ Options ─▶│ evalMode         --eval, --ldb
//	environment            │ repl             lines of standard input, or of an Editor on a terminal
//	                       └ a mode           --scan --pipe --rdb --replica --stat --bigkeys ...
//	                            │
//	      issue ─▶ send ─▶ conn ─▶ readReply ─▶ formatter ─▶ standard output
//	        └ connects, follows MOVED and ASK     raw, for people, CSV, JSON
//
// To scripts it is redis-cli 7.0.15, byte for byte: standard output, the exit status, and nearly all of standard error.
// Only explanations (--help) are in our own words. How a reply looks is decided by Options.Output alone, which is raw
// unless standard output is a terminal or FAKETTY is set.
//
// To a person at a terminal, that is when standard input and standard output are both one, it is more: see
// line_editor.go, completion.go, guard.go, shellpipe.go and internal/tools/progress. None of that can be reached from a
// script, unless FAKETTY_WITH_PROMPT is set: then the keys of a terminal may come through a pipe.
//
// Errors that end the program travel as *exit up to Main, which alone prints them. errLost says that the connection is
// gone and a new one may be tried.
package cli
