package listen

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"vermilion/internal/base/network"
	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/testutil/testclock"
)

// serve listens on a new address, returns it, and passes the first connection to the function.
func serve(t *testing.T, with func(conn net.Conn)) (address string) {
	t.Helper()
	testclock.Real(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		conn, err := ln.Accept()
		if err == nil {
			defer conn.Close()
			with(conn)
		}
	}()
	return ln.Addr().String()
}

var ping = resp.AppendCommand(nil, "PING")

func dialLink(t *testing.T, ctx context.Context, address string, timeout time.Duration) *Link {
	t.Helper()
	p := &Ports{Cfg: config.Defaults(), Net: network.OS}
	p.WatchConfig()
	l, err := p.DialLink(ctx, Target{Address: address, Timeout: timeout})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// TestLinkGivesUp checks that a read from a silent server ends at the link's timeout or when its context is canceled.
func TestLinkGivesUp(t *testing.T) {
	silent := func(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }
	l := dialLink(t, context.Background(), serve(t, silent), time.Minute)
	l.Timeout = time.Millisecond
	if _, err := l.Do(ping); !IsTimeout(err) {
		t.Errorf("after Timeout: got %v, want a timeout", err)
	}
	l = dialLink(t, context.Background(), serve(t, silent), time.Minute)
	l.Deadline = time.Now().Add(time.Millisecond)
	if _, err := l.Do(ping); !IsTimeout(err) {
		t.Errorf("after Deadline: got %v, want a timeout", err)
	}
	ctx, end := context.WithCancel(context.Background())
	l = dialLink(t, ctx, serve(t, silent), time.Minute)
	if err := l.Send(ping); err != nil {
		t.Fatal(err)
	}
	end()
	if _, err := l.Receive(); err == nil || IsTimeout(err) {
		t.Errorf("after canceling the context: got %v, want an error other than a timeout", err)
	}
}

// TestLinkWaitsForLivePeer checks that a reply may take longer than the timeout while the peer is alive.
func TestLinkWaitsForLivePeer(t *testing.T) {
	asked := make(chan struct{})
	l := dialLink(t, context.Background(), serve(t, func(conn net.Conn) {
		<-asked
		_, _ = io.WriteString(conn, "+PONG\r\n")
		_, _ = io.Copy(io.Discard, conn)
	}), time.Minute)
	if err := l.Send(ping); err != nil { // the short timeout would apply to this write too
		t.Fatal(err)
	}
	l.Timeout = time.Millisecond
	there, answer := true, sync.OnceFunc(func() { close(asked) })
	l.PeerAlive = func() bool {
		answer()
		return there
	}
	if v, err := l.Receive(); err != nil || v.Str != "PONG" {
		t.Errorf("while the peer is alive: got %s, %v; want PONG", v, err)
	}
	there = false
	if _, err := l.Do(ping); !IsTimeout(err) {
		t.Errorf("after the peer died: got %v, want a timeout", err)
	}
}

func TestLinkPool(t *testing.T) {
	all := LinkPool{MaxIdle: 64}
	put := func(address string) *Link {
		conn, _ := net.Pipe()
		l := &Link{Conn: conn, address: address, stopCloseOnCancel: func() bool { return true }}
		all.Put(l)
		return l
	}
	closed := func(l *Link) bool { return l.SetDeadline(time.Time{}) != nil }

	first, second := put("a"), put("a")
	if all.Take("b") != nil || all.Take("a") != second || all.Take("a") != first || all.Take("a") != nil {
		t.Error("Take must return each link exactly once, most recently used first")
	}
	first = put("a")
	for range all.MaxIdle {
		put("b")
	}
	if n := all.Count(); n != int64(all.MaxIdle) || !closed(first) {
		t.Errorf("got %d idle links, want MaxIdle and the oldest link closed", n)
	}
	old := time.Now()
	for !time.Now().After(old) { // the clock may be coarse
	}
	last := put("b")
	all.CloseUnused(old)
	if closed(last) || all.Count() != 1 {
		t.Errorf("got %d idle links, want only the most recently used one", all.Count())
	}
	all.CloseUnused(time.Now())
	if !closed(last) || all.Count() != 0 {
		t.Error("an unused link was not closed")
	}
}
