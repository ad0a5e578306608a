package clustermanager

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager/plan"
	"vermilion/internal/tools/remote"
)

// Options holds the arguments of --cluster and the --cluster-* options.
type Options struct {
	Command string // the subcommand; "" if --cluster was not given
	Args    []string

	Replicas  int    // create: replicas per master
	AsReplica bool   // add-node: add the node as a replica
	MasterID  string // add-node: the replica's master; "" for the master with the fewest replicas

	From      string // reshard: comma-separated IDs, or "all"; import: host:port
	To        string // reshard: ID of the target; "" to prompt for it
	Slots     int    // reshard: number of slots; 0 to prompt for it
	Weights   []string
	Threshold float64 // rebalance: tolerated imbalance, in percent
	UseEmpty  bool    // rebalance: include masters that have no slots
	Simulate  bool
	By        string // rebalance: the load metric; "" to balance the number of slots
	SampleMs  int    // rebalance: how long to measure CPU or network load

	TimeoutMs  int // timeout of MIGRATE
	Pipeline   int // keys per MIGRATE
	Replace    bool
	Copy       bool
	AtomicOnly bool // reshard, rebalance: fail if atomic slot migration is not possible
	// reshard, rebalance: do not use atomic slot migration, so that the run can be canceled after each slot
	KeyByKey bool

	FromUser, FromPass string // import: credentials of the source; no AUTH if both are ""
	FromAskPass        bool

	SearchOwners   bool // check, fix: search all masters for slots with several owners
	FixUnreachable bool // fix: proceed even if masters are unreachable

	OnlyMasters, OnlyReplicas bool // call: the nodes to send the command to
	FailOnError               bool // call: fail if the command fails on any node
	Yes, Verbose              bool
}

// Defaults holds the default options.
var Defaults = Options{TimeoutMs: 60000, Pipeline: 10, Threshold: 2, SampleMs: 6000}

// Conn is a connection to a server, ready for commands.
type Conn interface {
	// Send buffers a command until the next Flush or Reply.
	Send(args ...string)
	Flush() error
	Reply() (resp.Value, error)
	Close() error
}

// Manager is one run of the cluster manager. The caller sets the exported fields and calls Run.
type Manager struct {
	Options
	In  *bufio.Reader
	Out *bufio.Writer
	Err io.Writer
	// Terminal is set if Err is a terminal, where progress is updated in place.
	Terminal bool

	User, Pass string // credentials for all nodes; no AUTH if both are "", the default user if User is ""

	// Dial connects to a node.
	Dial func(host string, port int) (Conn, error)
	// DialSource connects, without TLS, to the server from which the import subcommand reads keys.
	DialSource func(host string, port int) (Conn, error)
	// Resolve looks up the IP address of a host.
	Resolve func(host string) (*net.IPAddr, error)
	// SaveRDB downloads a snapshot of the server to a file, which leaves the connection unusable. It prints its own
	// errors.
	SaveRDB func(c Conn, file string) (ok bool)
	// Format formats a reply for the call subcommand.
	Format func(v resp.Value) []byte
	// Colorize wraps text in ANSI attributes. If it is nil, the output has no colors.
	Colorize func(attributes, text string) string
	// Watcher lets a program, such as the web console, approve plans and cancel the run. If it is nil, prompts are
	// printed to Out and the user's answers are read from In.
	Watcher Watcher

	nodes       []*plan.Node // the reachable nodes; the first is the one that the user named
	conns       map[*plan.Node]Conn
	topology    topology     // as it was when the nodes were loaded
	lastMeet    time.Time    // when CLUSTER MEET was last sent
	unreachable []*plan.Node // the unreachable masters, as the first node lists them
	replicas    []*plan.Node // the running nodes that are replicas in their own view or in the first node's
	problems    int          // number of problems found by the cluster check
	repair      bool         // the cluster check should also repair the problems that it finds

	confirmed map[sourceKey]bool // the copies that the user has allowed to overwrite those of the slot's owner
	abandoned []string           // IDs of the unreachable masters whose slots and keys the user has given up

	durable bool                       // the shards are Raft groups, according to the last node that was opened
	groups  map[*plan.Node][]plan.Node // the nodes of each master's group; see followLeader

	keyByKey      map[*plan.Node]bool // source masters for which atomic slot migration is unavailable
	marksLineOpen bool                // Out ends with a row of '#' progress marks that has no newline yet
}

