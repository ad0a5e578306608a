package backup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"vermilion/internal/base/fsys"
	"vermilion/internal/cmdtable"
	"vermilion/internal/net/tunnel"
	"vermilion/internal/protocol/layout"
	"vermilion/internal/tools/backup/archive"
	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/restore"
	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/migrate"
	"vermilion/internal/tools/remote"
)

const restoreHelp = `
Restores the latest state, or an earlier one. The machine needs memory for the data of one shard.

To undo a mistake while the application runs, pass its position to --before, with --target and --on-conflict keep.

SERVER is a server, a Raft group or a cluster (host:port, redis://, rediss:// or a socket), or the master that Sentinel
names (sentinel://host:port/master, for which any TLS option turns TLS on).
` + positionHelp

func (in *invocation) restoreCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "restore [options] REPOSITORY (--output FILE | --target SERVER)",
		Short: "Write an earlier state to a file or a server",
		Long:  restoreHelp,
	}
	o := &restore.Options{Problems: in.stderr, OnConflict: migrate.FailOnConflict}
	f := c.Flags()
	stateFlags(f, o)
	selectionFlags(f, o)
	destinationFlags(f, o)
	var target, conflicts string
	textFlag(f, &target, "target", "write to `SERVER`, whose other keys are kept")
	textFlag(f, &conflicts, "conflicts", "list all conflicts in `FILE`; - is the standard output")
	connection := connectionFlags(f, "REDIS_BACKUP_TARGET_PASSWORD")
	tunnelPort := f.Uint16("tunnel-port", 0, "reach the pods of the Helm chart through their tunnels on `PORT`; "+
		"the password must be that of the user node")
	serverFlags(f, o)
	in.readerFlags(f)
	return in.onRepository(c, func(ctx context.Context, repo *repository.Repository) (err error) {
		switch {
		case target == "" && *tunnelPort != 0:
			return cmdline.Usage(errors.New("--tunnel-port needs --target"))
		case target == "" && connection.HasTLS():
			return cmdline.ErrUnusedTLS
		case target == "" && conflicts != "":
			return cmdline.Usage(errors.New("--conflicts needs --target"))
		case f.Changed("replace") && f.Changed("on-conflict"):
			return cmdline.Usage(errors.New("--replace cannot be combined with --on-conflict"))
		case target != "":
			if o.Target, err = parseServer(target, connection); err != nil {
				return err
			}
			if err := useTunnels(o.Target, int(*tunnelPort)); err != nil {
				return err
			}
		}
		return in.withConflictList(conflicts, o, func() error { return in.restore(ctx, repo, o) })
	})
}

// useTunnels makes all connections to a server and its peers go through the tunnels on a port, unless that is 0.
func useTunnels(server *remote.Server, port int) error {
	if port == 0 {
		return nil
	}
	key, err := tunnel.NewKey(server.Password)
	if err != nil {
		return err
	}
	server.DialTCP = func(host string) (net.Conn, error) { return key.Dial(context.Background(), host, port) }
	return nil
}

// stateFlags defines the options that choose a state.
func stateFlags(f *pflag.FlagSet, o *restore.Options) {
	timeFlag(f, &o.Time, "time", "restore the state at this `TIME`")
	positionsFlag(f, &o.Before, "before", "restore the state just before the command at this `POSITION`. For a "+
		"cluster, it may be given once for each shard; the others are restored to the time of the first command")
	listFlag(f, &o.Timelines, "timeline", "of several timelines, choose the one with this `ID`; may be repeated")
	positionsFlag(f, &o.Skip, "skip", "leave out the command or the transaction at this `POSITION`; may be repeated")
	f.Func("skip-command", "leave out the unknown command `NAME`; may be repeated", func(name string) error {
		if cmdtable.Lookup([]byte(name)) != nil { // the result would depend on the base that the replay starts from
			return errors.New("the command is known, so pass its positions to --skip")
		}
		o.SkipCommands = append(o.SkipCommands, name)
		return nil
	})
}

// selectionFlags defines the options that say what to take from the state.
func selectionFlags(f *pflag.FlagSet, o *restore.Options) {
	listFlag(f, &o.Match, "match",
		"restore only keys that match the glob-style `PATTERN`, and no functions or search indexes; may be repeated")
	onceFlag(f, "slots", "restore only keys in the hash slots `RANGES`, such as 0-100,200, and no functions or search "+
		"indexes", func(text string) error {
		slots, err := layout.ParseSlots(text)
		o.Slots = &slots
		return err
	})
	onceFlag(f, "db", "restore only the databases in `LIST`; 0,5:2 restores 0, and 5 as 2", func(text string) error {
		var scope migrate.Scope
		err := scope.ParseDBs(text)
		o.DBs = scope.DBs
		return err
	})
	f.BoolVar(&o.ShiftTTL, "shift-ttl", false, "give keys, hash fields and set members the time to live that they had "+
		"at the restored time. By default they keep their deadlines, and those that have passed since then expire")
	f.BoolVar(&o.Digest, "digest", false,
		"print the DEBUG DIGEST of the restored state, before --match, --slots, --db and --shift-ttl apply")
	f.BoolVar(&o.AllowEmpty, "allow-empty", false, "succeed even if there are no keys to restore")
	f.BoolVar(&o.AllowPartial, "allow-partial", false, "leave out the slots of a cluster that cannot be restored")
}

