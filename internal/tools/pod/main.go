package pod

import (
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"vermilion/internal/tools/cmdline"
)

const description = `Runs redis-server with the given arguments in a pod of the Helm chart.
NODE_PASSWORD is the password of the user "node" on all servers and Sentinels. Any TLS option turns TLS on.`

// commands are the subcommands. They all have the same options.
var commands = []struct {
	use, summary string
	run          func(p *pod, args []string) error
}{
	{"replication [options] -- ARGUMENT...", "Run a master or a replica, as the Sentinels decide",
		func(p *pod, args []string) error { return p.supervise(&replicated{pod: p}, args) }},
	{"sentinel [options] FILE", "Run a Sentinel; the argument is the file with its settings", runSentinel},
	{"cluster [options] -- ARGUMENT...", "Run a node of a cluster",
		func(p *pod, args []string) error { return p.supervise(&clusterNode{pod: p}, args) }},
	{"group [options] -- ARGUMENT...", "Run a node of a Raft group",
		func(p *pod, args []string) error { return p.supervise(&groupNode{pod: p}, args) }},
	{"expand FROM TO", "Copy the first file to the second, with the environment variables in place of ${NAME}", expand},
	{"appendonly [options] yes|no DIRECTORY FILE",
		"Prepare for a start with the given appendonly, appenddirname and dbfilename", prepareAppendOnly},
	{"empty [options]", "Wait until all servers are up, and fail if one has keys", awaitEmpty},
	{"apply [options] STAMP...", "Give a Raft group the files with these stamps, once a node has them", apply},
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
	timeout    time.Duration
	client     client

	stdout, stderr io.Writer
	log            *slog.Logger
}

// Main runs redis-pod with the given arguments, and returns its exit status.
func Main(args []string, stdout, stderr io.Writer) int {
	p := &pod{stdout: stdout, stderr: stderr, log: cmdline.NewLogger(stdout).With("program", "redis-pod")}
	p.client.password = os.Getenv("NODE_PASSWORD")
	root := &cobra.Command{Use: "redis-pod COMMAND [options] [-- ARGUMENT...]", Long: description}
	p.defineFlags(root.PersistentFlags())
	for _, c := range commands {
		run := func(_ *cobra.Command, args []string) error { return c.run(p, args) }
		root.AddCommand(&cobra.Command{Use: c.use, Short: c.summary, RunE: run})
	}
	status, _ := cmdline.Run(root, args, stdout, stderr)
	return status
}

func (p *pod) defineFlags(f *pflag.FlagSet) {
	f.StringVar(&p.self, "self", "", "this pod's `HOST:PORT`")
	f.StringVar(&p.ip, "ip", "127.0.0.1", "this pod's IP `ADDRESS`")
	f.StringSliceVar(&p.servers, "servers", nil, "the `HOST:PORT,...` of all servers")
	f.StringSliceVar(&p.sentinels, "sentinels", nil, "the `HOST:PORT,...` of all Sentinels")
	f.StringVar(&p.masterName, "master-name", "mymaster", "the `NAME` of the master for the Sentinels")
	f.IntVar(&p.shardSize, "shard-size", 1, "the `NUMBER` of consecutive servers that form a shard of a cluster")
	f.StringVar(&p.dir, "dir", "/data", "the server's `DIRECTORY`")
	f.StringVar(&p.readyAddr, "ready", ":9122", "the `ADDRESS` on which to answer HTTP requests for readiness")
	f.DurationVar(&p.timeout, "timeout", 4*time.Minute, "the `DURATION` after which apply gives up")
	cmdline.TLSFlags(f, "", &p.client.tls)
}
