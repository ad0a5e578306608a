package pod

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"time"
)

// A forwarder relays TCP connections to the master that a Sentinel names. A Service can only select pods by their
// labels, which a pod without access to the Kubernetes API cannot change.
type forwarder struct {
	target atomic.Pointer[target] // nil if the master is unknown
	relays atomic.Int32
}

// A target is a master. Its connections end with ctx.
type target struct {
	addr   string
	ctx    context.Context
	cancel context.CancelFunc
}

// setTarget names the master, or none with "", and closes the connections to any other. Only one goroutine may call it.
func (f *forwarder) setTarget(addr string) {
	old := f.target.Load()
	if old != nil && old.addr == addr {
		return
	}
	var next *target
	if addr != "" {
		next = &target{addr: addr}
		next.ctx, next.cancel = context.WithCancel(context.Background())
	}
	f.target.Store(next)
	if old != nil {
		old.cancel()
	}
}

// maxRelays limits the connections of a forwarder. Each takes 16 KB of the memory that it shares with the Sentinel.
const maxRelays = 3000

// serve returns when the listener is closed.
func (f *forwarder) serve(ln net.Listener) {
	for {
		switch conn, err := ln.Accept(); {
		case err == nil:
			go f.relay(conn)
		case errors.Is(err, net.ErrClosed):
			return
		default: // there are no file descriptors
			time.Sleep(pollInterval)
		}
	}
}

func (f *forwarder) relay(client net.Conn) {
	defer client.Close()
	to, count := f.target.Load(), f.relays.Add(1)
	defer f.relays.Add(-1)
	if to == nil || count > maxRelays {
		return
	}
	master, err := (&net.Dialer{Timeout: callTimeout}).DialContext(to.ctx, "tcp", to.addr)
	if err != nil {
		return
	}
	defer master.Close()
	defer context.AfterFunc(to.ctx, func() { master.Close() })()
	go func() {
		_, _ = io.Copy(master, client) // however it ends, the master must learn that no more commands will come
		_ = master.(*net.TCPConn).CloseWrite()
	}()
	_, _ = io.Copy(client, master)
}
