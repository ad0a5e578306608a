package world

import (
	"context"
	"fmt"
	"io"
	"path"
	"slices"

	"vermilion/internal/base/simtime"
	"vermilion/internal/server/daemon"
	"vermilion/internal/testutil/faulty"
	"vermilion/internal/testutil/simnet"
)

// NewProcess returns the sockets of another program on the node's machine. The caller must call End. Any goroutine may
// call NewProcess.
func (n *Node) NewProcess() *simnet.Process { return n.host.NewProcess() }

// RunChild runs a further server on the node's machine, as a program does that starts one. The server has an empty disk
// of its own, a configuration file with the given text, and only the given options. It is killed when ctx is canceled.
// RunChild returns an error if it exits before that. Any goroutine may call it.
func (n *Node) RunChild(ctx context.Context, config string, options []string, log io.Writer) error {
	const configFile = "redis.conf"
	disk, sockets := faulty.New(0), n.NewProcess()
	if err := disk.WriteFile(path.Join(Dir, configFile), []byte(config)); err != nil {
		return err
	}
	running, end := context.WithCancelCause(ctx)
	exited := func(status int) { end(fmt.Errorf("exit status %d", status)) }
	server, err := daemon.Simulate(slices.Concat([]string{"redis-server", configFile}, options), daemon.Machine{
		FS: disk, Net: sockets, Dir: Dir, Log: childLog{running, n, log}, Scheduler: noPauses{},
		Exit: func(status int) {
			exited(status)
			select {}
		},
	})
	if err != nil {
		end(nil)
		return err
	}
	n.world.servers.Go(func() { server.Run(exited) })
	<-running.Done()
	sockets.End()
	server.Abandon()
	if ctx.Err() != nil {
		return nil
	}
	return context.Cause(running)
}

// noPauses is the scheduler of a server that RunChild runs. Only the story's goroutine may seed one that pauses.
type noPauses struct{}

func (noPauses) Blocked() (done func()) { return func() {} }
func (noPauses) Unlocked()              {}
func (noPauses) Reach(simtime.Point)    {}

// childLog is the standard output of a server that RunChild runs.
type childLog struct {
	running context.Context
	node    *Node
	to      io.Writer
}

func (l childLog) Write(text []byte) (int, error) {
	if l.running.Err() != nil {
		return len(text), nil
	}
	l.node.world.transcript.add(l.node.Name, string(text))
	return l.to.Write(text)
}
