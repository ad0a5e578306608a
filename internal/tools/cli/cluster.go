package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager"
	"vermilion/internal/tools/progress"
)

// parseClusterCommand parses --cluster, which takes a subcommand and its arguments up to the next option. It returns
// the number of arguments consumed.
func (o *Options) parseClusterCommand(args []string) (consumed int, err error) {
	if o.Cluster.Command != "" {
		return 0, &usageRequest{1}
	}
	o.Cluster.Command = args[0]
	return 1 + o.parseClusterArgs(args[1:]), nil
}

// parseClusterArgs consumes a run of positional arguments for the cluster subcommand. They need not follow the
// subcommand directly; other options may come first. If the command line has several such runs, only the first is used.
func (o *Options) parseClusterArgs(args []string) (consumed int) {
	for consumed < len(args) && !strings.HasPrefix(args[consumed], "-") {
		consumed++
	}
	if len(o.Cluster.Args) == 0 {
		o.Cluster.Args = args[:consumed:consumed]
	}
	return consumed
}

// parseClusterWeights parses --cluster-weight, which takes any number of ID=weight arguments.
func (o *Options) parseClusterWeights(args []string) (consumed int, err error) {
	if o.Cluster.Weights != nil {
		return 0, fail("WARNING: you cannot use --cluster-weight more than once. It takes a list: --cluster-weight " +
			"a=1 b=2\n")
	}
	for consumed < len(args) && strings.Contains(args[consumed], "=") && !strings.HasPrefix(args[consumed], "--") {
		consumed++
	}
	o.Cluster.Weights = args[:consumed:consumed]
	return consumed, nil
}

// setRebalanceBy handles --cluster-by. It rejects an empty argument, such as an unset shell variable, which would
// otherwise silently rebalance by slot count.
func setRebalanceBy(o *Options, arg string) error {
	if arg == "" {
		return fail("Option --cluster-by needs one of cpu, memory, network and keys.\n")
	}
	o.Cluster.By = arg
	return nil
}

// ManageCluster is like Main for a command line with --cluster, but uses neither the terminal, the environment nor the
// network of the process. It lets tests manage a simulated cluster, whose nodes must be given by their IP addresses.
func ManageCluster(args []string, in io.Reader, out io.Writer, dial func(address string) (net.Conn, error)) int {
	opt, _, err := parseOptions(args, false, out)
	if err != nil {
		return exitStatus(err, out)
	}
	opt.Dial.dialTCP = dial
	c := &CLI{opt: opt, in: bufio.NewReader(in), out: bufio.NewWriter(out), stderr: out}
	return exitStatus(c.clusterMode(false), out)
}

// clusterMode implements --cluster by running the cluster manager.
func (c *CLI) clusterMode(colors bool) error {
	o := &c.opt.Cluster
	o.Verbose, o.FailOnError = c.opt.Verbose, c.opt.ExitOnError
	if c.opt.DB != 0 {
		return fail("Option --cluster works only with database 0, not with database %d.\n", c.opt.DB)
	}
	var err error
	if o.Args, err = c.withStdin(o.Args); err != nil {
		return err
	}
	if o.FromAskPass {
		if o.FromPass, _, err = c.askPassword("Please input import source node password: "); err != nil {
			return err
		}
	}
	m := clustermanager.Manager{
		Options: *o, In: c.in, Out: c.out, Err: c.stderr, Terminal: progress.Visible(),
		User: c.opt.User, Pass: c.opt.Pass,
		Dial: func(host string, port int) (clustermanager.Conn, error) { return newNodeConn(c.dial("", host, port)) },
		DialSource: func(host string, port int) (clustermanager.Conn, error) {
			return newNodeConn(c.opt.Dial.dial("", host, port))
		},
		Resolve: c.opt.Dial.resolve,
		SaveRDB: func(conn clustermanager.Conn, file string) bool {
			c.conn = conn.(nodeConn).conn
			err := c.saveRDB(file)
			if err != nil {
				fmt.Fprint(c.stderr, err)
			}
			return err == nil
		},
		Format: func(v resp.Value) []byte { return (&rawFormat{delimiter: c.opt.ElementDelimiter}).append(nil, &v) },
	}
	if colors {
		m.Colorize = colorize
	}
	if !m.Run() {
		return &exitError{status: 1}
	}
	return nil
}

// nodeConn adapts conn to clustermanager.Conn.
type nodeConn struct{ *conn }

func newNodeConn(raw net.Conn, err error) (clustermanager.Conn, error) {
	if err != nil {
		return nil, errors.New(errText(err))
	}
	return nodeConn{newConn(raw)}, nil
}

func (c nodeConn) Flush() error               { return c.flush() }
func (c nodeConn) Reply() (resp.Value, error) { return c.reply() }
