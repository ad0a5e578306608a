// Package shell provides command help, argument hints, tab completion and reply formatting for the interactive command
// lines of redis-cli and redis-console.
//
//	COMMAND DOCS reply ─────NewHelp─────▶ Help ──▶ Hint, Completions, Topic
//	built-in command table ─BuiltinHelp─┘
package shell
