package tooltest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/testutil/simnet"
	"vermilion/internal/tools/backup"
	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/migrate"
	"vermilion/test/world"
)

// A process is a tool that runs in a world.
//
// Goroutines cannot be killed. So a process ends by losing its output, its lasting files and its sockets at one
// instant, and its goroutines wind down unseen. Only "redis-backup run" can lose its files; redis-migrate keeps none,
// and no test may kill another subcommand that writes some. Since computing takes no time, a kill comes while the tool
// waits, and hardly ever between two operations on files. The tests with processes cover that.
type process struct {
	Command
	tool    *Tool
	node    *world.Node
	sockets *simnet.Process
	door    string // a symbolic link through which it reaches its lasting files; "" if it has none

	ctx       context.Context
	terminate context.CancelFunc
	signals   atomic.Pointer[chan<- os.Signal]
	hasEnded  atomic.Bool

	ports sync.Map // of its temporary servers, by their directories
}

// start runs a command on the machine of the tools.
func (s *simulation) start(c Command, tool *Tool) error {
	p := &process{Command: c, tool: tool, node: s.tools, sockets: s.tools.NewProcess()}
	if c.Program == "redis-backup" && c.Args[0] == "run" {
		if err := p.openDoor(s.doors); err != nil {
			return err
		}
	}
	p.ctx, p.terminate = context.WithCancel(context.Background())
	tool.signal = p.signal
	machine := &cmdline.Machine{
		Stdout: output{p, c.Stdout}, Stderr: output{p, c.Stderr}, DialTimeout: p.dial, RunServer: p.runServer,
		Listen: func(network, address string) (net.Listener, error) {
			return p.sockets.Listen(net.ListenConfig{}, network, address)
		},
		Notify: func(signals chan<- os.Signal, _ ...os.Signal) { p.signals.Store(&signals) },
		Exit: func(status int) {
			p.end(status)
			runtime.Goexit()
		},
		SurviveClosedOutput: func() {},
	}
	go func() {
		if c.Program == "redis-backup" {
			p.end(backup.Execute(p.ctx, p.Args, machine))
		} else {
			p.end(migrate.Execute(p.Args, machine))
		}
	}()
	return nil
}

// openDoor rewrites the arguments "run SOURCE REPOSITORY ... --spool DIRECTORY", so that both paths lead through one
// symbolic link below parent.
func (p *process) openDoor(parent string) error {
	dir, err := os.MkdirTemp(parent, "")
	if err != nil {
		return err
	}
	p.Args, p.door = slices.Clone(p.Args), filepath.Join(dir, "door")
	repository := &p.Args[2]
	var spool *string
	for i, arg := range p.Args {
		if arg == "--spool" {
			spool = &p.Args[i+1]
		}
	}
	if spool == nil {
		return errors.New("a simulated redis-backup run needs --spool")
	}
	// The name of the spool's subdirectory depends on the path of the repository, and must be the same for all runs.
	trueRepository := *repository
	trueSpool, trueErr := backup.SpoolFor(*spool, *repository)
	*repository, *spool = filepath.Join(p.door, "repository"), p.door
	spoolLink, err := backup.SpoolFor(*spool, *repository)
	if err := errors.Join(trueErr, err); err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(trueSpool, 0o700), os.Symlink(dir, p.door), os.Symlink(trueRepository, *repository),
		os.Symlink(trueSpool, spoolLink))
}

// closeDoor makes all paths through the door fail. A missing link would let the tool create directories in its place.
func (p *process) closeDoor() {
	if err := errors.Join(os.Symlink(os.DevNull, p.door+".new"), os.Rename(p.door+".new", p.door)); err != nil {
		panic(err)
	}
}

// end ends the process, unless it has ended. The files go before the sockets, whose loss makes the tool store what it
// has received.
func (p *process) end(status int) {
	if p.hasEnded.Swap(true) {
		return
	}
	if p.door != "" {
		p.closeDoor()
	}
	p.sockets.End()
	p.terminate()
	p.tool.status = status
	close(p.tool.ended)
}

func (p *process) signal(s os.Signal) {
	switch signals := p.signals.Load(); {
	case s == os.Kill:
		p.end(Killed)
	case signals == nil:
		p.terminate()
	default:
		select {
		case *signals <- s:
		default: // package signal drops it too
		}
	}
}

// dial connects to a TCP address, or to the port that stands for the Unix socket of a temporary server.
func (p *process) dial(network, address string, timeout time.Duration) (net.Conn, error) {
	if port, ok := p.ports.Load(filepath.Dir(address)); ok && network == "unix" {
		address = fmt.Sprint("127.0.0.1:", port)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return p.sockets.Dial(ctx, net.Dialer{}, address)
}

// runServer runs a temporary server, whose command line begins with "PROGRAM - --dir DIRECTORY". Its Unix socket in
// that directory becomes a port.
func (p *process) runServer(ctx context.Context, args []string, config string, log io.Writer) error {
	program, dir, options := args[0], args[3], args[4:]
	if program != simulatedServer {
		return fmt.Errorf("%s: %w", program, os.ErrNotExist)
	}
	if p.BeforeServer != nil {
		p.BeforeServer()
	}
	probe, err := p.sockets.Listen(net.ListenConfig{}, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	port := probe.Addr().(*net.TCPAddr).Port
	probe.Close()
	p.ports.Store(dir, port)
	listening := []string{"--unixsocket", "", "--bind", "127.0.0.1", "--port", strconv.Itoa(port)}
	return p.node.RunChild(ctx, config, slices.Concat(listening, options), log)
}

// output is a standard stream of a process.
type output struct {
	process *process
	to      io.Writer
}

func (o output) Write(text []byte) (int, error) {
	if o.to == nil || o.process.hasEnded.Load() {
		return len(text), nil
	}
	return o.to.Write(text)
}
