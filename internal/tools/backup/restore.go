package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"vermilion/internal/tools/backup/restore"
	"vermilion/internal/tools/migrate"
)

const restoreUsage = `Usage: redis-backup restore [options] REPOSITORY (--output FILE | --target SERVER)

Restores the latest state, or an earlier one. The machine needs memory for the data of one shard.

  --time TIME        Restore the state at this time.
  --before POSITION  Restore the state just before the command at this position. For a cluster, it may be given once
                     for each shard; the other shards are restored to the time of the first of these commands.
  --timeline ID      If the repository has several datasets, choose the one with this replication ID.
  --output FILE      Write an RDB file; - is the standard output.
  --target SERVER    Write to a server, a Raft group or a cluster (host:port, redis://, rediss:// or a socket), or
                     to the master that Sentinel names (sentinel://host:port/master). Its other keys are kept. The
                     password can be set in REDIS_BACKUP_TARGET_PASSWORD.
  --match PATTERN    Restore only keys that match the glob-style pattern, and no functions or search indexes.
  --db LIST          Restore only these databases. 0,5:2 restores 0 as 0 and 5 as 2.
  --shift-ttl        Give keys, hash fields and set members the time to live that they had at the restored time.
                     By default they keep their deadlines, and those that have passed since then expire.
  --replace          Overwrite the file, or keys, functions and indexes that exist in the target. Without it, nothing
                     is written if any of them exists when the restore starts.
  --digest           Print the DEBUG DIGEST of the restored state, before --match, --db and --shift-ttl apply.
  --cacert FILE, --cert FILE, --key FILE, --insecure
                     TLS options for the target, as in redis-cli.
` + serverOption + readOptions + positionHelp

func restoreCommand(ctx context.Context, in *invocation) error {
	o := &restore.Options{Problems: in.stderr}
	var scope migrate.Scope
	in.timeFlag(&o.Time, "time")
	in.flags.Func("before", "", func(text string) error {
		position, err := parsePosition(text)
		o.Before = append(o.Before, position)
		return err
	})
	in.textFlag(&o.Timeline, "timeline")
	in.flags.StringVar(&o.Output, "output", "", "")
	target := in.flags.String("target", "", "")
	in.textFlag(&o.Match, "match")
	in.flags.Func("db", "", scope.ParseDBs)
	in.flags.BoolVar(&o.ShiftTTL, "shift-ttl", false, "")
	in.flags.BoolVar(&o.Replace, "replace", false, "")
	in.flags.BoolVar(&o.Digest, "digest", false, "")
	in.serverFlags(o)
	encryption := in.tlsFlags()
	repo, err := in.openRepository()
	switch {
	case err != nil:
		return err
	case (o.Output == "") == (*target == ""):
		return usageError{errors.New("expected either --output or --target")}
	case o.Before != nil && (!o.Time.IsZero() || o.Timeline != ""):
		return usageError{errors.New("--before cannot be combined with --time or --timeline")}
	case o.Output == "-" && in.json:
		return usageError{errors.New("--json cannot be combined with --output -")}
	case o.Output == "-":
		o.Output, o.Stream = "", in.stdout
		in.stdout = in.stderr // for the summary
	case *target != "":
		if o.Target, err = parseServer(*target, "REDIS_BACKUP_TARGET_PASSWORD", encryption); err != nil {
			return err
		}
	}
	o.DBs = scope.DBs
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
		fmt.Fprintf(in.stderr, "redis-backup: warning: %s\n", warning)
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

// serverFlags adds the flags that serverOption describes.
func (in *invocation) serverFlags(o *restore.Options) {
	in.flags.BoolVar(&o.Compress, "compress-values", false, "")
	in.flags.StringVar(&o.Server, "server", "", "")
	in.textFlag(&o.DeepPaths, "json-auto-create-deep-paths")
}
