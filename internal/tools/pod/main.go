package pod

import (
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"vermilion/internal/base/process"
	"vermilion/internal/net/tunnel"
	"vermilion/internal/tools/cmdline"
)

const description = `Runs redis-server with the given arguments in a pod of the Helm chart.
NODE_PASSWORD is the password of the user "node" on all servers and Sentinels. The pods prove it to each other
before they send it, so it must be random. Any TLS option turns TLS on.`

// commands are the subcommands. They all have the same options.
var commands = []struct {
	use, summary string
	run          func(p *pod, args []string) error
}{
	{"standalone [options] -- ARGUMENT...", "Run a single server",
		func(p *pod, args []string) error { return p.supervise(passive{}, args) }},
	{"replication [options] -- ARGUMENT...", "Run a master or a replica, as the Sentinels decide",
		func(p *pod, args []string) error { return p.supervise(&replicated{pod: p, started: time.Now()}, args) }},
	{"sentinel [options] FILE", "Run a Sentinel; the argument is the file with its settings", runSentinel},
	{"cluster [options] -- ARGUMENT...", "Run a node of a cluster",
		func(p *pod, args []string) error { return p.supervise(&clusterNode{pod: p}, args) }},
	{"group [options] -- ARGUMENT...", "Run a node of a Raft group",
		func(p *pod, args []string) error { return p.supervise(&groupNode{pod: p}, args) }},
	{"expand FROM TO", "Copy the first file to the second, with the environment variables in place of ${NAME}", expand},
	{"accept [options]", "Let this pod start although its volume was written with other values", acceptLayout},
	{"empty [options]", "Wait until all servers are up, and fail if one has keys", awaitEmpty},
	{"shrink [options]", "Prepare for the removal of all servers other than --servers", shrink},
	{"apply [options]", "Give the servers their slots, and Raft groups their users and settings", apply},
}

// pod holds the options. Addresses have the form host:port.
type pod struct {
	self       string // this pod's address, as it appears in servers or sentinels
	ip         string // reaches this pod's server even while its name does not resolve
	servers    []string
	sentinels  []string
	masterName string
	shardSize  int
	mode       string // as in the chart's values
	hasShards  bool   // the mode is cluster, or durable with durable.shards
	service    string // the headless service of the servers
	dir        string
	configDir  string
	mayEvict   bool
	memoryOnly bool
	retire     string
	timeout    time.Duration
	client     client
	tunnelKey  *tunnel.Key

	usersChecksum, settingsChecksum string // see label

	readyAddr, metricsAddr, forwardAddr, tunnelAddr string

	stdout, stderr io.Writer
	log            *slog.Logger
}

// Main runs redis-pod with the given arguments, and returns its exit status.
func Main(args []string, stdout, stderr io.Writer) int {
	process.SurviveClosedOutput()
	p := &pod{stdout: stdout, stderr: stderr, log: cmdline.NewLogger(stdout).With("program", "redis-pod")}
	p.client = client{password: os.Getenv("NODE_PASSWORD"), dial: p.dial}
	root := &cobra.Command{Use: "redis-pod COMMAND [options] [-- ARGUMENT...]", Long: description}
	p.defineFlags(root.PersistentFlags())
	for _, c := range commands {
		run := func(_ *cobra.Command, args []string) (err error) {
			if p.tunnelKey, err = tunnel.NewKey(p.client.password); err != nil {
				return err
			}
			return c.run(p, args)
		}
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
	f.IntVar(&p.shardSize, "shard-size", 1, "the `NUMBER` of consecutive servers that form a shard")
	f.StringVar(&p.mode, "mode", "", "the chart's `MODE`: sentinel, durable or cluster")
	f.BoolVar(&p.hasShards, "shards", false, "the servers form a cluster")
	f.BoolVar(&p.mayEvict, "allow-eviction", false, "move slots even to shards that must evict keys for them")
	f.StringVar(&p.usersChecksum, "users", "", "apply the users in the file with the label "+usersLabel+"=`CHECKSUM`")
	f.StringVar(&p.settingsChecksum, "settings", "",
		"apply the settings in the file with the label "+settingsLabel+"=`CHECKSUM`")
	f.StringVar(&p.service, "service", "", "the `HOST` of the headless service, which lists the pods that exist")
	f.StringVar(&p.dir, "dir", "/data", "the server's `DIRECTORY`")
	f.StringVar(&p.configDir, "config", "/config", "the `DIRECTORY` with the files layout and diagnostic")
	f.BoolVar(&p.memoryOnly, "memory-only", false, "the servers save neither snapshots nor an append-only file")
	f.StringVar(&p.retire, "retire", "", "the `NAME` of an append-only directory that the server will not keep current")
	f.StringVar(&p.readyAddr, "ready", ":9122", "the `ADDRESS` on which to answer the probes")
	f.StringVar(&p.metricsAddr, "metrics", "127.0.0.1:9121", "the `ADDRESS` of the server's metrics-port")
	f.StringVar(&p.forwardAddr, "forward", ":6380", "the `ADDRESS` from which a Sentinel's pod forwards to the master")
	f.StringVar(&p.tunnelAddr, "tunnel", ":9123", "the `ADDRESS` of this pod's tunnel, whose port all pods share")
	f.DurationVar(&p.timeout, "timeout", 4*time.Minute, "the `DURATION` for which shrink and apply wait for servers")
	cmdline.TLSFlags(f, "", &p.client.tls)
}
