// Package backup is the command line of redis-backup, which records the replication stream of a server in a repository
// and restores the state at a chosen time from it. Each subcommand has a file. The work is done in the subpackages:
//
//	server ──archive──> repository (in a store) ──restore──> RDB file or server
package backup

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"vermilion/internal/net/tlsconf"
	"vermilion/internal/tools/remote"
)

const mainUsage = `Usage: redis-backup COMMAND [options] ARGUMENTS

Backs up a server, a Raft group or a cluster continuously, and restores it to a chosen time.

  run SOURCE REPOSITORY  Record snapshots and every write, until stopped.
  list REPOSITORY        Show the time ranges that can be restored.
  log REPOSITORY         Show the recorded writes, for example to find a FLUSHALL.
  restore REPOSITORY     Write an earlier state to a file or a server.
  verify REPOSITORY      Check every object and try restoring.

A REPOSITORY is a directory or s3://bucket/prefix. "redis-backup COMMAND --help" lists the options.
`

// Exit codes.
const (
	exitError = 1
	exitUsage = 2
)

// subcommand is an entry in the table of subcommands. run defines its flags, calls invocation.parse and does the work.
// Its context is canceled by SIGINT and SIGTERM.
type subcommand struct {
	usage string
	run   func(ctx context.Context, in *invocation) error
}

var subcommands = map[string]subcommand{
	"run":     {runUsage, runCommand},
	"list":    {listUsage, listCommand},
	"log":     {logUsage, logCommand},
	"restore": {restoreUsage, restoreCommand},
	"verify":  {verifyUsage, verifyCommand},
}

// invocation is the command line and the output of a subcommand.
type invocation struct {
	flags          *flag.FlagSet
	args           []string
	json           bool // --json, which every subcommand has
	stdout, stderr io.Writer
}

// usageError is an error in the command line.
type usageError struct{ error }

// reportedError is a failure that the subcommand's JSON output already describes.
type reportedError struct{ error }

// Main runs redis-backup and returns its exit code. args does not include the program name.
func Main(args []string, stdout, stderr io.Writer) int {
	if len(args) == 0 {
		io.WriteString(stderr, mainUsage)
		return exitUsage
	}
	if slices.Contains([]string{"help", "-h", "-help", "--help"}, args[0]) {
		io.WriteString(stdout, mainUsage)
		return 0
	}
	command, ok := subcommands[args[0]]
	if !ok {
		fmt.Fprintf(stderr, "redis-backup: unknown command %q; see redis-backup --help\n", args[0])
		return exitUsage
	}
	in := &invocation{flags: flag.NewFlagSet("", flag.ContinueOnError), args: args[1:], stdout: stdout, stderr: stderr}
	in.flags.SetOutput(io.Discard)
	in.flags.BoolVar(&in.json, "json", false, "")
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends the program at once

	err := command.run(ctx, in)
	switch {
	case err == nil:
		return 0
	case errors.Is(err, flag.ErrHelp):
		io.WriteString(stdout, command.usage)
		return 0
	}
	if _, reported := errors.AsType[reportedError](err); in.json && !reported {
		_ = in.printJSON(map[string]string{"error": err.Error()}) // the first error is the one to report
	}
	if _, ok := errors.AsType[usageError](err); ok {
		fmt.Fprintf(stderr, "redis-backup: %v; see redis-backup %s --help\n", err, args[0])
		return exitUsage
	}
	fmt.Fprintf(stderr, "redis-backup: %v\n", err)
	return exitError
}

// parse parses the flags, which may come before, between or after the operands, and returns the operands. names has
// the name of each required operand.
func (in *invocation) parse(names ...string) (operands []string, err error) {
	for args := in.args; len(args) > 0; {
		if err := in.flags.Parse(args); errors.Is(err, flag.ErrHelp) {
			return nil, err
		} else if err != nil {
			return nil, usageError{err}
		}
		args = in.flags.Args()
		if len(args) > 0 {
			operands = append(operands, args[0])
			args = args[1:]
		}
	}
	if len(operands) != len(names) {
		return nil, usageError{fmt.Errorf("expected %s", strings.Join(names, " and "))}
	}
	return operands, nil
}

// printJSON prints v as one line.
func (in *invocation) printJSON(v any) error { return json.NewEncoder(in.stdout).Encode(v) }

// tlsFlags defines the options for connecting with TLS.
func (in *invocation) tlsFlags() *tlsconf.Client {
	c := new(tlsconf.Client)
	in.flags.StringVar(&c.CACert, "cacert", "", "")
	in.flags.StringVar(&c.Cert, "cert", "", "")
	in.flags.StringVar(&c.Key, "key", "", "")
	in.flags.BoolVar(&c.Insecure, "insecure", false, "")
	return c
}

// parseServer parses the address of a server. A password in the named environment variable overrides the address's.
func parseServer(address, passwordVariable string, encryption *tlsconf.Client) (*remote.Server, error) {
	server, err := remote.Parse(address)
	if err != nil {
		return nil, usageError{err}
	}
	if server.DB != 0 {
		return nil, usageError{fmt.Errorf("the address of %s must not select a database", server)}
	}
	if password := os.Getenv(passwordVariable); password != "" {
		server.Password = password
	}
	// A sentinel:// address has no scheme for TLS, so any TLS option turns it on.
	hasOptions := encryption.CACert != "" || encryption.Cert != "" || encryption.Insecure
	if server.TLS || (server.Master != "" && hasOptions) {
		server.TLS = true
		server.TLSConfig, err = encryption.Config()
	}
	return server, err
}
