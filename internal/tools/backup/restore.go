package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/restore"
	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/migrate"
)

const restoreHelp = `
Restores the latest state, or an earlier one. The machine needs memory for the data of one shard.

SERVER is a server, a Raft group or a cluster (host:port, redis://, rediss:// or a socket), or the master that Sentinel
names (sentinel://host:port/master, for which any TLS option turns TLS on).
` + positionHelp

func (in *invocation) restoreCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "restore [options] REPOSITORY (--output FILE | --target SERVER)",
		Short: "Write an earlier state to a file or a server",
		Long:  restoreHelp,
	}
	o := &restore.Options{Problems: in.stderr}
	var scope migrate.Scope
	f := c.Flags()
	timeFlag(f, &o.Time, "time", "restore the state at this `TIME`")
	f.Func("before", "restore the state just before the command at this `POSITION`. For a cluster, it may be given "+
		"once for each shard; the other shards are restored to the time of the first of these commands",
		func(text string) error {
			position, err := parsePosition(text)
			o.Before = append(o.Before, position)
			return err
		})
	textFlag(f, &o.Timeline, "timeline", "of several datasets, choose the one with this replication `ID`")
	f.StringVar(&o.Output, "output", "", "write an RDB `FILE`; - is the standard output")
	target := f.String("target", "", "write to `SERVER`, whose other keys are kept")
	textFlag(f, &o.Match, "match",
		"restore only keys that match the glob-style `PATTERN`, and no functions or search indexes")
	f.Func("db", "restore only the databases in `LIST`; 0,5:2 restores 0 as 0 and 5 as 2", scope.ParseDBs)
	f.BoolVar(&o.ShiftTTL, "shift-ttl", false, "give keys, hash fields and set members the time to live that they had "+
		"at the restored time. By default they keep their deadlines, and those that have passed since then expire")
	f.BoolVar(&o.Replace, "replace", false, "overwrite the file, or keys, functions and indexes that exist in the "+
		"target. Without it, nothing is written if any of them exists when the restore starts")
	f.BoolVar(&o.Digest, "digest", false,
		"print the DEBUG DIGEST of the restored state, before --match, --db and --shift-ttl apply")
	connection := cmdline.ConnectionFlags(f, "", "REDIS_BACKUP_TARGET_PASSWORD")
	serverFlags(f, o)
	return in.reader(c, func(ctx context.Context, repo *repository.Repository) (err error) {
		o.DBs = scope.DBs
		if *target == "" && connection.HasTLS() {
			return cmdline.ErrUnusedTLS
		}
		if *target != "" {
			if o.Target, err = parseServer(*target, connection); err != nil {
				return err
			}
		}
		return in.restore(ctx, repo, o)
	})
}

func (in *invocation) restore(ctx context.Context, repo *repository.Repository, o *restore.Options) error {
	switch {
	case (o.Output == "") == (o.Target == nil):
		return cmdline.Usage(errors.New("expected either --output or --target"))
	case o.Before != nil && (!o.Time.IsZero() || o.Timeline != ""):
		return cmdline.Usage(errors.New("--before cannot be combined with --time or --timeline"))
	case o.Output == "-" && in.json:
		return cmdline.Usage(errors.New("--json cannot be combined with --output -"))
	case o.Output == "-":
		o.Output, o.Stream = "", in.stdout
		in.stdout = in.stderr // for the summary
	}
	c, err := listObjects(ctx, repo)
	if err != nil {
		return err
	}
	r, err := restore.Run(ctx, c, o)
	if err != nil {
		return err
	}
	if in.json {
		return in.printJSON(r)
	}
	in.printResult(r)
	return nil
}

func (in *invocation) printResult(r *restore.Result) {
	for _, warning := range r.Warnings {
		in.log.Warn(warning)
	}
	fmt.Fprintf(in.stdout, "Restored %d keys as of %s (%s) to %s.\n", r.Keys, showTime(r.Time),
		strings.Join(r.Positions, ", "), cmp.Or(r.Output, r.Target, "the standard output"))
	if r.Expired > 0 {
		fmt.Fprintf(in.stdout, "%d of them have expired since and will not appear; --shift-ttl keeps those that "+
			"were alive then.\n", r.Expired)
	}
	if r.Digest != "" {
		fmt.Fprintf(in.stdout, "Digest: %s\n", r.Digest)
	}
}

// serverFlags defines the options for the temporary server.
func serverFlags(f *pflag.FlagSet, o *restore.Options) {
	f.StringVar(&o.Server, "server", "", "Vermilion's redis-server `PROGRAM`, which replays the backup "+
		"(default: the one next to redis-backup, or in PATH)")
	f.BoolVar(&o.Compress, "compress-values", false,
		"replay with value-compression, for data that fits into memory only when it is compressed")
	textFlag(f, &o.DeepPaths, "json-auto-create-deep-paths",
		"the setting (`yes|no`) of a source that runs Redis 8.12 or later")
}
