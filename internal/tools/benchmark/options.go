package benchmark

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	maxThreads   = 500
	maxDataSize  = 1 << 30
	maxPrecision = 4 // significant figures of latencies
)

// options are what the command line says.
type options struct {
	endpoint
	user, password string
	auth           bool // a password was given
	db             int
	tls            tlsOptions

	clients, pipeline, threads int
	span                            // of each test
	counted                    bool // the number of requests was given
	warmup                     time.Duration
	limited                    bool // rate is the most there may be, not what there has to be
	sequential                 bool // numbers count up instead of being random
	dataSize                   int
	keepAlive                  int // as given; 0 reconnects after each batch
	random                     bool
	keySpace                   int64
	seed                       *uint64 // of random numbers; nil: others each time
	precision                  int
	tests                      string
	command                    []string

	quiet, csv, loop, idle, stdinArg bool
	cluster, tracking, resp3         bool
	rolesGiven                       bool
	roles                            roles // of the nodes of a cluster that get the load

	// What redis-benchmark does not have.
	json        bool
	mix         []string // WEIGHT:COMMAND, not yet taken apart
	keys        distribution
	dataMin     int     // smallest size of a value; dataSize is the largest
	sizes       bool    // the sizes of values were given as a range
	sized       bool    // the size of values was given: commands of the command line may have values, too
	rate        float64 // requests per second; 0: as fast as replies come
	compare     string  // the other server
	rounds      int
	portable    bool // never epoll; for tests of what other systems run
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

// badOption says that the command line cannot be understood at this argument.
func badOption(name string) error {
	return sayf("Invalid option \"%s\" or option argument missing", name)
}

// flag is one option: with a value, or without one.
type flag struct {
	set   func(o *options)
	value func(o *options, text string) error
}

func on(field func(o *options) *bool) flag {
	return flag{set: func(o *options) { *field(o) = true }}
}

func text(field func(o *options) *string) flag {
	return flag{value: func(o *options, v string) error { *field(o) = v; return nil }}
}

// whole is an option whose value is a whole number. What lies outside lowest and highest is an error.
func whole(lowest, highest int64, set func(o *options, n int64)) flag {
	return flag{value: func(o *options, v string) error {
		n, err := strconv.ParseInt(v, 10, 64)
		switch {
		case err != nil && !isRange(err):
			return fmt.Errorf("a whole number is needed")
		case n < lowest:
			return fmt.Errorf("it must be at least %d", lowest)
		case n > highest:
			return fmt.Errorf("it must be at most %d", highest)
		}
		set(o, n)
		return nil
	}}
}

func seconds(field func(o *options) *time.Duration) flag {
	return whole(0, 1e9, func(o *options, n int64) { *field(o) = time.Duration(n) * time.Second })
}

func isRange(err error) bool {
	e, ok := err.(*strconv.NumError)
	return ok && e.Err == strconv.ErrRange
}

// flags are the options by name.
var flags = map[string]flag{
	"--help":    on(func(o *options) *bool { return &o.showHelp }),
	"--version": on(func(o *options) *bool { return &o.showVersion }),
	"-v":        on(func(o *options) *bool { return &o.showVersion }),

	"-h":     text(func(o *options) *string { return &o.host }),
	"-p":     whole(1, 65535, func(o *options, n int64) { o.port = int(n) }),
	"-s":     text(func(o *options) *string { return &o.socket }),
	"--user": text(func(o *options) *string { return &o.user }),
	"-u":     {value: (*options).parseURI},
	"-a": {value: func(o *options, v string) error {
		o.password, o.auth = v, true
		return nil
	}},
	"--dbnum": whole(0, math.MaxInt32, func(o *options, n int64) { o.db = int(n) }),
	"-3":      on(func(o *options) *bool { return &o.resp3 }),

	"-c":           whole(1, 1_000_000, func(o *options, n int64) { o.clients = int(n) }),
	"-n":           whole(1, math.MaxInt64>>20, func(o *options, n int64) { o.requests, o.counted = n, true }),
	"--duration":   seconds(func(o *options) *time.Duration { return &o.time }),
	"--warmup":     seconds(func(o *options) *time.Duration { return &o.warmup }),
	"--rps":        whole(0, 1e9, func(o *options, n int64) { o.rate, o.limited = float64(n), n > 0 }),
	"--sequential": on(func(o *options) *bool { return &o.sequential }),
	"-k":           whole(math.MinInt32, math.MaxInt32, func(o *options, n int64) { o.keepAlive = int(n) }),
	"-P":           whole(math.MinInt32, 1_000_000, func(o *options, n int64) { o.pipeline = max(1, int(n)) }),
	"-d": whole(math.MinInt32, math.MaxInt64, func(o *options, n int64) {
		o.dataSize, o.sized = int(min(max(1, n), maxDataSize)), true
	}),
	"-r": whole(math.MinInt64, math.MaxInt64, func(o *options, n int64) {
		o.random, o.keySpace = true, max(0, n)
	}),
	"--seed": whole(math.MinInt32, math.MaxInt32, func(o *options, n int64) {
		seed := uint64(n)
		o.seed = &seed
	}),
	"-t":          text(func(o *options) *string { return &o.tests }),
	"-x":          on(func(o *options) *bool { return &o.stdinArg }),
	"-q":          on(func(o *options) *bool { return &o.quiet }),
	"-l":          on(func(o *options) *bool { return &o.loop }),
	"-I":          on(func(o *options) *bool { return &o.idle }),
	"--csv":       on(func(o *options) *bool { return &o.csv }),
	"--precision": whole(math.MinInt32, math.MaxInt32, setPrecision),
	"--threads":   whole(math.MinInt32, math.MaxInt32, setThreads),
	"-e": {set: func(o *options) {
		o.warn("-e option has no effect. We now immediately exit on error to avoid false results.")
	}},
	"--cluster":         on(func(o *options) *bool { return &o.cluster }),
	"--rfr":             {value: (*options).parseRoles},
	"--enable-tracking": on(func(o *options) *bool { return &o.tracking }),

	"--tls":              on(func(o *options) *bool { return &o.tls.On }),
	"--insecure":         on(func(o *options) *bool { return &o.tls.Insecure }),
	"--sni":              text(func(o *options) *string { return &o.tls.SNI }),
	"--cacert":           text(func(o *options) *string { return &o.tls.CACert }),
	"--cacertdir":        text(func(o *options) *string { return &o.tls.CACertDir }),
	"--cert":             text(func(o *options) *string { return &o.tls.Cert }),
	"--key":              text(func(o *options) *string { return &o.tls.Key }),
	"--tls-ciphers":      text(func(o *options) *string { return &o.tls.Ciphers }),
	"--tls-ciphersuites": text(func(o *options) *string { return &o.tls.CipherSuites }),

	"--json":       on(func(o *options) *bool { return &o.json }),
	"--value-size": {value: (*options).parseSizes},
	"--rate":       {value: (*options).parseRate},
	"--compare":    text(func(o *options) *string { return &o.compare }),
	"--rounds":     whole(1, 1000, func(o *options, n int64) { o.rounds = int(n) }),
	"--mix": {value: func(o *options, v string) error {
		o.mix = append(o.mix, v)
		return nil
	}},
	"--keys": {value: func(o *options, v string) (err error) {
		o.keys, err = parseShape(v)
		return err
	}},
}

// rng returns random numbers, others for each i.
func (o *options) rng(i int) *rand.Rand {
	if o.seed == nil {
		return rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	}
	return rand.New(rand.NewPCG(*o.seed, uint64(i)))
}

// setPrecision takes 0 for the coarsest histogram there is.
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

// parseOptions reads the command line without the program's name. The first argument that is neither an option
// nor an option's value begins the command to benchmark.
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
			if err := f.value(o, args[i]); name == "-u" && err != nil {
				return nil, err // says enough, and a URI may contain a password
			} else if err != nil {
				return nil, sayf("Invalid value \"%s\" of %s: %v", args[i], name, err)
			}
		}
	}
	return o, o.check()
}

