package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"vermilion/internal/base/textfile"
	"vermilion/internal/tools/clustermanager"
)

// Output is a reply format.
type Output int

// The reply formats.
const (
	Standard   Output = iota // human-readable, with numbering, quotes and types
	Raw                      // unmodified bytes, with a delimiter between elements
	CSV                      // one line, elements separated by commas
	JSON                     // text in UTF-8 is not escaped
	QuotedJSON               // everything except printable ASCII is escaped
)

func (o Output) isJSON() bool { return o == JSON || o == QuotedJSON }

// Options holds the settings from the command line and the environment.
type Options struct {
	Host   string
	Port   int
	Socket string // path of a unix socket; overrides Host and Port
	DB     int
	Name   string // argument of CLIENT SETNAME
	Dial   DialOptions

	User    string
	HasUser bool // User was given, even if empty
	Pass    string
	HasPass bool // Pass was given, even if empty
	AskPass bool
	NoWarn  bool // do not warn about a password on the command line

	TLS TLSOptions

	RESP2          bool
	RESP3          int // 0 if not requested; 1 if required by -3; 2 if only preferred, for JSON output
	FollowRedirect bool

	Output           Output
	ShowPushes       bool
	ElementDelimiter string // -d: printed between the elements of a raw reply
	ReplyDelimiter   string // -D: printed after each raw reply
	ExitOnError      bool
	QuotedInput      bool
	Mono             bool

	Repeat     int64 // negative means forever
	IntervalUs int64
	StdinLast  bool   // -x: read the last argument from standard input
	StdinTag   string // -X: the argument to replace with standard input
	HasTag     bool

	Eval    string // path of a Lua script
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
	MemSamples                           int64  // elements to sample per key; 0 for all, -1 for the server's default
	Top                                  uint64 // number of keys that --keystats lists; 0 for all
	HotKeysCount                         int    // number of keys that --hotkeys lists
	Stat, Scan                           bool
	Pattern                              string
	HasPattern                           bool
	Count                                int    // COUNT argument of SCAN
	Cursor                               uint64 // initial SCAN cursor of --keystats
	Verbose                              bool
	Version                              bool

	// options of --cluster; clusterMode adds the settings that come from other options or from standard input
	Cluster clustermanager.Options
}

// usageRequest is returned as an error when the usage text should be printed. status is the exit status.
type usageRequest struct{ status int }

func (*usageRequest) Error() string { return "usage" }

// option defines a command-line option. set receives the option's argument, or "" if needsArg is false.
type option struct {
	needsArg bool
	set      func(o *Options, arg string) error
}

// parseOptions parses the options at the start of args[1:] and returns them with the remaining arguments. If
// humanReadable is set, the output format defaults to human-readable instead of raw. Warnings are written to stderr.
func parseOptions(args []string, humanReadable bool, stderr io.Writer) (o Options, rest []string, err error) {
	o = Options{Host: "127.0.0.1", Port: 6379, Repeat: 1, ElementDelimiter: "\n", ReplyDelimiter: "\n",
		PipeTimeoutSec: 30,
		MemSamples:     -1, Top: 10, HotKeysCount: 16, Count: 10, Cluster: clustermanager.Defaults}
	o.ShowPushes = humanReadable
	if !humanReadable {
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
			var consumed int
			consumed, err = takeList(&o, args[i+1:])
			i += consumed
		case known && opt.needsArg && i < len(args)-1:
			i++
			if err = opt.set(&o, args[i]); errors.Is(err, errNumber) {
				err = fail("Invalid number %q after '%s'%s\n", args[i], name, textfile.Hint(args[i]))
			}
		case known && !opt.needsArg:
			err = opt.set(&o, "")
		case strings.HasPrefix(name, "-"):
			err = fail("Unrecognized option or bad number of args for: '%s'%s\n", name, textfile.Hint(name))
		case o.Cluster.Command != "":
			i += o.parseClusterArgs(args[i:]) - 1
		default:
			return o, args[i:], o.check(args[0], stderr)
		}
		if text, isWarning := errors.AsType[warning](err); isWarning {
			io.WriteString(stderr, string(text))
		} else if err != nil {
			return o, nil, err
		}
		if o.Version {
			return o, nil, nil
		}
	}
	return o, args[i:], o.check(args[0], stderr)
}

// warning is a message that does not end the program.
type warning string

func (w warning) Error() string { return string(w) }

// check rejects conflicting options, and warns about a password on the command line.
func (o *Options) check(program string, stderr io.Writer) error {
	switch {
	case o.Socket != "" && o.FollowRedirect:
		return fail("Options -c and -s are mutually exclusive.\n")
	case o.RESP2 && o.RESP3 == 1:
		return fail("Options -2 and -3 are mutually exclusive.\n")
	case o.LDB && o.Eval == "":
		return fail("Options --ldb and --ldb-sync-mode require --eval.\nTry %s --help for more information.\n", program)
	}
	if !o.NoWarn && o.HasPass {
		io.WriteString(stderr, "Warning: Using a password with '-a' or '-u' option on the command line interface may "+
			"not be safe.\n")
	}
	switch {
	case o.RDB != "" && o.FunctionsRDB != "":
		return fail("Option --functions-rdb and --rdb are mutually exclusive.\n")
	case o.StdinLast && o.HasTag:
		return fail("Options -x and -X are mutually exclusive.\n")
	case o.Dial.IPv4 && o.Dial.IPv6:
		return fail("Options -4 and -6 are mutually exclusive.\n")
	}
	return nil
}

// applyEnvironment sets options from environment variables, unless the command line has set them.
func (o *Options) applyEnvironment() {
	for _, program := range []string{"REDISCLI", "VALKEYCLI"} {
		if auth, set := os.LookupEnv(program + "_AUTH"); set && !o.HasPass {
			o.Pass, o.HasPass = auth, true
		}
		if os.Getenv(program+"_CLUSTER_YES") == "1" {
			o.Cluster.Yes = true
		}
	}
}

// dotfile returns the path of a per-user file. The environment variable envVar, if set, supplies the path; otherwise
// the file is in the home directory. The result is "" if neither is available or the variable is set to /dev/null.
func dotfile(envVar, name string) string {
	path := os.Getenv(envVar)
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

// setPushes handles --show-pushes.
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
