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
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/progress"
	"vermilion/internal/tools/shell"
)

// CLI is one run of redis-cli. It belongs to the goroutine of Main, save the fields that say otherwise.
type CLI struct {
	opt       Options
	stdin     *os.File
	in        *bufio.Reader // of stdin
	out       *bufio.Writer // of standard output
	stderr    io.Writer
	bar       progress.Bar // of long work, on standard error
	formatted bool         // standard output is a terminal, or FAKETTY is set
	human     bool         // standard input and output are terminals

	conn     *conn // nil: not connected
	host     string
	port     int
	wantDB   int  // the database that was asked for
	db       int  // the database that the connection is in
	inMulti  bool // between MULTI and EXEC
	multiDB  int  // db when MULTI was sent
	last     resp.Value
	output   Output
	document bool     // the reply is a JSON document for a person
	search   []string // whose reply is a table for a person; nil: it is none
	piping   bool     // the output goes to a shell command
	reissue  bool     // the last reply was a redirection: connect there and send the command again
	asking   bool     // send ASKING before the command: the redirection was ASK
	shutdown bool     // SHUTDOWN was sent: that the server goes away is its success

	interactive bool
	hints       bool   // show hints while typing
	prompt      string // of the interactive mode while connected
	help        shell.Help
	ldb         debugger
	noGuard     bool // ":set nowarnings"

	// monitor and pubsub say that the server sends without being asked, until interrupted, pubsub also until a RESET.
	monitor, pubsub bool

	streaming atomic.Pointer[conn] // what an interrupt closes; any goroutine
	aborted   atomic.Bool          // an interrupt closed it; any goroutine
	cancelled atomic.Bool          // an interrupt asks a long walk to end; any goroutine
}

// exit is the error that ends the program.
type exit struct {
	status int
	text   string // for standard error, whole
}

func (e *exit) Error() string { return e.text }

// fail is the end of the program with status 1 and a message.
func fail(format string, args ...any) error { return &exit{1, fmt.Sprintf(format, args...)} }

// success is the end of the program with status 0.
var success error = &exit{status: 0}

// errLost says that the connection is no longer usable, and why was said or is in conn.err.
var errLost = errors.New("connection lost")

// Main runs redis-cli with the arguments args, of which the first is the program's name, and returns its exit status.
func Main(args []string) int {
	c := &CLI{stdin: os.Stdin, in: bufio.NewReader(os.Stdin), hints: true}
	c.out, c.stderr = bufio.NewWriter(c.bar.Wrap(os.Stdout)), c.bar.Wrap(os.Stderr)
	tty := term.IsTerminal(int(os.Stdout.Fd()))
	c.human = tty && term.IsTerminal(int(os.Stdin.Fd()))
	err := c.run(args, tty || os.Getenv("FAKETTY") != "")
	c.bar.End()
	if flushed := c.out.Flush(); flushed != nil && err == nil {
		err = fail("Error writing to standard output: %s\n", errText(flushed))
	}
	var end *exit
	switch {
	case err == nil:
		return 0
	case errors.As(err, &end):
		io.WriteString(os.Stderr, end.text)
		return end.status
	}
	return 1
}

// run does all that Main promises; formatted says whether replies are formatted for people.
func (c *CLI) run(args []string, formatted bool) error {
	opt, rest, err := parseOptions(args, formatted, c.stderr)
	if err != nil {
		var usage *usageRequest
		if errors.As(err, &usage) {
			return c.usage(usage.status)
		}
		return err
	}
	opt.fromEnvironment()
	hidePassword(args)
	c.opt, c.output, c.formatted = opt, opt.Output, formatted
	c.host, c.port, c.wantDB = opt.Host, opt.Port, opt.DB
	if opt.Version {
		fmt.Fprintf(c.out, "redis-cli %s\n", version)
		return nil
	}
	if opt.AskPass {
		if c.opt.Pass, c.opt.HasPass, err = c.askPassword("Please input password: "); err != nil {
			return err
		}
	}
	if opt.Cluster.Command != "" {
		return c.clusterMode()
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
		if err := c.connect(0); err != nil && !errors.Is(err, errLost) {
			return err
		}
		return c.repl()
	}
	// A failure is reported when the command is issued, which tries again.
	if err := c.connect(quietly); err != nil && !errors.Is(err, errLost) {
		return err
	}
	return c.noninteractive(rest)
}

// hidePassword takes passwords out of what ps shows, where the system lets a program change that.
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

// mode returns the special mode that the options ask for, or nil. The order decides if there are several.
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

// asExit turns a lost connection, which has been reported, into the end of the program.
func asExit(err error) error {
	if errors.Is(err, errLost) {
		return &exit{status: 1}
	}
	return err
}

// catchInterrupt makes Ctrl-C end MONITOR, SUBSCRIBE and the like instead of the program. Elsewhere it still ends it.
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

// cancelOnInterrupt makes Ctrl-C set c.cancelled, for walks that then print what they have so far.
func (c *CLI) cancelOnInterrupt() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt)
	go func() {
		<-signals
		c.cancelled.Store(true)
	}()
}
