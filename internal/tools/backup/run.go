package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"vermilion/internal/tools/backup/archive"
	"vermilion/internal/tools/backup/restore"
	"vermilion/internal/tools/backup/store"
	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/progress"
)

const runHelp = `
Follows SOURCE as a replica does, and stores snapshots (bases) and every write in REPOSITORY. SIGTERM stops it after
everything is stored. The next run continues where this one stopped, if the server's backlog allows.

SOURCE is host[:port], a Unix socket, redis://[[user:]password@]host[:port] (rediss:// for TLS) or
sentinel://host:port[,...]/master. Any node of a Raft group or a cluster stands for all of it; separate several with
commas, so that the program can start while one is down. With sentinel://, any TLS option turns TLS on.
REPOSITORY is a directory or s3://bucket/prefix.

The repository remembers its source, its retention, its recipients and the renamed commands. An option changes them,
and leaving it out changes nothing.

The user needs these ACL rules:
  ` + archive.Privileges + `
It also needs ` + archive.FurtherPrivileges + ".\n" + archive.OnRedis + "."

const baseHelp = `
Stores a snapshot of each shard, and exits. "redis-backup run" may be running, and describes the arguments.`

const (
	day               = 24 * time.Hour
	defaultSpoolLimit = 1 << 30
)

func (in *invocation) runCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "run [options] SOURCE REPOSITORY",
		Short: "Record snapshots and every write, until stopped",
		Long:  runHelp,
	}
	f := c.Flags()
	o := archiveFlags(f)
	var replay restore.Options
	in.serverFlags(f, &replay)
	f.StringArrayVar(&in.identities, "identity", nil,
		"verify with the age keys in `FILE`; without them, only the checksums of an encrypted backup are verified")
	o.Verify = func(ctx context.Context) (bool, error) { return in.verifyLatest(ctx, o.Store, replay) }
	metricsAddress := f.String("metrics", "", "serve Prometheus metrics at http://`ADDRESS`/metrics")
	return in.onSource(c, o, func(ctx context.Context, location string) (err error) {
		if min(o.BaseInterval, o.MergeInterval, o.UploadInterval) == 0 ||
			max(o.MergeInterval, o.UploadInterval) > time.Hour {
			return cmdline.Usage(errors.New("the intervals must be positive, and at most 1h for merges and uploads"))
		}
		if o.Spool, err = SpoolFor(o.Spool, location); err != nil {
			return err
		}
		if _, err := in.open(o.Store); err != nil { // a bad --identity must not wait for the first verification
			return err
		}
		in.machine.SurviveClosedOutput()
		return in.archive(ctx, *o, *metricsAddress)
	})
}

func (in *invocation) baseCommand() *cobra.Command {
	c := &cobra.Command{Use: "base [options] SOURCE REPOSITORY", Short: "Take a base now", Long: baseHelp}
	o := &archive.Options{Once: true, UploadInterval: time.Second, SpoolLimit: defaultSpoolLimit}
	return in.onSource(c, o, func(ctx context.Context, _ string) (err error) {
		if o.Spool, err = os.MkdirTemp("", "redis-backup-"); err != nil {
			return err
		}
		defer os.RemoveAll(o.Spool) //nolint:errcheck // at worst, a temporary directory remains
		return in.archive(ctx, *o, "")
	})
}

// onSource completes a subcommand that records a source. It completes o, and passes the repository's location to run.
func (in *invocation) onSource(
	c *cobra.Command, o *archive.Options, run func(context.Context, string) error,
) *cobra.Command {
	in.changes.defineFlags(c.Flags())
	connection := connectionFlags(c.Flags(), "REDIS_BACKUP_SOURCE_PASSWORD")
	c.Args = cmdline.Operands("SOURCE", "REPOSITORY")
	c.RunE = func(c *cobra.Command, args []string) error {
		source, err := in.parseServer(args[0], connection)
		if err != nil {
			return err
		}
		if o.Store, err = store.Open(args[1]); err != nil {
			return cmdline.Usage(err)
		}
		if err := in.changes.readRecipients(); err != nil {
			return err
		}
		o.Source, o.Configure = *source, in.changes.apply
		return run(c.Context(), args[1])
	}
	return c
}

