package migrate

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"vermilion/internal/base/num"
	"vermilion/internal/net/tlsconf"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/remote"
)

const description = `
Copies all keys from the source to the target, then replicates the source's changes until the
cutover. After any interruption, run the same command again to resume.

SOURCE and TARGET are
  host[:port]                                  a server, or any node of a cluster
  /path/of/redis.sock                          a server's unix socket
  redis://[[user:]password@]host[:port]        the same; rediss:// with TLS
  sentinel://[[user:]password@]host:port[,...]/master
The source may also be an RDB file, an append-only file, or an AOF directory.
TLS options apply to rediss://, and turn TLS on for sentinel://. Those without a prefix are for
each side that has none with its prefix.

SIGUSR1 or --cutover starts the cutover: the tool closes the source to writes, applies the
remaining changes, and disconnects the source's clients until they stay away. To open the
source again, run redis-migrate --reopen SOURCE.
Until the cutover, the target is in import-mode, if it has that mode. If the tool stops
earlier, it prints the command that ends the mode.
`

// Exit codes, besides those of cmdline.Run. After a failure, running the same command again resumes the migration.
const (
	exitProblems = 3 // the migration finished, but some keys differ from the source
	exitStopped  = 130
)

// Main runs redis-migrate and returns its exit code. args does not include the program name.
func Main(args []string, stdout, stderr io.Writer) int {
	// A copy keeps only a few batches, so the collector would run after nearly each. It counts this block as live, but
	// no page of it is ever touched.
	defer runtime.KeepAlive(make([]byte, 24<<20))
	return Execute(args, cmdline.OS(stdout, stderr))
}

// Execute is like Main on any machine.
func Execute(args []string, machine *cmdline.Machine) int {
	o := &commandLine{Options: Options{CutoverLag: -1, RetryTimeout: time.Minute, Out: machine.Stdout}}
	root := &cobra.Command{
		Use:  "redis-migrate [options] SOURCE TARGET",
		Long: description,
		Args: func(c *cobra.Command, args []string) error {
			if o.Reopen {
				return cmdline.Operands("SOURCE alone")(c, args)
			}
			return cmdline.Operands("SOURCE", "TARGET")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if c.Flags().Changed("close-source") {
				o.CloseSource = &o.closeSource
			}
			if err := o.complete(args[0], args[len(args)-1]); err != nil {
				return cmdline.Usage(err)
			}
			o.From.DialTimeout, o.To.DialTimeout = machine.DialTimeout, machine.DialTimeout
			if !o.DryRun && !o.Compare {
				machine.SurviveClosedOutput()
			}
			o.Cutover = handleSignals(machine, &o.Options)
			err := Run(&o.Options)
			if errors.Is(err, ErrProblems) {
				return cmdline.WithStatus(exitProblems, err)
			}
			return err
		},
	}
	o.defineFlags(root.Flags())
	status, _ := cmdline.Run(root, args, machine.Stdout, machine.Stderr)
	return status
}

var errStopped = errors.New("stopped; run the same command again to resume")

// handleSignals exits on SIGINT and SIGTERM, and returns a channel with the requests for a cutover. Once the target is
// complete, these signals only end the wait for the source's clients.
func handleSignals(machine *cmdline.Machine, o *Options) <-chan struct{} {
	cutover := make(chan struct{}, 1)
	o.interrupted = make(chan struct{})
	signals := make(chan os.Signal, 1)
	machine.Notify(signals, append([]os.Signal{os.Interrupt, syscall.SIGTERM}, cutoverSignals...)...)
	go func() {
		for s := range signals {
			switch {
			case s != os.Interrupt && s != syscall.SIGTERM:
			case o.awaitsClients.Swap(false):
				close(o.interrupted)
			default:
				// No cleanup is needed, because the next run can recover from a kill at any point.
				fmt.Fprintln(machine.Stderr, "\nredis-migrate:", o.explain(errStopped))
				machine.Exit(exitStopped)
			}
			select {
			case cutover <- struct{}{}:
			default: // a cutover is already pending
			}
		}
	}()
	return cutover
}