// check refuses what does not go together.
func (o *options) check() error {
	for _, c := range []struct {
		wrong bool
		text  string
	}{
		{o.csv && o.json, "--csv and --json exclude each other"},
		{o.stdinArg && len(o.command) == 0, "-x needs a command"},
		{len(o.mix) > 0 && len(o.command) > 0, "--mix and a command exclude each other"},
		{len(o.mix) > 0 && o.tests != "", "--mix and -t exclude each other"},
		{len(o.mix) > 256, "--mix may be given 256 times"},
		{o.keys.shape != uniform && o.keySpace == 0, "--keys needs a key space: -r"},
		{o.sequential && o.keySpace == 0, "--sequential needs a key space: -r"},
		{o.sequential && o.keys.shape != uniform, "--sequential and --keys exclude each other"},
		{o.counted && o.time != 0, "-n and --duration exclude each other"},
		{o.compare != "" && o.cluster, "--compare and --cluster exclude each other"},
		{o.compare != "" && o.idle, "--compare and -I exclude each other"},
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
	o.keys = o.keys.over(uint64(o.keySpace))
	return nil
}

// parseSizes reads the sizes of values: N or N-M.
func (o *options) parseSizes(text string) error {
	low, high, isRange := strings.Cut(text, "-")
	if !isRange {
		high = low
	}
	a, err1 := strconv.Atoi(low)
	b, err2 := strconv.Atoi(high)
	if err1 != nil || err2 != nil || a < 1 || b < a || b > maxDataSize {
		return fmt.Errorf("a size or a range like 32-1024 is needed, in bytes")
	}
	o.dataMin, o.dataSize, o.sizes, o.sized = a, b, true, true
	return nil
}

func (o *options) parseRoles(text string) error {
	which := slices.Index([]string{mastersOnly: "no", replicasOnly: "yes", allRoles: "all"}, text)
	if which < 0 {
		return fmt.Errorf("no, yes or all is needed")
	}
	o.roles, o.rolesGiven = roles(which), true
	return nil
}

func (o *options) parseRate(text string) error {
	r, err := strconv.ParseFloat(text, 64)
	if err != nil || !(r > 0 && r <= 1e9) {
		return fmt.Errorf("requests per second are needed, more than 0")
	}
	o.rate, o.limited = r, false
	return nil
}
