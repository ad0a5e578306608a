// Package shell is what interactive command lines know, on a terminal and in a browser: which commands there are, how a
// line may go on, and how a reply is shown.
//
//	COMMAND DOCS ──NewHelp──▶ Help ──Hint, Completions──▶ what may follow a line
//	  or our own ──OwnHelp──┘
package shell
