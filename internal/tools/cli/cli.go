package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/term"

	"vermilion/internal/base/process"
	"vermilion/internal/base/version"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/progress"
	"vermilion/internal/tools/shell"
)

// CLI is the state of one run of redis-cli. Only the goroutine that called Main may use it, except for the atomic
// fields.
type CLI struct {
	opt    Options
	stdin  *os.File
	in     *bufio.Reader // buffers stdin
	out    *bufio.Writer // buffers standard output
	stderr io.Writer
	bar    progress.Bar // progress of long operations, on standard error
	// inIsText is set once textInput has been called.
	inIsText bool
	// humanReadable is set if standard output is a terminal or $FAKETTY is set. It selects the default output format.
	humanReadable bool
	atTerminal    bool // standard input and output are terminals
	inIsTerminal  bool

	conn        *conn // nil while disconnected
	host        string
	port        int
	requestedDB int  // the database that the user requested
	db          int  // the database currently selected on the connection
	inMulti     bool // between MULTI and EXEC
	multiDB     int  // value of db when MULTI was sent
	lastReply   resp.Value
	output      Output
	document    bool     // the reply to the current command is pretty-printed as a JSON document
	raftStatus  bool     // the current command is RAFT STATUS
	search      []string // the current command if it is a search whose reply is printed as a table; otherwise nil
	piping      bool     // the output is piped to a shell command
	reissue     bool     // the last reply was a redirection; reconnect and resend the command
	asking      bool     // the redirection was ASK; send ASKING before the command
	shutdown    bool     // SHUTDOWN was sent, so a closed connection means success
	login       []string // the last AUTH that has succeeded as a command; new connections repeat it
	queuedLogin []string // the last AUTH in the open transaction

	interactive bool
	hints       bool   // show hints while typing
	prompt      string // the interactive prompt while connected
	help        shell.Help
	ldb         debugger
	noConfirm   bool // set by ":set nowarnings"

	// monitor and pubsub are set while the connection is in MONITOR mode or subscribed mode, respectively. Ctrl-C ends
	// either mode, and RESET also ends subscribed mode.
	monitor, pubsub bool

	// streaming is the connection that Ctrl-C closes during a command such as MONITOR or SUBSCRIBE. It is nil at other
	// times.
	streaming atomic.Pointer[conn]
	aborted   atomic.Bool // Ctrl-C closed the streaming connection
	cancelled atomic.Bool // Ctrl-C was pressed to stop a scan or measurement
}

// exitError is an error that ends the program with the given exit status.
type exitError struct {
	status int
	text   string // written to standard error as is
}

func (e *exitError) Error() string { return e.text }

// fail returns an exitError with status 1 and a formatted message.
func fail(format string, args ...any) error { return &exitError{1, fmt.Sprintf(format, args...)} }

// errExitOK ends the program with status 0.
var errExitOK error = &exitError{status: 0}

// errConnLost means that the connection is unusable. The cause has already been printed or is in conn.err.
var errConnLost = errors.New("connection lost")

// Main runs redis-cli and returns its exit status. args[0] is the program name.
func Main(args []string) int {
	c := &CLI{stdin: os.Stdin, in: bufio.NewReader(os.Stdin), hints: true}
	c.out, c.stderr = bufio.NewWriter(c.bar.Wrap(os.Stdout)), c.bar.Wrap(os.Stderr)
	tty := term.IsTerminal(int(os.Stdout.Fd()))
	c.inIsTerminal = term.IsTerminal(int(os.Stdin.Fd()))
	c.atTerminal = tty && c.inIsTerminal
	err := c.run(args, tty || os.Getenv("FAKETTY") != "")
	c.bar.End()
	if flushErr := c.out.Flush(); flushErr != nil && err == nil {
		err = fail("Error writing to standard output: %s\n", errText(flushErr))
	}
	return exitStatus(err, os.Stderr)
}

// exitStatus returns the exit status for the result of a run, and prints the message of an exitError.
func exitStatus(err error, stderr io.Writer) int {
	var exit *exitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit):
		io.WriteString(stderr, exit.text)
		return exit.status
	}
	return 1
}

