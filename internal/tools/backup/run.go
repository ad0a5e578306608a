package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/tools/backup/archive"
	"vermilion/internal/tools/backup/store"
	"vermilion/internal/tools/progress"
)

const runUsage = `Usage: redis-backup run [options] SOURCE REPOSITORY

Follows SOURCE as a replica does, and stores snapshots (bases) and every write in REPOSITORY. SIGTERM stops it after
everything is stored. The next run continues where this one stopped, if the server's backlog allows.

SOURCE is host[:port], a Unix socket, redis://[[user:]password@]host[:port] (rediss:// for TLS) or
sentinel://host:port[,...]/master. Any node of a Raft group or a cluster stands for all of it; separate several with
commas, so that the program can start while one is down. The password can also be set in REDIS_BACKUP_SOURCE_PASSWORD.
REPOSITORY is a directory or s3://bucket/prefix.

The user needs these ACL rules, and in a Raft group also +raft|status:
  ` + archive.Privileges + `

  --retain DURATION         Keep what is needed to restore any time this far back, such as 36h or 30d (default: 7d).
                            0 keeps everything.
  --base-interval DURATION  Take a base this often, and whenever the log has outgrown the last one (default: 1d).
  --merge-interval DURATION
                            Merge small segments and prune this often (default: 1m).
  --recipient KEY           Encrypt to this age public key, or to the keys in this file. May be repeated.
  --spool DIRECTORY         Where data waits for the repository (default: in the user's cache directory).
  --spool-limit SIZE        Stop following while this much is waiting (default: 1gb).
  --metrics ADDRESS         Serve Prometheus metrics at http://ADDRESS/metrics.
  --cacert FILE, --cert FILE, --key FILE, --insecure
                            TLS options, as in redis-cli. With sentinel://, they turn TLS on.
  --json                    Write the log as JSON lines.
`

const day = 24 * time.Hour

func runCommand(ctx context.Context, in *invocation) error {
	o, metricsAddress, err := parseRunOptions(in)
	if err != nil {
		return err
	}
	terminal := &terminal{out: in.stderr}
	if in.json {
		o.Log = slog.New(slog.NewJSONHandler(in.stdout, nil))
	} else {
		log.SetOutput(terminal)
		o.Log = slog.Default()
	}
	archiver, err := archive.New(o)
	if err != nil {
		return err
	}
	if metricsAddress != "" {
		listener, err := net.Listen("tcp", metricsAddress)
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

func parseRunOptions(in *invocation) (o archive.Options, metricsAddress string, err error) {
	o = archive.Options{Retention: 7 * day, BaseInterval: day, MergeInterval: time.Minute, SpoolLimit: 1 << 30}
	f := in.flags
	f.Func("retain", "", durationFlag(&o.Retention))
	f.Func("base-interval", "", durationFlag(&o.BaseInterval))
	f.Func("merge-interval", "", durationFlag(&o.MergeInterval))
	f.Func("recipient", "", func(text string) error {
		o.Recipients = append(o.Recipients, text)
		return nil
	})
	f.StringVar(&o.Spool, "spool", "", "")
	f.Func("spool-limit", "", func(text string) error {
		size, ok := num.ParseMemory([]byte(text))
		o.SpoolLimit = int64(size)
		if !ok || o.SpoolLimit < 1<<20 {
			return errors.New("not a size of at least 1mb")
		}
		return nil
	})
	f.StringVar(&metricsAddress, "metrics", "", "")
	encryption := in.tlsFlags()
	operands, err := in.parse("SOURCE", "REPOSITORY")
	if err != nil {
		return o, "", err
	}
	if o.BaseInterval == 0 || o.MergeInterval == 0 || o.MergeInterval > time.Hour {
		return o, "", usageError{errors.New("the intervals must be positive, and --merge-interval at most 1h")}
	}
	source, err := parseServer(operands[0], archive.PasswordVariable, encryption)
	if err != nil {
		return o, "", err
	}
	o.Source = *source
	if o.Store, err = store.Open(operands[1]); err != nil {
		return o, "", usageError{err}
	}
	o.Spool, err = spoolFor(o.Spool, operands[1])
	return o, metricsAddress, err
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

// spoolFor returns the subdirectory of parent, or of the default directory, for the objects of one repository.
func spoolFor(parent, repository string) (_ string, err error) {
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
