// Package relay is redis-relay, which runs package proxy beside an application. It holds no data and no join token: it
// logs in on the data ports of the nodes as the application's user, asks them who leads, and turns a connection to the
// leader into a link with RAFT RELAY.
package relay

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"vermilion/internal/base/network"
	"vermilion/internal/base/num"
	"vermilion/internal/base/preauth"
	"vermilion/internal/base/process"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/proxy"
	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/leaderfinder"
	"vermilion/internal/tools/remote"
)

const description = `Gives an application one address for a Raft group. Its connections stay open when the leader
changes or a node fails, each write runs exactly once, and subscribers miss no message.

NODES are the data ports of some nodes, as host:port,host:port or rediss://user@host:port,host:port. The relay finds the
others by itself. Log in as the application's user: clients log in as usual, but only the sessions of the relay's own
user survive a change of the leader.`

const passwordVariable = "REDIS_RELAY_PASSWORD"

// options has the flags, except for those that describe the connection to the nodes.
type options struct {
	listen          []string
	socketMode      string
	tlsCert, tlsKey string
	metrics         string
	maxClients      int64
	maxMemory       string
	threads         int
}

// program is a running redis-relay.
type program struct {
	options
	machine *cmdline.Machine
	log     *slog.Logger

	relay  *proxy.Relay
	finder *leaderfinder.Finder

	preauth    preauth.Budget
	clients    atomic.Int64 // including those in a TLS handshake
	rejected   atomic.Int64
	isDraining atomic.Bool
}

// Execute runs redis-relay with the given arguments, and returns its exit status.
func Execute(args []string, machine *cmdline.Machine) int {
	machine.SurviveClosedOutput()
	p := &program{machine: machine, log: cmdline.NewLogger(machine.Stderr)}
	root := &cobra.Command{Use: "redis-relay [options] NODES", Long: description, Args: cmdline.Operands("NODES")}
	f := root.Flags()
	f.StringArrayVar(&p.listen, "listen", []string{"127.0.0.1:6379"},
		"accept clients at `ADDRESS`, which is host:port or the path of a Unix socket; may be repeated")
	f.StringVar(&p.socketMode, "socket-mode", "660", "give Unix sockets the octal permissions `MODE`")
	f.StringVar(&p.tlsCert, "listen-cert", "", "require TLS on the TCP addresses, with the certificate in `FILE`")
	f.StringVar(&p.tlsKey, "listen-key", "", "the `FILE` with the private key for --listen-cert")
	f.StringVar(&p.metrics, "metrics", "", "serve /metrics, /healthz and /ready at http://`ADDRESS`")
	f.Int64Var(&p.maxClients, "max-clients", 10000, "accept at most `N` clients")
	f.StringVar(&p.maxMemory, "max-memory", "",
		"disconnect the largest clients if all buffers exceed `SIZE`, such as 512mb (default: half of the memory)")
	f.IntVar(&p.threads, "threads", 1, "run `N` event loops, each with its own link to the leader")
	connection := cmdline.ConnectionFlags(f, "", passwordVariable)
	root.RunE = func(_ *cobra.Command, args []string) error {
		nodes, err := parseNodes(args[0])
		if err != nil {
			return cmdline.Usage(err)
		}
		if err := connection.Apply(nodes); err != nil {
			return err
		}
		return p.run(nodes)
	}
	status, _ := cmdline.Run(root, args, machine.Stdout, machine.Stderr)
	return status
}

func parseNodes(text string) (*remote.Server, error) {
	nodes, err := remote.Parse(text)
	switch {
	case err != nil:
		return nil, err
	case nodes.Master != "":
		return nil, errors.New("NODES must be data ports, not sentinel://")
	case nodes.DB != 0:
		return nil, errors.New("NODES can't name a database; each client selects its own")
	}
	return nodes, nil
}

// check validates the options, and returns those that need parsing. secure is nil without TLS.
func (o *options) check() (maxMemory int64, socketMode os.FileMode, secure *tls.Config, err error) {
	const maxThreads = 128
	memory, isSize := num.ParseMemory([]byte(cmp.Or(o.maxMemory, strconv.FormatInt(process.MemoryLimit()/2, 10))))
	mode, modeErr := strconv.ParseUint(o.socketMode, 8, 9)
	switch {
	case !isSize || int64(memory) <= 0:
		err = fmt.Errorf("--max-memory %q is not a size", o.maxMemory)
	case modeErr != nil || mode == 0:
		err = fmt.Errorf("--socket-mode %q is not an octal mode", o.socketMode)
	case o.maxClients < 1:
		err = errors.New("--max-clients must be at least 1")
	case o.threads < 1 || o.threads > maxThreads:
		err = fmt.Errorf("--threads must be from 1 to %d", maxThreads)
	case (o.tlsCert == "") != (o.tlsKey == ""):
		err = errors.New("--listen-cert and --listen-key need each other")
	}
	if err != nil {
		return 0, 0, nil, cmdline.Usage(err)
	}
	if o.tlsCert != "" {
		secure, err = cmdline.ServingTLS(o.tlsCert, o.tlsKey)
	}
	return int64(memory), os.FileMode(mode), secure, err
}

// run serves clients until a signal arrives.
func (p *program) run(nodes *remote.Server) error {
	maxMemory, socketMode, secure, err := p.check()
	if err != nil {
		return err
	}
	signals := make(chan os.Signal, 1)
	p.machine.Notify(signals, os.Interrupt, syscall.SIGTERM)
	isReal := p.machine.Network == network.OS
	if isReal { // a busy loop keeps its processor while it waits
		runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0), p.threads+2))
	}
	p.finder = leaderfinder.New(nodes, p.machine.Network, p.log)
	p.relay, err = proxy.New(proxy.Config{
		Loops: p.threads, ElectionTimeout: time.Second, MaxMemory: maxMemory,
		Options: netpoll.Options{
			Net: p.machine.Network, Portable: !isReal, KeepAliveSec: 300, Burst: 10,
			Accept: p.admit, Congested: p.preauth.IsCongested,
			AcceptFailed: func(_ *netpoll.Listener, err error) { p.log.Warn("Can't accept a client", "error", err) },
		},
		Dial: p.finder.DialLink, Search: p.finder.Search,
		Logf: func(format string, args ...any) { p.log.Warn(fmt.Sprintf(format, args...)) },
	})
	if err != nil {
		return err
	}
	defer p.relay.Close()
	defer p.finder.Start(p.relay.SetLeader)()
	stopServing, err := p.serveHTTP()
	if err != nil {
		return err
	}
	defer stopServing()
	listeners, err := p.openListeners(socketMode, secure)
	if err != nil {
		return err
	}
	<-signals
	p.log.Info("Stopping", "clients", p.relay.Stats.Clients.Load())
	p.isDraining.Store(true)
	for _, l := range listeners {
		l.Close()
	}
	p.relay.Drain()
	return nil
}
