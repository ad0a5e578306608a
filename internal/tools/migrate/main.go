package migrate

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/net/tlsconf"
	"vermilion/internal/persist/rdb"
)

const usage = `Usage: redis-migrate [options] SOURCE TARGET

Copies all keys from the source to the target, then follows the source's changes until it is told to
cut over. Interrupted in whatever way, the same command goes on.

SOURCE and TARGET are
  host[:port]                                  a server, or any node of a cluster
  /path/of/redis.sock                          a server's unix socket
  redis://[[user:]password@]host[:port]        the same; rediss:// with TLS
  sentinel://[[user:]password@]host:port[,...]/master
The source may also be an RDB file, an append-only file, or the directory of one.
Passwords can be in REDIS_MIGRATE_SOURCE_PASSWORD and REDIS_MIGRATE_TARGET_PASSWORD instead.

SIGUSR1 cuts over: what is missing is applied, and the tool ends. --cutover does the same by itself.

Options:
`

// Exit codes.
const (
	exitError    = 1 // the error was printed; running the same command again resumes
	exitUsage    = 2
	exitProblems = 3 // some keys differ from the source; they were listed
	exitStopped  = 130
)

// Main runs redis-migrate and returns its exit code. args does not include the program name.
func Main(args []string, stdout, stderr io.Writer) int {
	o, err := parseOptions(args, stderr)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		fmt.Fprintf(stderr, "redis-migrate: %v\n", err)
		return exitUsage
	}
	o.Out = stdout
	cutover := make(chan struct{}, 1)
	o.Cutover = cutover
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, append([]os.Signal{os.Interrupt, syscall.SIGTERM}, cutoverSignals...)...)
	go func() {
		for s := range signals {
			if s == os.Interrupt || s == syscall.SIGTERM {
				// No cleanup is needed, because the tool is safe to kill at any time.
				fmt.Fprintln(stderr, "\nredis-migrate: stopped. The same command goes on.")
				os.Exit(exitStopped)
			}
			select {
			case cutover <- struct{}{}:
			default: // a cutover is already pending
			}
		}
	}()
	err = Run(o)
	if err != nil {
		fmt.Fprintf(stderr, "redis-migrate: %v\n", err)
	}
	switch {
	case errors.Is(err, ErrProblems):
		return exitProblems
	case err != nil:
		return exitError
	}
	return 0
}

// parseOptions parses the command line.
func parseOptions(args []string, stderr io.Writer) (*Options, error) {
	o := &Options{CutoverLag: -1, RetryTimeout: time.Minute}
	f := flag.NewFlagSet("redis-migrate", flag.ContinueOnError)
	f.SetOutput(stderr)
	f.Usage = func() {
		io.WriteString(stderr, usage)
		f.PrintDefaults()
	}
	f.BoolVar(&o.Once, "once", false, "end after the copy, without following changes")
	f.BoolVar(&o.Scan, "scan", false, "read with SCAN and DUMP, where the source serves no replicas (PSYNC is "+
		"blocked). It passes over all keys until nobody has written meanwhile: from the cut-over on applications "+
		"must not write")
	f.Func("cutover", "cut over as soon as no more than so many `bytes` of changes are missing", func(s string) error {
		return parseSize(s, &o.CutoverLag)
	})
	f.DurationVar(&o.Pause, "pause", 0, "hold back writes at the source (CLIENT PAUSE, Redis 6.2) from the "+
		"cut-over until this `duration` after the target is complete, e.g. 30s")
	f.BoolVar(&o.Flush, "flush", false, "the target's databases may be emptied, whenever a copy begins")
	f.BoolVar(&o.Replace, "replace", false,
		"the target may have keys: those of the same name are replaced, others stay")
	f.BoolVar(&o.DryRun, "dry-run", false, "only tell what there is to move, and what the target cannot take")
	verify := f.Float64("verify", 0, "in the end compare so many `percent` of the keys, 100 for all")
	compare := f.Float64("compare", 0, "only compare so many `percent` of the keys")
	f.Func("db", "`databases` to move, with new numbers for some: 0,1,5:2 moves 5 into 2", o.Scope.parseDBs)
	f.StringVar(&o.Scope.Match, "match", "", "move only keys that match a `pattern`, as SCAN has it")
	f.Func("type", "copy only values of `types`: string,list,set,zset,hash,stream. Needs --once", o.Scope.parseKinds)
	f.Int64Var(&o.KeysPerSecond, "max-keys", 0, "copy no more than so many keys per second")
	f.Func("max-bytes", "read no more than so many `bytes` per second from the source, e.g. 20mb",
		func(s string) error { return parseSize(s, &o.BytesPerSecond) })
	f.StringVar(&o.Spool, "spool", "", "`directory` for what waits for the target: up to the size of the source's "+
		"snapshot and the changes during the copy (default: that for temporary files)")
	f.DurationVar(&o.RetryTimeout, "patience", o.RetryTimeout,
		"the `duration` for which a server may be away, full or loading before the tool gives up")
	var encryption tlsconf.Client
	f.StringVar(&encryption.CACert, "cacert", "",
		"`file` of the authorities that certificates are verified by (default: the system's)")
	f.StringVar(&encryption.CACertDir, "cacertdir", "", "`directory` of such files")
	f.StringVar(&encryption.Cert, "cert", "", "`file` of the certificate to show to servers that want one")
	f.StringVar(&encryption.Key, "key", "", "`file` of its private key")
	f.BoolVar(&encryption.Insecure, "insecure", false, "do not verify certificates")
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	if f.NArg() != 2 {
		return nil, errors.New("needs SOURCE and TARGET; --help tells more")
	}
	var err error
	if o.From, err = parseEndpoint(f.Arg(0)); err != nil {
		return nil, fmt.Errorf("the source: %w", err)
	}
	if o.To, err = parseEndpoint(f.Arg(1)); err != nil {
		return nil, fmt.Errorf("the target: %w", err)
	}
	if o.To.Path != "" {
		return nil, errors.New("the target has to be a server: redis-cli --rdb writes files")
	}
	if p := os.Getenv("REDIS_MIGRATE_SOURCE_PASSWORD"); p != "" {
		o.From.Password = p
	}
	if p := os.Getenv("REDIS_MIGRATE_TARGET_PASSWORD"); p != "" {
		o.To.Password = p
	}
	if o.From.TLS || o.To.TLS {
		config, err := encryption.Config()
		if err != nil {
			return nil, err
		}
		o.From.TLSConfig, o.To.TLSConfig = config, config
	}
	o.Verify, o.Compare = *verify/100, *compare > 0
	if o.Compare {
		o.Verify = *compare / 100
	}
	if o.Scope.Kinds != nil && !o.Once && o.From.Path == "" {
		return nil, errors.New("--type needs --once: changes do not say of which type a key is")
	}
	return o, nil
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

func (s *Scope) parseDBs(text string) error {
	s.DBs = map[int]int{}
	taken := map[int]bool{}
	for part := range strings.SplitSeq(text, ",") {
		from, to, renamed := strings.Cut(part, ":")
		if !renamed {
			to = from
		}
		a, err := strconv.Atoi(from)
		b, errTo := strconv.Atoi(to)
		if err = errors.Join(err, errTo); err != nil || a < 0 || b < 0 {
			return fmt.Errorf("%q is no database", part)
		}
		if taken[b] {
			return fmt.Errorf("two databases would be mixed in database %d", b)
		}
		s.DBs[a], taken[b] = b, true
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
			return fmt.Errorf("%q is no type", name)
		}
	}
	return nil
}
