// Package cmdline makes redis-backup, redis-migrate, redis-relay, redis-console and redis-pod behave alike. Each of
// them describes itself as a cobra command and passes it to Run, which adds --help, --version and shell completion, and
// turns an error into a message and an exit status. The options for connecting to a server, and the format of the log,
// are here too.
//
// The programs that have a counterpart in Redis keep its command line, and do not use this package.
package cmdline

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"vermilion/internal/base/version"
)

// The exit statuses that all programs have.
const (
	statusFailure = 1
	statusUsage   = 2
)

const helpWidth = 120

// statusError is an error with an exit status of its own.
type statusError struct {
	error
	status int
}

// WithStatus returns an error that makes Run print err and return status.
func WithStatus(status int, err error) error { return statusError{err, status} }

type usageError struct{ error }

// Usage marks err as a mistake in the command line.
func Usage(err error) error { return usageError{err} }

// Operands returns a check that a command has one operand for each name.
func Operands(names ...string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != len(names) {
			return fmt.Errorf("expected %s", strings.Join(names, " and "))
		}
		return nil
	}
}

// Run executes a program, and returns its exit status and the error that it has printed, if any. args does not include
// the program's name. The commands must not set PersistentPreRun.
func Run(root *cobra.Command, args []string, stdout, stderr io.Writer) (status int, err error) {
	root.SetArgs(append([]string{}, args...)) // nil would stand for os.Args
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.SilenceErrors, root.SilenceUsage = true, true
	root.DisableSuggestions = true
	root.Version = version.Vermilion
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	root.Flags().Bool("version", false, "print the version")
	root.PersistentFlags().BoolP("help", "h", false, "print this help")
	root.SetHelpFunc(func(c *cobra.Command, _ []string) { printHelp(stdout, c) })
	root.SetFlagErrorFunc(withoutValue)
	root.InitDefaultCompletionCmd(args...)
	for _, c := range append([]*cobra.Command{root}, root.Commands()...) {
		if !c.Runnable() { // cobra would print the help and succeed
			c.RunE = func(*cobra.Command, []string) error {
				printHelp(stderr, c)
				return Usage(errors.New("expected COMMAND"))
			}
		}
	}
	accepted := false // cobra has found no mistake in the command line
	root.PersistentPreRun = func(*cobra.Command, []string) { accepted = true }

	command, err := root.ExecuteC()
	if err == nil {
		return 0, nil
	}
	if _, isUsage := errors.AsType[usageError](err); isUsage || !accepted {
		fmt.Fprintf(stderr, "%s: %s; see %s --help\n", root.Name(), oneLine(err.Error()), command.CommandPath())
		return statusUsage, err
	}
	fmt.Fprintf(stderr, "%s: %s\n", root.Name(), oneLine(err.Error()))
	if e, ok := errors.AsType[statusError](err); ok {
		return e.status, err
	}
	return statusFailure, err
}

// withoutValue replaces the errors that quote a malformed option along with its value, which may be a password.
func withoutValue(_ *cobra.Command, err error) error {
	if e, ok := errors.AsType[*pflag.NotExistError](err); ok && e.GetSpecifiedShortnames() != "" {
		return fmt.Errorf("unknown flag: -%s (long options start with two dashes)", e.GetSpecifiedName())
	}
	if e, ok := errors.AsType[*pflag.InvalidSyntaxError](err); ok {
		name, _, _ := strings.Cut(e.GetSpecifiedFlag(), "=")
		return fmt.Errorf("bad flag syntax: %s", name)
	}
	return err
}

// printHelp prints the help of a command, which is also its part of the manual page.
func printHelp(w io.Writer, c *cobra.Command) {
	c.DisableFlagsInUseLine = true
	description := strings.TrimSpace(c.Long)
	if description == "" {
		description = c.Short
	}
	fmt.Fprintf(w, "Usage: %s\n\n%s\n", c.UseLine(), description)
	if c.HasAvailableSubCommands() {
		fmt.Fprint(w, "\nCommands:\n")
	}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			fmt.Fprintf(w, "  %-*s  %s\n", sub.NamePadding(), sub.Name(), sub.Short)
		}
	}
	c.Flags().SortFlags = false
	fmt.Fprintf(w, "\nOptions:\n%s", c.Flags().FlagUsagesWrapped(helpWidth))
	if !c.HasParent() && !c.HasAvailableSubCommands() {
		fmt.Fprintf(w, "\n\"%s completion bash|zsh|fish|powershell\" prints a completion script.\n", c.Name())
	}
}
