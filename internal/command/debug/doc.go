// Package debug implements the DEBUG subcommands that inspect or generate data, or that send sample replies. They are
// ordinary handlers, like those of package command. Subcommands that modify the server are implemented by the
// subsystems that they affect.
package debug
