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
Restores the latest state, or an earlier one.

To undo a FLUSHALL while the application runs, pass its position to --before, with --target and --on-conflict keep.

To undo a bad deploy, describe its writes with --skip-since and the options that narrow it. If the target is the server
that is backed up, only the keys that those writes have changed are replaced, and all other writes are kept.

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
	applyMistake := mistakeFlags(f, o)
	selectionFlags(f, o)
	destinationFlags(f, o)
	var target, conflicts string
	textFlag(f, &target, "target", "write to `SERVER`, whose other keys are kept")
	textFlag(f, &conflicts, "conflicts", "list all conflicts in `FILE`; - is the standard output")
	connection := connectionFlags(f, "REDIS_BACKUP_TARGET_PASSWORD")
	tunnelPort := f.Uint16("tunnel-port", 0, "reach the pods of the Helm chart through their tunnels on `PORT`; "+
		"the password must be that of the user node")
	in.serverFlags(f, o)
	in.readerFlags(f)
	return in.onRepository(c, func(ctx context.Context, repo *repository.Repository) (err error) {
		if err := applyMistake(); err != nil {
			return cmdline.Usage(err)
		}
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
			if o.Target, err = in.parseServer(target, connection); err != nil {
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
}

// mistakeFlags defines the options that describe writes to leave out. The result checks them and stores them in o.
func mistakeFlags(f *pflag.FlagSet, o *restore.Options) (apply func() error) {
	var m restore.Mistake
	var commands []string
	timeFlag(f, &m.Since, "skip-since", "leave out the writes from this `TIME` on that meet all the other --skip "+
		"conditions")
	timeFlag(f, &m.Until, "skip-until", "with --skip-since, only the writes up to this `TIME` (default: now)")
	listFlag(f, &m.Keys, "skip-key", "with --skip-since, only the writes to keys that match the glob-style `PATTERN`; "+
		"may be repeated")
	listFlag(f, &commands, "skip-command", "with --skip-since, only the command `NAME`; a command that Vermilion does "+
		"not know is left out wherever it occurs; may be repeated")
	listFlag(f, &m.Arguments, "skip-argument", "with --skip-since, only the writes with a field, path or value that "+
		"matches the glob-style `PATTERN`; may be repeated")
	f.BoolVar(&o.DeleteCreated, "delete-created", false,
		"with --skip-since, delete the keys from the target that exist only because of those writes")
	return func() error {
		for _, name := range commands {
			if cmdtable.Lookup([]byte(name)) == nil {
				o.SkipCommands = append(o.SkipCommands, name)
			} else if m.Since.IsZero() { // the result would depend on the base that the replay starts from
				return fmt.Errorf("the command %s is known, so add --skip-since, or pass its positions to --skip", name)
			}
		}
		if m.Since.IsZero() {
			if !m.Until.IsZero() || m.Keys != nil || m.Arguments != nil || o.DeleteCreated {
				return errors.New("--skip-until, --skip-key, --skip-argument and --delete-created need --skip-since")
			}
			return nil
		}
		now := time.Now()
		m.Commands, m.Until, o.Mistake = commands, cmp.Or(m.Until, now), &m
		switch {
		case m.Until.Before(m.Since) || m.Until.After(now):
			return errors.New("--skip-since must precede --skip-until, and neither may be in the future")
		case o.Before != nil || (!o.Time.IsZero() && o.Time.Before(m.Since)):
			return errors.New("--skip-since cannot be combined with --before, or with an earlier --time")
		}
		return nil
	}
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
	case o.Mistake != nil:
		return listObjectsUpTo(ctx, repo, cmp.Or(o.Time, time.Now()))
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
	if r.Undo != nil {
		fmt.Fprintf(in.stdout, "%d writes %s left out. They had changed %d keys and created %d.\n", r.Skipped, tense,
			r.Changed, r.Created+r.Kept)
	}
	if r.Undo != nil && r.InPlace {
		fmt.Fprintf(in.stdout, "In %s, %d keys %s restored and %d deleted.\n", r.Target, r.Changed, tense, r.Created)
		if r.Kept > 0 {
			fmt.Fprintln(in.stdout, "--delete-created deletes the keys that they created.")
		}
		return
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
		fmt.Fprintf(in.stdout, "The target had %d of them with other values, which %s %s.\n", r.Conflicts, tense, fate)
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

// serverFlags defines the options for the temporary server, which runs on the same machine.
func (in *invocation) serverFlags(f *pflag.FlagSet, o *restore.Options) {
	o.Machine = in.machine
	f.StringVar(&o.Server, "server", "", "Vermilion's redis-server `PROGRAM`, which replays the backup "+
		"(default: the one next to redis-backup, or in PATH)")
	sizeFlag(f, &o.MaxMemory, "max-memory", "let the replay use this `SIZE` of memory (default: 80% of what is free)")
	// /tmp is often in memory.
	f.StringVar(&o.TierDir, "tier-dir", cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"),
		"keep the values that do not fit in memory in this `DIRECTORY`")
	textFlag(f, &o.DeepPaths, "json-auto-create-deep-paths",
		"the setting (`yes|no`) of a source that runs Redis 8.12 or later")
}
