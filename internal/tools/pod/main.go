package pod

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"strings"

	"vermilion/internal/base/version"
)

const usage = `Usage: redis-pod COMMAND [OPTION...] [-- ARGUMENT...]

Runs redis-server with the given arguments in a pod of the Helm chart.
NODE_PASSWORD is the password of the user "node" on all servers and Sentinels.

Commands:
  replication  run a master or a replica, as the Sentinels decide
  sentinel     run a Sentinel; the argument is the file with its settings
  cluster      run a node of a cluster
  group        run a node of a Raft group
  expand       copy the first file to the second, with the environment variables in place of ${NAME}
  appendonly   prepare for a start with the given appendonly, appenddirname and dbfilename
  empty        wait until all servers are up, and fail if one has keys

Options:
`

// commands are the subcommands. They receive the arguments that follow the options.
var commands = map[string]func(p *pod, args []string) error{
	"replication": func(p *pod, args []string) error { return p.supervise(&replicated{pod: p}, args) },
	"sentinel":    func(p *pod, args []string) error { return p.supervise(&sentinel{pod: p}, args) },
	"cluster":     func(p *pod, args []string) error { return p.supervise(&clusterNode{pod: p}, args) },
	"group":       func(p *pod, args []string) error { return p.supervise(&groupNode{pod: p}, args) },
	"expand":      expand,
	"appendonly":  prepareAppendOnly,
	"empty":       awaitEmpty,
}

// pod holds the options. Addresses have the form host:port.
type pod struct {
	self       string // this pod's address, as it appears in servers or sentinels
	ip         string // reaches this pod's server even while its name does not resolve
	servers    []string
	sentinels  []string
	masterName string
	shardSize  int
	dir        string
	readyAddr  string
	client     client

	stdout, stderr io.Writer
	log            *log.Logger
}

// Main runs redis-pod with the given arguments, and returns its exit status.
func Main(args []string, stdout, stderr io.Writer) int {
	p := &pod{stdout: stdout, stderr: stderr, log: log.New(stdout, "redis-pod: ", log.LstdFlags|log.Lmsgprefix)}
	p.client.password = os.Getenv("NODE_PASSWORD")
	flags := p.flags()
	first := ""
	if len(args) > 0 {
		first = args[0]
	}
	command := commands[first]
	switch {
	case first == "--version":
		fmt.Fprintln(stdout, "redis-pod", version.Vermilion)
		return 0
	case first == "--help":
		flags.SetOutput(stdout)
		flags.Usage()
		return 0
	case command == nil:
		flags.Usage()
		return 2
	case flags.Parse(args[1:]) != nil:
		return 2
	}
	err := command(p, flags.Args())
	if err == nil {
		return 0
	}
	fmt.Fprintln(stderr, "redis-pod:", err)
	var exit interface{ ExitCode() int }
	if errors.As(err, &exit) && exit.ExitCode() > 0 {
		return exit.ExitCode()
	}
	return 1
}

func (p *pod) flags() *flag.FlagSet {
	f := flag.NewFlagSet("redis-pod", flag.ContinueOnError)
	f.SetOutput(p.stderr)
	f.Usage = func() {
		fmt.Fprint(f.Output(), usage)
		f.PrintDefaults()
	}
	list := func(field *[]string) func(string) error {
		return func(text string) error {
			*field = strings.Split(text, ",")
			return nil
		}
	}
	f.StringVar(&p.self, "self", "", "this pod's `host:port`")
	f.StringVar(&p.ip, "ip", "127.0.0.1", "this pod's IP `address`")
	f.Func("servers", "the `host:port,...` of all servers", list(&p.servers))
	f.Func("sentinels", "the `host:port,...` of all Sentinels", list(&p.sentinels))
	f.StringVar(&p.masterName, "master-name", "mymaster", "the `name` of the master for the Sentinels")
	f.IntVar(&p.shardSize, "shard-size", 1, "the `number` of consecutive servers that form a shard of a cluster")
	f.StringVar(&p.dir, "dir", "/data", "the server's `directory`")
	f.StringVar(&p.readyAddr, "ready", ":9122", "the `address` on which to answer HTTP requests for readiness")
	f.StringVar(&p.client.tls.CACert, "cacert", "", "use TLS, and trust the authority in this `file`")
	f.StringVar(&p.client.tls.Cert, "cert", "", "the `file` with the certificate for TLS")
	f.StringVar(&p.client.tls.Key, "key", "", "the `file` with the certificate's key")
	return f
}