// message is an error worded for the user. By default it is printed to standard output, where scripts expect it.
type message struct {
	text   string
	stderr bool // print to standard error
}

func (e *message) Error() string { return e.text }

func failf(format string, args ...any) error { return &message{text: fmt.Sprintf(format, args...)} }

func stderrf(format string, args ...any) error { return &message{fmt.Sprintf(format, args...), true} }

// errReported is returned by a subcommand that has failed and has already printed the reason.
var errReported = errors.New("failed")

// Run executes the subcommand and reports whether it succeeded.
func (m *Manager) Run() bool {
	defer m.Out.Flush()
	m.conns, m.keyByKey = make(map[*plan.Node]Conn), make(map[*plan.Node]bool)
	m.groups = make(map[*plan.Node][]plan.Node)
	defer m.closeConns()
	err := m.run()
	if err != nil && err != errReported { //nolint:errorlint // a wrapper adds text that is yet to be printed
		m.printError(err)
	}
	return err == nil
}

// printError prints an error.
func (m *Manager) printError(err error) {
	var msg *message
	if errors.As(err, &msg) && msg.stderr {
		if m.Watcher != nil {
			m.Watcher.Report(err.Error())
		}
		m.Out.Flush()
		fmt.Fprintln(m.Err, err)
		return
	}
	m.logf(plan.Error, "%s\n", err)
}

func (m *Manager) run() error {
	for _, c := range commands() {
		if c.name != m.Command {
			continue
		}
		if len(m.Args) < c.min || (c.max >= 0 && len(m.Args) > c.max) {
			return stderrf("[ERR] Wrong number of arguments for specified --cluster sub command")
		}
		return c.run(m)
	}
	return stderrf("Unknown --cluster subcommand")
}

// colors holds the ANSI attributes for each level.
var colors = [...]string{plan.Info: "29;1", plan.Warning: "33;1", plan.Error: "31;1", plan.Success: "32;1"}

// logf prints a message, colored by level. Warnings and errors are also passed to the Watcher.
func (m *Manager) logf(level plan.Level, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if m.Watcher != nil && (level == plan.Warning || level == plan.Error) {
		m.Watcher.Report(text)
	}
	if level != plan.Plain && m.Colorize != nil {
		text = m.Colorize(colors[level], text)
	}
	m.Out.WriteString(text)
}

// prompt prints a question and returns the answer without its line terminator. It fails at the end of input.
func (m *Manager) prompt(question string) (string, error) {
	m.Out.WriteString(question)
	m.Out.Flush()
	line, err := m.In.ReadString('\n')
	if err != nil && line == "" {
		return "", stderrf("\n*** No answer, operation aborted.")
	}
	return strings.TrimRight(line, "\r\n"), nil
}

// confirm prompts the user and reports whether the answer is "yes". The end of the input is an error, so that a
// script does not take a run that has done nothing for a success.
func (m *Manager) confirm(question string) (bool, error) {
	answer, err := m.prompt(question + " (type 'yes' to accept): ")
	return answer == "yes", err
}

// confirmLayout reports whether the user accepts the printed layout of a new cluster.
func (m *Manager) confirmLayout() (bool, error) {
	if m.Yes {
		return true, nil
	}
	return m.confirm("Can I set the above configuration?")
}

// parseAddress parses either one "host:port" argument or separate host and port arguments.
func parseAddress(args []string) (host string, port int, err error) {
	if len(args) == 1 {
		host, port, _, _ = remote.ParseNodeAddr(args[0])
	} else {
		host = remote.Unbracket(args[0])
		port, _ = strconv.Atoi(args[1])
	}
	if host == "" || port < 1 || port > math.MaxUint16 {
		return "", 0, stderrf("[ERR] Invalid arguments: the address of a node is host:port or host port, as in " +
			"10.0.0.1:7000")
	}
	return host, port, nil
}
