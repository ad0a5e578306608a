package cli

import (
	"fmt"
	"io"
	"os"
	"strings"

	"vermilion/internal/config"
	"vermilion/internal/tools/clustermanager"
)

// version is the version of redis-cli that this one behaves as.
const version = config.RedisVersion

// Output is a way to print replies.
type Output int

// The ways to print replies.
const (
	Standard   Output = iota // for people: numbered, quoted, types shown
	Raw                      // bytes as they are, a delimiter between elements
	CSV                      // one line, elements separated by commas
	JSON                     // bytes above 127 as they are
	QuotedJSON               // everything that is not printable ASCII escaped
)

// Options is what the command line and the environment ask for.
type Options struct {
	Host   string
	Port   int
	Socket string // path of a unix socket, which goes before Host and Port
	DB     int
	Name   string // CLIENT SETNAME
	Reach  Reach

	User    string
	HasUser bool // User was given, perhaps empty
	Pass    string
	HasPass bool // Pass was given, perhaps empty
	AskPass bool
	NoWarn  bool // do not warn about a password on the command line

	TLS TLSOptions

	RESP2          bool
	RESP3          int // 1: asked for; 2: wanted because of JSON, not insisted on
	FollowRedirect bool

	Output      Output
	ShowPushes  bool
	ElementEnd  string // -d
	ReplyEnd    string // -D
	ExitOnError bool
	QuotedInput bool
	Mono        bool

	Repeat     int64 // negative: for ever
	IntervalUs int64
	StdinLast  bool   // -x
	StdinTag   string // -X
	HasTag     bool

	Eval    string // file of a script
	LDB     bool
	LDBSync bool

	Latency, LatencyHistory, LatencyDist bool
	LRUTest                              bool
	LRUKeys                              int64
	Intrinsic                            bool
	IntrinsicSec                         int
	Replica                              bool
	RDB, FunctionsRDB                    string
	Pipe                                 bool
	PipeTimeoutSec                       int
	BigKeys, MemKeys, KeyStats, HotKeys  bool
	MemSamples                           int64  // elements to look at, 0: all; -1: as many as the server likes
	Top                                  uint64 // keys that KeyStats lists, 0: all
	HotShown                             int    // keys that HotKeys finds
	Stat, Scan                           bool
	Pattern                              string
	HasPattern                           bool
	Count                                int    // of SCAN
	Cursor                               uint64 // where KeyStats begins
	Verbose                              bool
	Version                              bool

	Cluster clustermanager.Options // what it lacks of the command line is set by clusterMode
}

// usageRequest is the error of an argument that asks for the usage text.
type usageRequest struct{ status int }

func (*usageRequest) Error() string { return "usage" }

// option is what one option does: set is called with the argument behind it, or, if needsArg is false, with "".
type option struct {
	needsArg bool
	set      func(o *Options, arg string) error
}

// parseOptions reads the options at the start of args[1:] and returns them with the arguments behind them. formatted
// says that replies are printed for people unless an option says otherwise. Warnings go to warn.
func parseOptions(args []string, formatted bool, warn io.Writer) (o Options, rest []string, err error) {
	o = Options{Host: "127.0.0.1", Port: 6379, Repeat: 1, ElementEnd: "\n", ReplyEnd: "\n", PipeTimeoutSec: 30,
		MemSamples: -1, Top: 10, HotShown: 16, Count: 10, Cluster: clustermanager.Defaults}
	o.ShowPushes = formatted
	if !formatted {
		o.Output = Raw
	}
	i := 1
	for ; i < len(args); i++ {
		name := args[i]
		opt, known := optionTable[name]
		takeList := listTable[name]
		switch {
		case name == "-h" && i == len(args)-1:
			return o, nil, &usageRequest{0}
		case name == "--cluster" && i == len(args)-1:
			return o, nil, &usageRequest{1}
		case takeList != nil && i < len(args)-1:
			var taken int
			taken, err = takeList(&o, args[i+1:])
			i += taken
		case known && opt.needsArg && i < len(args)-1:
			i++
			err = opt.set(&o, args[i])
		case known && !opt.needsArg:
			err = opt.set(&o, "")
		case strings.HasPrefix(name, "-"):
			err = fail("Unrecognized option or bad number of args for: '%s'\n", name)
		case o.Cluster.Command != "":
			i += o.clusterArgs(args[i:]) - 1
		default:
			return o, args[i:], o.check(args[0], warn)
		}
		if text, isWarning := err.(warning); isWarning {
			io.WriteString(warn, string(text))
		} else if err != nil {
			return o, nil, err
		}
		if o.Version {
			return o, nil, nil
		}
	}
	return o, args[i:], o.check(args[0], warn)
}

// warning is a message that does not end the program.
type warning string

func (w warning) Error() string { return string(w) }

// check refuses options that contradict each other.
func (o *Options) check(program string, warn io.Writer) error {
	switch {
	case o.Socket != "" && o.FollowRedirect:
		return fail("Options -c and -s are mutually exclusive.\n")
	case o.RESP2 && o.RESP3 == 1:
		return fail("Options -2 and -3 are mutually exclusive.\n")
	case o.LDB && o.Eval == "":
		return fail("Options --ldb and --ldb-sync-mode require --eval.\nTry %s --help for more information.\n", program)
	}
	if !o.NoWarn && o.HasPass {
		io.WriteString(warn, "Warning: Using a password with '-a' or '-u' option on the command line interface may not be safe.\n")
	}
	switch {
	case o.RDB != "" && o.FunctionsRDB != "":
		return fail("Option --functions-rdb and --rdb are mutually exclusive.\n")
	case o.StdinLast && o.HasTag:
		return fail("Options -x and -X are mutually exclusive.\n")
	case o.Reach.IPv4 && o.Reach.IPv6:
		return fail("Options -4 and -6 are mutually exclusive.\n")
	}
	return nil
}

// fromEnvironment fills in what the command line left open.
func (o *Options) fromEnvironment() {
	for _, program := range []string{"REDISCLI", "VALKEYCLI"} {
		if auth, set := os.LookupEnv(program + "_AUTH"); set && !o.HasPass {
			o.Pass, o.HasPass = auth, true
		}
		if os.Getenv(program+"_CLUSTER_YES") == "1" {
			o.Cluster.Yes = true
		}
	}
}

// dotfile returns the path of a file of the user's: the value of the environment variable override, or else name in the
// home directory. It is "" if there is none, or none is wanted.
func dotfile(override, name string) string {
	path := os.Getenv(override)
	switch home := os.Getenv("HOME"); {
	case path == "/dev/null":
		return ""
	case path != "":
		return path
	case home != "":
		return home + "/" + name
	}
	return ""
}

// setPushes is --show-pushes.
func setPushes(o *Options, arg string) error {
	switch {
	case strings.HasPrefix(arg, "n"), strings.HasPrefix(arg, "N"):
		o.ShowPushes = false
	case strings.HasPrefix(arg, "y"), strings.HasPrefix(arg, "Y"):
		o.ShowPushes = true
	default:
		return warning(fmt.Sprintf("Unknown --show-pushes value '%s' (valid: '[y]es', '[n]o')\n", arg))
	}
	return nil
}
