package localgroup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/tools/remote"
)

const (
	groupSize = 3
	loopback  = "127.0.0.1"
	// nodeOffset is the distance from the group's port to that of its first node. It skips the ports from 6380 on,
	// which other servers on the same machine tend to have.
	nodeOffset = 12
)

// group is a set of nodes that this process supervises.
type group struct {
	*options
	name         string
	nodes        []*node      // groupSize nodes, and then those of the second site
	out          *log.Logger  // for messages to the user
	relayAddress string       // see startRelay
	lastAnswered atomic.Int32 // the index of the node that was last seen to lead, or to which a client was relayed
}

// Main runs a group until the process is interrupted, and returns the exit status. args are the arguments of the
// server, without the program name and --local-group. The nodes run the same executable as this process.
func Main(args []string, stdout, stderr io.Writer) int {
	o, err := parseOptions(args)
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
		defer stop()
		err = run(ctx, o, log.New(stdout, "", log.Ltime))
	}
	if err == nil {
		return 0
	}
	if invalid, ok := errors.AsType[*config.FileError](err); ok {
		fmt.Fprint(stderr, invalid.Report())
	} else {
		fmt.Fprintf(stderr, "Can't run the group: %v\n", err)
	}
	return 1
}

// run runs a group, or a cluster if there are shards, until ctx is canceled or a node cannot start. No node is running
// when it returns.
func run(ctx context.Context, o *options, out *log.Logger) (err error) {
	dir := o.dir
	if dir == "" && o.asksForPersistence() {
		return errors.New("appendonly and save need --dir, because the data is otherwise deleted on exit")
	}
	if dir == "" {
		dir, err = os.MkdirTemp("", "vermilion-group-")
		if err != nil {
			return fmt.Errorf("%w; name a directory with --dir", err)
		}
		defer os.RemoveAll(dir) //nolint:errcheck // at worst, a temporary directory remains
		out.Printf("Data and logs are in %s, which is deleted on exit. Use --dir to keep them.", dir)
	}
	if path := o.singleServerFile(); path != "" {
		out.Printf("The group does not load %s. To copy that data in, use redis-migrate.", path)
	}
	if o.shards == 0 {
		err = runGroup(ctx, o, dir, out)
	} else {
		err = runCluster(ctx, o, dir, out)
	}
	if err == nil {
		out.Print("All nodes have stopped.")
	}
	return err
}

func runGroup(ctx context.Context, o *options, dir string, out *log.Logger) error {
	port, firstPort := o.cfg.Port, o.cfg.Port+nodeOffset
	listeners, err := listen(o.cfg.Bind, port)
	if err != nil {
		return fmt.Errorf("%w; check --port and --bind", err)
	}
	defer closeAll(listeners)
	first, err := firstDirectory(dir, firstPort)
	if err != nil {
		return err
	}
	g := &group{options: o, name: "local", out: out}
	for i := range groupSize {
		n := newNode(firstPort+i, dir, first+i)
		n.proxyPort = n.port + groupSize
		g.nodes = append(g.nodes, n)
	}
	if err := g.addStandbys(dir); err != nil {
		return err
	}
	if first != firstPort {
		out.Printf("Continuing the group in %s on other ports. Its directories keep their names.", dir)
	}
	return superviseAll(ctx, []*group{g}, func(ctx context.Context) error {
		stopRelay, err := g.startRelay()
		if err != nil {
			return err
		}
		defer stopRelay()
		for _, listener := range listeners {
			go g.relayAll(ctx, listener)
		}
		g.announceLeaders(ctx, func() {
			out.Printf("The group is ready: redis-cli -p %d always reaches its leader. Stop it with Ctrl-C.", port)
		})
		return nil
	})
}

// superviseAll runs the nodes of the groups, and serve beside them, until ctx is canceled or one of them ends.
func superviseAll(ctx context.Context, groups []*group, serve func(ctx context.Context) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	results := make(chan error, len(groups)*len(groups[0].nodes)+1)
	var running sync.WaitGroup
	start := func(run func() error) {
		running.Go(func() {
			results <- run()
			stop()
		})
	}
	for _, g := range groups {
		for _, n := range g.nodes {
			start(func() error { return g.supervise(ctx, n) })
		}
	}
	start(func() error { return serve(ctx) })
	running.Wait()
	return <-results // the first to end has stopped the others
}

func address(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// announceLeaders tells the user about each new leader, until ctx is canceled. It calls ready before the first.
func (g *group) announceLeaders(ctx context.Context, ready func()) {
	announced := 0 // process ID
	for {
		leader := g.awaitLeader(ctx)
		if leader == nil {
			return
		}
		// The nodes of a site that has been replaced still answer, but do not find the leader.
		g.lastAnswered.Store(int32(slices.Index(g.nodes, leader)))
		if announced == 0 {
			ready()
		}
		if pid := int(leader.pid.Load()); pid != announced {
			announced = pid
			g.out.Printf("The node on port %d is the leader. To see a failover: kill -9 %d", leader.port, pid)
			g.announceSites(leader)
		}
		sleep(ctx, 4*pollInterval)
	}
}

// pollInterval is the time between two searches for the leader.
const pollInterval = 50 * time.Millisecond

// patience is the time without a leader after which the user is told why.
const patience = 10 * time.Second

// awaitLeader waits until a node serves clients as the leader, and returns it. It returns nil if ctx is canceled.
func (g *group) awaitLeader(ctx context.Context) *node {
	began, explained := time.Now(), false
	for ; ctx.Err() == nil; sleep(ctx, pollInterval) {
		var refusal error
		for _, n := range g.nodes {
			info, err := g.raftInfo(n)
			if info.ServesAsLeader() {
				return n
			}
			if _, ok := errors.AsType[remote.ReplyError](err); ok {
				refusal = err
			}
		}
		if !explained && time.Since(began) > patience {
			explained = true
			g.explainWait(refusal)
		}
		if refusal != nil {
			sleep(ctx, restartDelay) // each failed login is logged
		}
	}
	return nil
}

// explainWait tells the user why no leader is announced. refusal is a node's error reply to the question, or nil.
func (g *group) explainWait(refusal error) {
	if refusal == nil {
		g.out.Printf("No leader is known. The log of the first node ends with:\n%s", g.nodes[0].logTail())
		return
	}
	g.out.Printf("The nodes do not tell which of them leads (%v). They are asked with masteruser and masterauth, or "+
		"else with requirepass. A group that has run before keeps its password and settings. To give it those of "+
		"this command line, log in as before and run: redis-cli -p %d raft apply settings requirepass",
		refusal, g.nodes[0].port)
}

// sleep waits until the time has passed or ctx is canceled.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