func archiveFlags(f *pflag.FlagSet) *archive.Options {
	o := &archive.Options{
		UploadInterval: time.Second, BaseInterval: day, MergeInterval: time.Minute, VerifyInterval: day,
		SpoolLimit: defaultSpoolLimit,
	}
	f.Func("upload-interval", "store new writes every `DURATION` (default 1s)", durationFlag(&o.UploadInterval))
	f.Func("base-interval", "take a base every `DURATION` (default 1d), and whenever the log has outgrown the last one",
		durationFlag(&o.BaseInterval))
	f.Func("merge-interval", "merge small segments and prune every `DURATION` (default 1m)",
		durationFlag(&o.MergeInterval))
	f.Func("verify-interval", "verify the latest state every `DURATION` (default 1d); 0 for never",
		durationFlag(&o.VerifyInterval))
	f.StringVar(&o.Spool, "spool", "",
		"the `DIRECTORY` where data waits for the repository (default: in the user's cache directory)")
	sizeFlag(f, &o.SpoolLimit, "spool-limit", "stop following while data of this `SIZE` is waiting (default 1gb)")
	return o
}

// archive runs the backup until ctx is canceled.
func (in *invocation) archive(ctx context.Context, o archive.Options, metricsAddress string) error {
	terminal := &terminal{out: in.stderr}
	if in.json {
		o.Log = slog.New(slog.NewJSONHandler(in.stdout, nil))
	} else {
		o.Log = cmdline.NewLogger(terminal)
	}
	in.log = o.Log
	archiver, err := archive.New(o)
	if err != nil {
		return err
	}
	if metricsAddress != "" {
		listener, err := in.machine.Listen("tcp", metricsAddress)
		if err != nil {
			return fmt.Errorf("serve metrics: %w", err)
		}
		mux := http.NewServeMux()
		mux.Handle("GET /metrics", archiver)
		server := &http.Server{Handler: mux, ReadTimeout: time.Minute, WriteTimeout: time.Minute}
		defer server.Close()
		go server.Serve(listener) //nolint:errcheck // returns when the listener is closed
	}
	if !in.json && progress.Visible() {
		ctx, cancel := context.WithCancel(ctx)
		var drawing sync.WaitGroup
		defer drawing.Wait()
		defer cancel()
		drawing.Go(func() { terminal.showBases(ctx, archiver) })
	}
	return archiver.Run(ctx)
}

// durationFlag returns a parser for a duration that is not negative. Unlike in Go's syntax, 30d is 30 days.
func durationFlag(d *time.Duration) func(string) error {
	return func(text string) (err error) {
		number, inDays := strings.CutSuffix(text, "d")
		if days, err := strconv.ParseUint(number, 10, 16); err == nil && inDays {
			*d = time.Duration(days) * day
			return nil
		}
		if *d, err = time.ParseDuration(text); err != nil || *d < 0 {
			return errors.New("not a duration such as 90m, 36h or 30d")
		}
		return nil
	}
}

// SpoolFor returns the subdirectory of parent, or of the default directory, for the objects of one repository.
func SpoolFor(parent, repository string) (_ string, err error) {
	if parent == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", fmt.Errorf("choose a directory with --spool: %w", err)
		}
		parent = filepath.Join(cache, "redis-backup")
	}
	if !strings.Contains(repository, "://") {
		if repository, err = filepath.Abs(repository); err != nil {
			return "", err
		}
	}
	hash := sha256.Sum256([]byte(repository))
	return filepath.Join(parent, fmt.Sprintf("%x", hash[:8])), nil
}

// terminal shares an output between log lines and a progress bar.
type terminal struct {
	out io.Writer
	mu  sync.Mutex
	bar progress.Bar
}

func (t *terminal) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.bar.Wrap(t.out).Write(p)
}

// showBases shows a bar whenever bases are being transferred, until ctx is canceled.
func (t *terminal) showBases(ctx context.Context, archiver *archive.Archiver) {
	var previous int64
	for ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
		read, size := archiver.BaseProgress()
		t.mu.Lock()
		switch {
		case read < previous || ctx.Err() != nil:
			t.bar.End()
			read = 0
		case read > 0 && previous == 0:
			t.bar.Start(progress.Bytes, size)
		}
		t.bar.Set(read)
		t.mu.Unlock()
		previous = read
	}
}
