package cli

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager"
	"vermilion/internal/tools/progress"
)

// startCluster is --cluster: a command and its arguments, up to the next option.
func (o *Options) startCluster(args []string) (taken int, err error) {
	if o.Cluster.Command != "" {
		return 0, &usageRequest{1}
	}
	o.Cluster.Command = args[0]
	return 1 + o.clusterArgs(args[1:]), nil
}

// clusterArgs takes the arguments of the cluster manager's command, which may also stand behind options. Only the first
// group of them counts.
func (o *Options) clusterArgs(args []string) (taken int) {
	for taken < len(args) && !strings.HasPrefix(args[taken], "-") {
		taken++
	}
	if len(o.Cluster.Args) == 0 {
		o.Cluster.Args = args[:taken:taken]
	}
	return taken
}

// clusterWeights is --cluster-weight: ID=weight, any number of times.
func (o *Options) clusterWeights(args []string) (taken int, err error) {
	if o.Cluster.Weights != nil {
		return 0, fail("WARNING: you cannot use --cluster-weight more than once. It takes a list: --cluster-weight a=1 b=2\n")
	}
	for taken < len(args) && strings.Contains(args[taken], "=") && !strings.HasPrefix(args[taken], "--") {
		taken++
	}
	o.Cluster.Weights = args[:taken:taken]
	return taken, nil
}

// setRebalanceBy is --cluster-by. An empty argument, as from an unset variable, must not rebalance by slots instead.
func setRebalanceBy(o *Options, arg string) error {
	if arg == "" {
		return fail("Option --cluster-by needs one of cpu, memory, network and keys.\n")
	}
	o.Cluster.By = arg
	return nil
}

// clusterMode is --cluster.
func (c *CLI) clusterMode() error {
	o := &c.opt.Cluster
	o.Verbose = c.opt.Verbose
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
			return newNodeConn(c.opt.Reach.dial("", host, port))
		},
		Resolve: c.opt.Reach.resolve,
		SaveRDB: func(conn clustermanager.Conn, file string) bool {
			c.conn = conn.(nodeConn).conn
			err := c.saveRDB(file)
			if err != nil {
				fmt.Fprint(c.stderr, err)
			}
			return err == nil
		},
		Format: func(v resp.Value) []byte { return (&rawFormat{delimiter: c.opt.ElementEnd}).append(nil, &v) },
	}
	if strings.Contains(os.Getenv("TERM"), "xterm") {
		m.Paint = paint
	}
	if !m.Run() {
		return &exit{status: 1}
	}
	return nil
}

// nodeConn is a connection to a node of a cluster.
type nodeConn struct{ *conn }

func newNodeConn(raw net.Conn, err error) (clustermanager.Conn, error) {
	if err != nil {
		return nil, errors.New(errText(err))
	}
	return nodeConn{newConn(raw)}, nil
}

func (c nodeConn) Send(args ...string)        { c.send(args...) }
func (c nodeConn) Flush() error               { return c.flush() }
func (c nodeConn) Reply() (resp.Value, error) { return c.reply() }