// destinationFlags defines the options that say how the result is written.
func destinationFlags(f *pflag.FlagSet, o *restore.Options) {
	textFlag(f, &o.Output, "output", "write an RDB `FILE`; - is the standard output")
	onceFlag(f, "on-conflict", "what to do (`fail|keep|replace`) if the target has a key, a function or an index "+
		"already. The default, fail, writes nothing", func(text string) error {
		switch o.OnConflict = migrate.ConflictPolicy(text); o.OnConflict {
		case migrate.FailOnConflict, migrate.KeepOnConflict, migrate.ReplaceOnConflict:
			return nil
		}
		return errors.New("expected fail, keep or replace")
	})
	f.BoolFunc("replace", "overwrite the file, or the same as --on-conflict replace", func(text string) error {
		replace, err := strconv.ParseBool(text)
		if replace {
			o.OnConflict = migrate.ReplaceOnConflict
		}
		return err
	})
	f.BoolVar(&o.DryRun, "dry-run", false, "check everything and show what would change, but write nothing")
	f.BoolVar(&o.AllowEviction, "allow-eviction", false, "write to the target even if it could evict keys")
}

// withConflictList calls run with o.Conflicts set to the named file, if there is a name.
func (in *invocation) withConflictList(name string, o *restore.Options, run func() error) error {
	if name == "-" {
		o.Conflicts = in.stdout
		in.stdout = in.stderr // for the summary
	}
	if name == "-" || name == "" {
		return run()
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, fsys.PrivateFileMode)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriter(file)
	o.Conflicts = buffered
	err = run()
	return cmp.Or(err, buffered.Flush(), file.Close())
}

func (in *invocation) restore(ctx context.Context, repo *repository.Repository, o *restore.Options) error {
	switch {
	case o.Output != "" && o.Target != nil, o.Output == "" && o.Target == nil && !o.DryRun:
		return cmdline.Usage(errors.New("expected either --output or --target"))
	case o.Before != nil && !o.Time.IsZero():
		return cmdline.Usage(errors.New("--before cannot be combined with --time"))
	case o.Output == "-" && in.json:
		return cmdline.Usage(errors.New("--json cannot be combined with --output -"))
	case o.Output == "-":
		o.Output, o.Stream = "", in.stdout
		in.stdout = in.stderr // for the summary
	}
	c, err := in.catalogFor(ctx, repo, o)
	if err != nil {
		return err
	}
	if o.Renames, err = in.changes.renames(ctx, c); err != nil {
		return err
	}
	r, err := restore.Run(ctx, c, o)
	if err != nil {
		return err
	}
	if in.json {
		return in.printJSON(r)
	}
	in.printResult(r, o.OnConflict)
	return nil
}

// catalogFor lists the repository, once a running backup has stored what the restore needs. With --skip and no other
// choice of a state, the user expects all writes since the mistake.
func (in *invocation) catalogFor(
	ctx context.Context, repo *repository.Repository, o *restore.Options,
) (*repository.Catalog, error) {
	switch {
	case o.Skip == nil || !o.Time.IsZero() || o.Before != nil:
		return listObjectsUpTo(ctx, repo, o.Time)
	case o.Target == nil || o.OnConflict != migrate.ReplaceOnConflict:
		return listObjectsUpTo(ctx, repo, time.Now())
	}
	positions, err := archive.Positions(*o.Target)
	if err != nil {
		return nil, err
	}
	var announce sync.Once
	for deadline := time.Now().Add(archive.MaxHeartbeatInterval + time.Minute); ; time.Sleep(time.Second) {
		c, err := listObjects(ctx, repo)
		if err != nil {
			return nil, err
		}
		positions = slices.DeleteFunc(positions, func(p repository.Position) bool {
			return c.Restorable(repository.Position{ID: c.LatestTimeline(p.ID), Offset: p.Offset})
		})
		if len(positions) == 0 {
			return c, nil
		}
		if !c.Has(c.LatestTimeline(positions[0].ID)) || time.Now().After(deadline) {
			return nil, fmt.Errorf("the backup has not reached the target's position %s, so replacing keys could "+
				"lose writes; pass --time to do it anyway", positions[0])
		}
		announce.Do(func() {
			in.log.Info(`waiting for "redis-backup run" to reach the target, which takes up to five minutes if that `+
				"is idle", "position", positions[0].String())
		})
	}
}

func (in *invocation) printResult(r *restore.Result, policy migrate.ConflictPolicy) {
	for _, warning := range r.Warnings {
		in.log.Warn(warning)
	}
	verb, tense := "Restored", "were"
	if r.DryRun {
		verb, tense = "Would restore", "would be"
	}
	destination := cmp.Or(r.Output, r.Target)
	if destination != "" {
		destination = " to " + destination
	}
	fmt.Fprintf(in.stdout, "%s %d keys as of %s (%s)%s.\n", verb, r.Keys, showTime(r.Time),
		strings.Join(r.Positions, ", "), destination)
	if r.Conflicts > 0 {
		fate := "kept"
		if policy == migrate.ReplaceOnConflict {
			fate = "replaced"
		}
		fmt.Fprintf(in.stdout, "The target had %d of them already; its values %s %s.\n", r.Conflicts, tense, fate)
		if policy != migrate.ReplaceOnConflict {
			fmt.Fprintln(in.stdout, "Counters and queues among them lack their old part; see --conflicts and --skip.")
		}
	}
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
	sizeFlag(f, &o.MaxMemory, "max-memory", "let the replay use this `SIZE` of memory (default: 80% of what is free)")
	textFlag(f, &o.DeepPaths, "json-auto-create-deep-paths",
		"the setting (`yes|no`) of a source that runs Redis 8.12 or later")
}
