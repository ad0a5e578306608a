// Package backup is the command line of redis-backup, which records the replication stream of a server in a repository
// and restores the state at a chosen time from it. Each subcommand has a file. The work is done in the subpackages:
//
//	server ──archive──> repository (in a store) ──restore──> RDB file or server
package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/remote"
)

const description = `Backs up a server, a Raft group or a cluster continuously, and restores it to a chosen time.

A REPOSITORY is a directory or s3://bucket/prefix. "redis-backup COMMAND --help" lists the options.`

// invocation holds the output and the options that several subcommands have.
type invocation struct {
	json           bool
	identities     []string
	stdout, stderr io.Writer
	log            *slog.Logger
}

// reportedError is a failure that the subcommand's JSON output already describes.
type reportedError struct{ error }

// Main runs redis-backup and returns its exit code. args does not include the program name.
func Main(args []string, stdout, stderr io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends the program at once

	in := &invocation{stdout: stdout, stderr: stderr, log: cmdline.NewLogger(stderr)}
	root := &cobra.Command{Use: "redis-backup COMMAND [options] ARGUMENTS", Long: description}
	root.SetContext(ctx)
	root.PersistentFlags().BoolVar(&in.json, "json", false, "print the result, or the log of run, as JSON")
	root.AddCommand(in.runCommand(), in.listCommand(), in.logCommand(), in.restoreCommand(), in.verifyCommand())
	status, err := cmdline.Run(root, args, stdout, stderr)
	if _, reported := errors.AsType[reportedError](err); err != nil && in.json && !reported {
		_ = in.printJSON(map[string]string{"error": err.Error()}) // the first error is the one to report
	}
	return status
}

// printJSON prints v as one line.
func (in *invocation) printJSON(v any) error { return json.NewEncoder(in.stdout).Encode(v) }

// parseServer parses the address of a server, and applies the connection options.
func parseServer(address string, connection *cmdline.Connection) (*remote.Server, error) {
	server, err := remote.Parse(address)
	if err != nil {
		return nil, cmdline.Usage(err)
	}
	if server.DB != 0 {
		return nil, cmdline.Usage(fmt.Errorf("the address of %s must not select a database", server))
	}
	return server, connection.Apply(server)
}