// commandLine holds the values of the flags.
type commandLine struct {
	Options
	verify, compare float64 // percentages
	closeSource     bool
	source, target  *cmdline.Connection
	tls             tlsconf.Client // for a side that has no TLS options of its own
}

func (o *commandLine) defineFlags(f *pflag.FlagSet) {
	f.BoolVar(&o.Once, "once", false, "exit after the initial copy, without replicating changes")
	f.BoolVar(&o.Scan, "scan", false, "read with SCAN and DUMP, for sources that block PSYNC. Repeats until a pass "+
		"sees no writes, so applications must stop writing at the cutover")
	f.Func("cutover", "cut over when the replication lag is at most this many `BYTES`", func(s string) error {
		return parseSize(s, &o.CutoverLag)
	})
	f.BoolVar(&o.closeSource, "close-source", false, "close the source to writes at the cutover. That is the "+
		"default unless --match or --db leave keys behind; --close-source=false leaves it open")
	f.DurationVar(&o.Pause, "pause", 0, "give applications this `DURATION` to switch: disconnect the source's "+
		"clients until none has come for that long (default: 1m). A source that stays open is paused instead")
	f.BoolVar(&o.Reopen, "reopen", false, "only let SOURCE accept writes again after a cutover; takes no TARGET")
	f.BoolVar(&o.Users, "users", false, "copy the ACL users, with their password hashes, at the end")
	f.BoolVar(&o.Flush, "flush", false, "allow emptying the target's databases whenever a copy starts")
	f.BoolVar(&o.Replace, "replace", false,
		"allow a non-empty target; keys with the same name are overwritten")
	f.BoolVar(&o.MissingKeys, "missing-keys", false,
		"copy only the keys of an RDB file that the target lacks, and no functions or search definitions")
	f.BoolVar(&o.DryRun, "dry-run", false, "only report what would be migrated and what the target does not support")
	f.Float64Var(&o.verify, "verify", 0, "after the migration, compare this `PERCENTAGE` of the keys (100 for all)")
	f.Float64Var(&o.compare, "compare", 0, "compare this `PERCENTAGE` of the keys without migrating")
	f.Func("db", "`DATABASES` to migrate; 0,1,5:2 selects 0, 1 and 5, and maps 5 to 2", o.Scope.ParseDBs)
	f.StringVar(&o.Scope.Match, "match", "", "migrate only keys that match this glob `PATTERN`, as in SCAN")
	f.Func("type", "copy only these `TYPES`: string,list,set,zset,hash,stream,array,module; requires --once",
		o.Scope.parseKinds)
	f.Int64Var(&o.KeysPerSecond, "max-keys", 0, "copy at most this many `KEYS` per second")
	f.Func("max-bytes", "read at most this many `BYTES` per second from the source, e.g. 20mb",
		func(s string) error { return parseSize(s, &o.BytesPerSecond) })
	f.StringVar(&o.Spool, "spool", "", "`DIRECTORY` for buffered data; needs space for the snapshot plus the "+
		"changes during the copy (default: the temporary directory)")
	f.DurationVar(&o.RetryTimeout, "patience", o.RetryTimeout,
		"maximum `DURATION` to wait for a server that is unreachable, full or loading")
	cmdline.TLSFlags(f, "", &o.tls)
	o.source = cmdline.ConnectionFlags(f, "source-", "REDIS_MIGRATE_SOURCE_PASSWORD")
	o.target = cmdline.ConnectionFlags(f, "target-", "REDIS_MIGRATE_TARGET_PASSWORD")
}

