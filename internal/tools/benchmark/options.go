package benchmark

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/textfile"
	"vermilion/internal/tools/remote"
)

const (
	maxThreads   = 500
	maxDataSize  = 1 << 30
	maxPrecision = 4 // significant figures of latencies
)

// options holds the command-line settings.
type options struct {
	endpoint
	user, password string
	auth           bool // a password was given
	db             int
	tls            tlsOptions

	clients, pipeline, threads int
	span                            // the length of each test
	requestsGiven              bool // -n was given
	warmup                     time.Duration
	// rate is an upper limit set by --rps; if false, rate is a fixed send schedule set by --rate
	rateIsLimit bool
	// key placeholders such as __rand_int__ get consecutive numbers instead of random ones
	sequential bool
	dataSize   int
	keepAlive  int // the -k argument; 0 reconnects after each batch
	random     bool
	keySpace   int64
	seed       *uint64 // random seed; nil for a different seed in each run
	precision  int
	tests      string
	command    []string

	quiet, csv, loop, idle, stdinArg bool
	cluster, tracking, resp3         bool
	rolesGiven                       bool
	roles                            roles // whether masters, replicas or both receive the load in cluster mode

	// Options that Redis's tool does not have.
	json           bool
	mix            []string // unparsed WEIGHT:COMMAND arguments
	keys           distribution
	dataMin        int  // minimum value size; dataSize is the maximum
	valueSizeGiven bool // --value-size was given
	// a value size was given, so the placeholder __data__ is also replaced in commands given by the user
	expandData  bool
	rate        float64 // requests per second; 0 for unlimited
	compare     string  // address of the second server
	rounds      int
	portable    bool // use the portable engine (netEngine) even on Linux; set only by tests
	showHelp    bool
	showVersion bool
	warnings    []string
}

func defaultOptions() *options {
	return &options{
		endpoint: endpoint{host: "127.0.0.1", port: 6379},
		clients:  50, span: span{requests: 100_000}, pipeline: 1, dataSize: 3, keepAlive: 1,
		precision: 3, rounds: 3,
	}
}

// badOption returns the error for an unknown option or a missing option argument.
func badOption(name string) error {
	return messagef("Invalid option \"%s\" or option argument missing", name)
}

// flag defines an option. Exactly one function is non-nil: set for an option without an argument, or parse for an
// option with one.
type flag struct {
	set   func(o *options)
	parse func(o *options, text string) error
}

func boolean(field func(o *options) *bool) flag {
	return flag{set: func(o *options) { *field(o) = true }}
}

func text(field func(o *options) *string) flag {
	return flag{parse: func(o *options, v string) error { *field(o) = v; return nil }}
}

// integer defines an option whose value must be an integer in the range [lo, hi].
func integer(lo, hi int64, set func(o *options, n int64)) flag {
	return flag{parse: func(o *options, v string) error {
		n, err := strconv.ParseInt(v, 10, 64)
		switch {
		case err != nil && !isRange(err):
			return fmt.Errorf("expected an integer")
		case n < lo:
			return fmt.Errorf("it must be at least %d", lo)
		case n > hi:
			return fmt.Errorf("it must be at most %d", hi)
		}
		set(o, n)
		return nil
	}}
}

func seconds(field func(o *options) *time.Duration) flag {
	return integer(0, 1e9, func(o *options, n int64) { *field(o) = time.Duration(n) * time.Second })
}

func isRange(err error) bool {
	return errors.Is(err, strconv.ErrRange)
}

