package clustermanager

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager/plan"
)

// Options are what the command line says behind --cluster and in --cluster-... options.
type Options struct {
	Command string // "": the cluster manager is not wanted
	Args    []string

	Replicas  int    // create: of each master
	AsReplica bool   // add-node: the new node follows a master
	MasterID  string // that master; "": the one that has fewest replicas

	From      string // reshard: IDs with commas, or "all"; import: host:port; "": not given
	To        string // reshard: ID; "": not given
	Slots     int    // reshard; 0: not given
	Weights   []string
	Threshold float64 // rebalance: percent
	UseEmpty  bool    // rebalance: masters without slots get some
	Simulate  bool
	By        string // rebalance: the kind of load to even out; "": the number of slots
	SampleMs  int    // rebalance: for how long rates are measured

	TimeoutMs int // of MIGRATE
	Pipeline  int // keys in one MIGRATE
	Replace   bool
	Copy      bool
	OnlyWhole bool // reshard, rebalance: slots move whole or not at all
	OneByOne  bool // likewise: they move key by key, and the watcher can end the run behind each

	FromUser, FromPass string // import: of the source; no password if FromPass is ""
	FromAskPass        bool

	SearchOwners   bool // check and fix: look at every slot of every master
	FixUnreachable bool // fix although masters cannot be reached

	OnlyMasters, OnlyReplicas bool // call
	Yes, Verbose              bool
}

// Defaults are the options that are not given.
var Defaults = Options{TimeoutMs: 60000, Pipeline: 10, Threshold: 2, SampleMs: 6000}

// Conn is a connection to a server, ready for commands.
type Conn interface {
	// Send buffers a command, which goes out with the next Flush or Reply.
	Send(args ...string)
	Flush() error
	Reply() (resp.Value, error)
	Close() error
}

// Manager is one run of the cluster manager. The fields that begin with a capital letter are to be set.
type Manager struct {
	Options
	In  *bufio.Reader
	Out *bufio.Writer
	Err io.Writer
	// Terminal says that Err is a terminal, on which progress is updated in place.
	Terminal bool

	User, Pass string // of all nodes; no password if Pass is "", the default user if User is ""

	// Dial connects to a node.
	Dial func(host string, port int) (Conn, error)
	// DialSource is Dial for the server that import takes data from, which uses no TLS.
	DialSource func(host string, port int) (Conn, error)
	// Resolve finds the address of a host.
	Resolve func(host string) (*net.IPAddr, error)
	// SaveRDB writes a snapshot of the server into a file, after which the connection is of no use. It tells itself if
	// it fails.
	SaveRDB func(c Conn, file string) (ok bool)
	// Format prints a reply of call.
	Format func(v resp.Value) []byte
	// Paint returns text with a terminal's attributes; nil: without colours.
	Paint func(attributes, text string) string
	// Watcher steers the run; nil: the user does, reading Out and answering on In.
	Watcher Watcher

	nodes       []*plan.Node // nodes that were reached; the first is the one that the user named
	conns       map[*plan.Node]Conn
	introduced  time.Time // when a node was told to meet another one last
	unreachable int       // masters that were not reached
	problems    int       // that check has found
	mend        bool      // check mends them

	keyByKey map[*plan.Node]bool // masters whose slots can't move whole
	inSigns  bool                // the last line of Out has signs for moved slots, and no end yet
}

// A message is an error in the words for the user. It goes to standard output, where scripts look for it, or is an
// aside.
type message struct {
	text  string
	aside bool // for standard error
}

func (e *message) Error() string { return e.text }

func failf(format string, args ...any) error { return &message{text: fmt.Sprintf(format, args...)} }

func asidef(format string, args ...any) error { return &message{fmt.Sprintf(format, args...), true} }

// errTold ends a command that has already told why.
var errTold = errors.New("failed")

// Run carries out the command and reports whether it succeeded.
func (m *Manager) Run() bool {
	defer m.Out.Flush()
	m.conns, m.keyByKey = make(map[*plan.Node]Conn), make(map[*plan.Node]bool)
	defer func() {
		for _, c := range m.conns {
			c.Close()
		}
	}()
	err := m.run()
	if err != nil && err != errTold {
		m.tell(err)
	}
	return err == nil
}

// tell prints an error.
func (m *Manager) tell(err error) {
	var aside *message
	if errors.As(err, &aside) && aside.aside {
		if m.Watcher != nil {
			m.Watcher.Tell(err.Error())
		}
		m.Out.Flush()
		fmt.Fprintln(m.Err, err)
		return
	}
	m.say(plan.Error, "%s\n", err)
}

func (m *Manager) run() error {
	for _, c := range commands() {
		if c.name != m.Command {
			continue
		}
		if len(m.Args) < c.min || c.max >= 0 && len(m.Args) > c.max {
			return asidef("[ERR] Wrong number of arguments for specified --cluster sub command")
		}
		return c.run(m)
	}
	return asidef("Unknown --cluster subcommand")
}

// colors are the attributes of each tone.
var colors = [...]string{plan.Info: "29;1", plan.Warning: "33;1", plan.Error: "31;1", plan.Success: "32;1"}

// say prints a text.
func (m *Manager) say(tone plan.Tone, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if m.Watcher != nil && (tone == plan.Warning || tone == plan.Error) {
		m.Watcher.Tell(text)
	}
	if tone != plan.Plain && m.Paint != nil {
		text = m.Paint(colors[tone], text)
	}
	m.Out.WriteString(text)
}

// ask prints a question and returns the line of the answer, without its end. It fails if there is none.
func (m *Manager) ask(question string) (string, error) {
	m.Out.WriteString(question)
	m.Out.Flush()
	line, err := m.In.ReadString('\n')
	if err != nil && line == "" {
		return "", asidef("\n*** No answer, operation aborted.")
	}
	return strings.TrimRight(line, "\r\n"), nil
}

// confirm asks for a "yes".
func (m *Manager) confirm(question string) bool {
	answer, err := m.ask(question + " (type 'yes' to accept): ")
	return err == nil && answer == "yes"
}

// address reads "host:port" or "host" "port".
func address(args []string) (host string, port int, err error) {
	if len(args) == 1 {
		host, port, _, _ = plan.ParseAddr(args[0])
	} else {
		host = args[0]
		port, _ = strconv.Atoi(args[1])
	}
	if host == "" || port == 0 {
		return "", 0, asidef("[ERR] Invalid arguments: the address of a node is host:port or host port, as in 10.0.0.1:7000")
	}
	return host, port, nil
}