// complete derives the rest of Options from the flags and the operands.
func (o *commandLine) complete(source, target string) (err error) {
	if o.From, err = parseEndpoint(source); err != nil {
		return fmt.Errorf("source: %w", err)
	}
	if o.To, err = parseEndpoint(target); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	if o.Reopen && o.From.Path != "" {
		return errors.New("--reopen needs a server")
	}
	if o.To.Path != "" {
		return errors.New("the target must be a server; use redis-cli --rdb to write a file")
	}
	if err := o.source.Apply(&o.From.Server); err != nil {
		return fmt.Errorf("source: %w", err)
	}
	if err := o.target.Apply(&o.To.Server); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	if err := o.applySharedTLS(); err != nil {
		return err
	}
	o.Verify, o.Compare = o.verify/100, o.compare > 0
	if o.Compare {
		o.Verify = o.compare / 100
	}
	return o.checkCombination()
}

// applySharedTLS gives the TLS options without a prefix to the sides that have none of their own.
func (o *commandLine) applySharedTLS() error {
	var sides []*remote.Server
	if !o.source.HasTLS() {
		sides = append(sides, &o.From.Server)
	}
	if !o.target.HasTLS() {
		sides = append(sides, &o.To.Server)
	}
	err := cmdline.ApplyTLS(o.tls, sides...)
	if errors.Is(err, cmdline.ErrUnusedTLS) && len(sides) < 2 {
		return fmt.Errorf("%w, and a side with prefixed TLS options ignores those without a prefix", err)
	}
	return err
}

// checkCombination returns an error if the options contradict each other.
func (o *Options) checkCombination() error {
	isFile := o.From.Path != ""
	replicates := !isFile && !o.Once && !o.Compare && !o.DryRun
	switch {
	case o.MissingKeys && !isFile:
		return errors.New("--missing-keys needs an RDB file as the source")
	case o.MissingKeys && (o.Flush || o.Replace || o.DryRun):
		return errors.New("--missing-keys cannot be combined with --flush, --replace or --dry-run")
	case o.Reopen && (o.DryRun || o.Compare || o.Users || o.Flush || o.CutoverLag >= 0):
		return errors.New("--reopen takes only the options for connecting")
	case o.Users && (isFile || o.Compare):
		return errors.New("--users needs a server as the source, and cannot be combined with --compare")
	case o.CloseSource != nil && *o.CloseSource && (isFile || o.Once || o.Compare):
		return errors.New("--close-source needs a cutover, which files, --once and --compare do not have")
	case o.Verify > 0 && isFile:
		return errors.New("--compare and --verify need a server as the source")
	case o.Scope.Kinds != nil && replicates:
		return errors.New("--type needs --once: replicated commands do not include the key's type")
	}
	return nil
}

// parseSize parses a number of bytes, such as 20mb.
func parseSize(text string, into *int64) error {
	n, ok := num.ParseMemory([]byte(text))
	if !ok {
		return errors.New("not a number of bytes")
	}
	*into = int64(n)
	return nil
}

// ParseDBs sets s.DBs from a list such as 0,5:2.
func (s *Scope) ParseDBs(text string) error {
	s.DBs = map[int]int{}
	used := map[int]bool{}
	for part := range strings.SplitSeq(text, ",") {
		from, to, renamed := strings.Cut(part, ":")
		if !renamed {
			to = from
		}
		a, err := strconv.Atoi(from)
		b, errTo := strconv.Atoi(to)
		if err = errors.Join(err, errTo); err != nil || a < 0 || b < 0 {
			return fmt.Errorf("invalid database %q", part)
		}
		if used[b] {
			return fmt.Errorf("two source databases map to database %d", b)
		}
		s.DBs[a], used[b] = b, true
	}
	return nil
}

func (s *Scope) parseKinds(text string) error {
	s.Kinds = map[rdb.Kind]bool{}
	for name := range strings.SplitSeq(text, ",") {
		found := false
		for kind := range rdb.Kind(rdb.Kinds) {
			if kind.String() == name {
				s.Kinds[kind], found = true, true
			}
		}
		if !found {
			return fmt.Errorf("unknown type %q", name)
		}
	}
	return nil
}