// flags maps option names to their definitions.
var flags = map[string]flag{
	"--help":    boolean(func(o *options) *bool { return &o.showHelp }),
	"--version": boolean(func(o *options) *bool { return &o.showVersion }),
	"-v":        boolean(func(o *options) *bool { return &o.showVersion }),

	"-h":     {parse: func(o *options, v string) error { o.host = remote.Unbracket(v); return nil }},
	"-p":     integer(1, 65535, func(o *options, n int64) { o.port = int(n) }),
	"-s":     text(func(o *options) *string { return &o.socket }),
	"--user": text(func(o *options) *string { return &o.user }),
	"-u":     {parse: (*options).parseURI},
	"-a": {parse: func(o *options, v string) error {
		o.password, o.auth = v, true
		return nil
	}},
	"--password-file": {parse: func(o *options, path string) (err error) {
		o.password, err = textfile.ReadSecret(path)
		o.auth = true
		return err
	}},
	"--dbnum": integer(0, math.MaxInt32, func(o *options, n int64) { o.db = int(n) }),
	"-3":      boolean(func(o *options) *bool { return &o.resp3 }),

	"-c":           integer(1, 1_000_000, func(o *options, n int64) { o.clients = int(n) }),
	"-n":           integer(1, math.MaxInt64>>20, func(o *options, n int64) { o.requests, o.requestsGiven = n, true }),
	"--duration":   seconds(func(o *options) *time.Duration { return &o.time }),
	"--warmup":     seconds(func(o *options) *time.Duration { return &o.warmup }),
	"--rps":        integer(0, 1e9, func(o *options, n int64) { o.rate, o.rateIsLimit = float64(n), n > 0 }),
	"--sequential": boolean(func(o *options) *bool { return &o.sequential }),
	"-k":           integer(math.MinInt32, math.MaxInt32, func(o *options, n int64) { o.keepAlive = int(n) }),
	"-P":           integer(math.MinInt32, 1_000_000, func(o *options, n int64) { o.pipeline = max(1, int(n)) }),
	"-d": integer(math.MinInt32, math.MaxInt64, func(o *options, n int64) {
		o.dataSize, o.expandData = int(min(max(1, n), maxDataSize)), true
	}),
	"-r": integer(math.MinInt64, math.MaxInt64, func(o *options, n int64) {
		o.random, o.keySpace = true, max(0, n)
	}),
	"--seed": integer(math.MinInt32, math.MaxInt32, func(o *options, n int64) {
		seed := uint64(n)
		o.seed = &seed
	}),
	"-t":          text(func(o *options) *string { return &o.tests }),
	"-x":          boolean(func(o *options) *bool { return &o.stdinArg }),
	"-q":          boolean(func(o *options) *bool { return &o.quiet }),
	"-l":          boolean(func(o *options) *bool { return &o.loop }),
	"-I":          boolean(func(o *options) *bool { return &o.idle }),
	"--csv":       boolean(func(o *options) *bool { return &o.csv }),
	"--precision": integer(math.MinInt32, math.MaxInt32, setPrecision),
	"--threads":   integer(math.MinInt32, math.MaxInt32, setThreads),
	"-e": {set: func(o *options) {
		o.warn("-e option has no effect. We now immediately exit on error to avoid false results.")
	}},
	"--cluster":         boolean(func(o *options) *bool { return &o.cluster }),
	"--rfr":             {parse: (*options).parseRoles},
	"--enable-tracking": boolean(func(o *options) *bool { return &o.tracking }),

	"--tls":              boolean(func(o *options) *bool { return &o.tls.On }),
	"--insecure":         boolean(func(o *options) *bool { return &o.tls.Insecure }),
	"--sni":              text(func(o *options) *string { return &o.tls.SNI }),
	"--cacert":           text(func(o *options) *string { return &o.tls.CACert }),
	"--cacertdir":        text(func(o *options) *string { return &o.tls.CACertDir }),
	"--cert":             text(func(o *options) *string { return &o.tls.Cert }),
	"--key":              text(func(o *options) *string { return &o.tls.Key }),
	"--tls-ciphers":      text(func(o *options) *string { return &o.tls.Ciphers }),
	"--tls-ciphersuites": text(func(o *options) *string { return &o.tls.CipherSuites }),

	"--json":       boolean(func(o *options) *bool { return &o.json }),
	"--value-size": {parse: (*options).parseSizes},
	"--rate":       {parse: (*options).parseRate},
	"--compare":    text(func(o *options) *string { return &o.compare }),
	"--rounds":     integer(1, 1000, func(o *options, n int64) { o.rounds = int(n) }),
	"--mix": {parse: func(o *options, v string) error {
		o.mix = append(o.mix, v)
		return nil
	}},
	"--keys": {parse: func(o *options, v string) (err error) {
		o.keys, err = parseShape(v)
		return err
	}},
}

// rng returns a random number generator, with a separate sequence for each i.
func (o *options) rng(i int) *rand.Rand {
	if o.seed == nil {
		return rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	}
	return rand.New(rand.NewPCG(*o.seed, uint64(i)))
}