// run parses the options and runs the selected mode. If humanReadable is set, the output format defaults to
// human-readable instead of raw.
func (c *CLI) run(args []string, humanReadable bool) error {
	opt, rest, err := parseOptions(args, humanReadable, c.stderr)
	if err != nil {
		if usage, ok := errors.AsType[*usageRequest](err); ok {
			return c.usage(usage.status)
		}
		return err
	}
	opt.applyEnvironment()
	hidePassword(args)
	c.opt = opt
	c.output = opt.Output
	c.humanReadable = humanReadable
	c.host = opt.Host
	c.port = opt.Port
	c.requestedDB = opt.DB
	if opt.Version {
		fmt.Fprintf(c.out, "redis-cli %s %s\n", version.Redis, version.Field)
		return nil
	}
	if opt.AskPass {
		if c.opt.Pass, c.opt.HasPass, err = c.askPassword("Please input password: "); err != nil {
			return err
		}
	}
	if opt.Cluster.Command != "" {
		return c.clusterMode(strings.Contains(os.Getenv("TERM"), "xterm"))
	}
	if mode := c.mode(); mode != nil {
		return mode()
	}
	switch {
	case opt.Eval != "":
		if err := c.connect(0); err != nil {
			return asExit(err)
		}
		return c.evalMode(rest)
	case len(rest) == 0:
		c.catchInterrupt()
		if err := c.connect(0); err != nil && !errors.Is(err, errConnLost) {
			return err
		}
		return c.repl()
	}
	// Ignore a connection failure here, because execute connects again and reports any failure itself.
	if err := c.connect(quietConnect); err != nil && !errors.Is(err, errConnLost) {
		return err
	}
	return c.noninteractive(rest)
}

// hidePassword removes passwords from the process title shown by ps, on systems that allow it.
func hidePassword(args []string) {
	shown, hidden := slices.Clone(args), false
	for i := 1; i+1 < len(args); i++ {
		switch args[i] {
		case "-a", "--pass", "--cluster-from-pass":
			shown[i+1], hidden = "***", true
		case "-u":
			if at := strings.LastIndexByte(args[i+1], '@'); at >= 0 {
				shown[i+1], hidden = "***"+args[i+1][at:], true
			}
		}
	}
	if hidden {
		process.SetTitle(strings.Join(shown, " "))
	}
}

// mode returns the special mode that the options select, or nil. If several are selected, the first in the list wins.
func (c *CLI) mode() func() error {
	o := &c.opt
	for _, m := range []struct {
		wanted bool
		run    func() error
	}{
		{o.Latency || o.LatencyHistory, c.latencyMode},
		{o.LatencyDist, c.latencyDistMode},
		{o.Replica, c.replicaMode},
		{o.RDB != "" || o.FunctionsRDB != "", c.rdbMode},
		{o.Pipe, c.pipeMode},
		{o.BigKeys, c.bigKeysMode},
		{o.MemKeys, c.memKeysMode},
		{o.KeyStats, c.keyStatsMode},
		{o.HotKeys, c.hotKeysMode},
		{o.Stat, c.statMode},
		{o.Scan, c.scanMode},
		{o.LRUTest, c.lruTestMode},
	} {
		if m.wanted {
			return func() error {
				if err := c.connect(0); err != nil {
					return asExit(err)
				}
				return m.run()
			}
		}
	}
	if o.Intrinsic {
		return c.intrinsicLatencyMode
	}
	return nil
}

// asExit converts errConnLost, whose cause has already been printed, to exit status 1. Other errors pass through.
func asExit(err error) error {
	if errors.Is(err, errConnLost) {
		return &exitError{status: 1}
	}
	return err
}

// catchInterrupt makes Ctrl-C leave a streaming mode such as MONITOR or SUBSCRIBE. Outside those modes, Ctrl-C still
// exits the program.
func (c *CLI) catchInterrupt() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt)
	go func() {
		for range signals {
			conn := c.streaming.Load()
			if conn == nil {
				os.Exit(1)
			}
			c.aborted.Store(true)
			conn.Close()
		}
	}()
}

// cancelOnInterrupt makes Ctrl-C set c.cancelled, so that a scan can stop and print partial results.
func (c *CLI) cancelOnInterrupt() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt)
	go func() {
		<-signals
		c.cancelled.Store(true)
	}()
}
