// Package backup is the command line of redis-backup, which records the replication stream of a server in a repository
// and restores the state at a chosen time from it. The work is done in the subpackages:
//
//	server ──archive──> repository (in a store) ──restore──> RDB file or server
package backup

import (
	"cmp"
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
	"github.com/spf13/pflag"

	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/remote"
)

const description = `Backs up a server, a Raft group or a cluster continuously, and restores it to a chosen time.

A REPOSITORY is a directory or s3://bucket/prefix. "redis-backup COMMAND --help" lists the options.`

// invocation holds the output and the options that several subcommands have.
type invocation struct {
	machine        *cmdline.Machine
	json           bool
	identities     []string
	allowPlain     bool
	changes        changes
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
	return Execute(ctx, args, cmdline.OS(stdout, stderr))
}

// Execute is like Main on any machine. Canceling ctx has the effect of SIGTERM.
func Execute(ctx context.Context, args []string, machine *cmdline.Machine) int {
	stdout, stderr := machine.Stdout, machine.Stderr
	in := &invocation{machine: machine, stdout: stdout, stderr: stderr, log: cmdline.NewLogger(stderr)}
	root := &cobra.Command{Use: "redis-backup COMMAND [options] ARGUMENTS", Long: description}
	root.SetContext(ctx)
	root.PersistentFlags().BoolVar(&in.json, "json", false, "print the result, or the log of run, as JSON")
	root.AddCommand(in.runCommand(), in.listCommand(), in.logCommand(), in.restoreCommand(), in.verifyCommand())
	root.AddCommand(in.baseCommand(), in.configureCommand(), in.retireCommand(), in.forgetCommand(), in.pruneCommand())
	root.AddCommand(in.diffCommand(), in.convertCommand())
	status, err := cmdline.Run(root, args, stdout, stderr)
	if _, reported := errors.AsType[reportedError](err); err != nil && in.json && !reported {
		_ = in.printJSON(map[string]string{"error": err.Error()}) // the first error is the one to report
	}
	return status
}

// printJSON prints v as one line.
func (in *invocation) printJSON(v any) error { return json.NewEncoder(in.stdout).Encode(v) }

// sentinelPasswordVariable is the environment variable for the password of the Sentinels.
const sentinelPasswordVariable = "REDIS_BACKUP_SENTINEL_PASSWORD"

// connection holds the options for connecting to a server.
type connection struct {
	*cmdline.Connection
	sentinelUser, sentinelPassword string
}

func connectionFlags(f *pflag.FlagSet, passwordVariable string) *connection {
	c := &connection{Connection: cmdline.ConnectionFlags(f, "", passwordVariable)}
	f.StringVar(&c.sentinelUser, "sentinel-user", "", "log in to the Sentinels as the user `NAME`")
	f.StringVar(&c.sentinelPassword, "sentinel-password", "",
		"log in to the Sentinels with `PASSWORD`; to hide it from ps, set "+sentinelPasswordVariable+" instead")
	cmdline.SecretFileFlag(f, "sentinel-password", &c.sentinelPassword)
	return c
}

// parseServer parses the address of a server, and applies the connection options.
func (in *invocation) parseServer(address string, connection *connection) (*remote.Server, error) {
	server, err := remote.Parse(address)
	if err != nil {
		return nil, cmdline.Usage(err)
	}
	if server.DB != 0 {
		return nil, cmdline.Usage(fmt.Errorf("the address of %s must not select a database", server))
	}
	server.DialTimeout = in.machine.DialTimeout
	server.SentinelUser = connection.sentinelUser
	server.SentinelPassword = cmp.Or(connection.sentinelPassword, os.Getenv(sentinelPasswordVariable))
	return server, connection.Apply(server)
}