// setPrecision handles --precision, the number of significant figures in the latency histogram. A value of 0 is treated
// as 1, and a negative value selects the default.
func setPrecision(o *options, n int64) {
	switch {
	case n < 0:
		o.precision = 3
	default:
		o.precision = int(min(max(1, n), maxPrecision))
	}
}

func setThreads(o *options, n int64) {
	if n > maxThreads {
		o.warn(fmt.Sprintf("Too many threads, limiting threads to %d.", maxThreads))
	}
	o.threads = int(min(max(0, n), maxThreads))
}

func (o *options) warn(text string) { o.warnings = append(o.warnings, "WARNING: "+text) }

// parseOptions parses the command line without the program name. The first argument that is neither an option nor an
// option's value starts the command to benchmark.
func parseOptions(args []string) (*options, error) {
	o := defaultOptions()
	for i := 0; i < len(args); i++ {
		name := args[i]
		f, ok := flags[name]
		switch {
		case !ok && strings.HasPrefix(name, "-"):
			return nil, badOption(name)
		case !ok:
			o.command = args[i:]
			return o, o.check()
		case f.set != nil:
			f.set(o)
			if o.showHelp || o.showVersion {
				return o, nil
			}
		case i+1 == len(args):
			return nil, badOption(name)
		default:
			i++
			if err := f.parse(o, args[i]); name == "-u" && err != nil {
				return nil, err // do not quote the URI, which may contain a password
			} else if err != nil {
				return nil, messagef("Invalid value \"%s\" of %s: %v", args[i], name, err)
			}
		}
	}
	return o, o.check()
}

// check rejects conflicting options.
func (o *options) check() error {
	for _, c := range []struct {
		wrong bool
		text  string
	}{
		{o.csv && o.json, "--csv and --json are mutually exclusive"},
		{o.stdinArg && len(o.command) == 0, "-x needs a command"},
		{len(o.mix) > 0 && len(o.command) > 0, "--mix and a command are mutually exclusive"},
		{len(o.mix) > 0 && o.tests != "", "--mix and -t are mutually exclusive"},
		{len(o.mix) > 256, "--mix may be given at most 256 times"},
		{o.keys.shape != uniform && o.keySpace == 0, "--keys needs a key space: -r"},
		{o.sequential && o.keySpace == 0, "--sequential needs a key space: -r"},
		{o.sequential && o.keys.shape != uniform, "--sequential and --keys are mutually exclusive"},
		{o.requestsGiven && o.time != 0, "-n and --duration are mutually exclusive"},
		{o.compare != "" && o.cluster, "--compare and --cluster are mutually exclusive"},
		{o.compare != "" && o.idle, "--compare and -I are mutually exclusive"},
		{o.rolesGiven && !o.cluster, "--rfr needs --cluster"},
		{o.socket != "" && o.cluster, "--cluster needs a host and port, not a socket"},
	} {
		if c.wrong {
			return fmt.Errorf("%s", c.text)
		}
	}
	if len(o.command) > 0 && o.tests != "" {
		o.warn("Option -t is ignored.")
	}
	o.auth = o.auth || o.user != "" // a user without a password must log in too
	o.keys = o.keys.withSpace(uint64(o.keySpace))
	return nil
}

// parseSizes parses the argument of --value-size: N or N-M.
func (o *options) parseSizes(text string) error {
	low, high, isRange := strings.Cut(text, "-")
	if !isRange {
		high = low
	}
	a, err1 := strconv.Atoi(low)
	b, err2 := strconv.Atoi(high)
	if err1 != nil || err2 != nil || a < 1 || b < a || b > maxDataSize {
		return fmt.Errorf("expected a size in bytes, or a range such as 32-1024")
	}
	o.dataMin = a
	o.dataSize = b
	o.valueSizeGiven = true
	o.expandData = true
	return nil
}

func (o *options) parseRoles(text string) error {
	which := slices.Index([]string{mastersOnly: "no", replicasOnly: "yes", allRoles: "all"}, text)
	if which < 0 {
		return fmt.Errorf("expected no, yes or all")
	}
	o.roles, o.rolesGiven = roles(which), true
	return nil
}

func (o *options) parseRate(text string) error {
	r, err := strconv.ParseFloat(text, 64)
	if err != nil || !(r > 0 && r <= 1e9) {
		return fmt.Errorf("expected a positive number of requests per second")
	}
	o.rate, o.rateIsLimit = r, false
	return nil
}
