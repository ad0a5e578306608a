package netpoll

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

func TestUnixSocket(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		if runtime.GOOS == "windows" {
			t.Skip("SKIPPED: no permission bits on this system")
		}
		path := filepath.Join(t.TempDir(), "s")
		opened := make(chan *Conn, 1)
		p := start(t, 1, &funcs{open: func(c *Conn) { opened <- c }}, opts)
		for range 2 { // the second iteration replaces a stale socket
			ln, err := p.ListenUnix(path, 0o700)
			if err != nil {
				t.Fatal(err)
			}
			st, err := os.Stat(path)
			if err != nil || st.Mode().Perm() != 0o700 || ln.Addr() != path || ln.Kind() != Unix {
				t.Errorf("%v %v: mode %v (%v)", ln.Kind(), ln.Addr(), st.Mode(), err)
			}
			c := dial(t, "unix", path)
			send(t, c, "hello")
			expect(t, c, "hello")
			info := receive(t, opened).Info
			if info.Kind != Unix || info.RemoteAddr() != path+":0" || info.LocalAddr() != path+":0" {
				t.Errorf("addresses %q %q", info.RemoteAddr(), info.LocalAddr())
			}
			if err := ln.Close(); err != nil {
				t.Error(err)
			}
			if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("the socket is still there: %v", err)
			}
			send(t, c, "alive") // connections survive their listener
			expect(t, c, "alive")
			leaveSocket(t, path)
		}
		os.Remove(path)
		os.Mkdir(path, 0o700)
		if _, err := p.ListenUnix(path, 0); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("listening over a directory: %v", err)
		}
	})
}

// leaveSocket creates a stale socket file, as a crashed server would.
func leaveSocket(t *testing.T, path string) {
	t.Helper()
	ln, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	ln.SetUnlinkOnClose(false)
	ln.Close()
}

func TestListenAddresses(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		opened := make(chan *Conn, 1)
		p := start(t, 1, &funcs{open: func(c *Conn) { opened <- c }}, opts)
		ln4, err := p.Listen("tcp", "*:0")
		if err != nil {
			t.Fatal(err)
		}
		port := ln4.Addr()[strings.LastIndex(ln4.Addr(), ":"):]
		c := dial(t, "tcp", "127.0.0.1"+port)
		conn := receive(t, opened)
		if conn.RemoteAddr() != c.LocalAddr().String() || conn.LocalAddr() != "127.0.0.1"+port {
			t.Errorf("addresses %s %s of %s", conn.RemoteAddr(), conn.LocalAddr(), c.LocalAddr())
		}
		_, err = p.Listen("tcp4", "127.0.0.1"+port)
		var le *ListenError
		inUse := errors.As(err, &le) && errors.Is(err, syscall.EADDRINUSE)
		if !inUse || err.Error() != "bind: Address already in use" {
			t.Errorf("binding twice: %v", err)
		}
		for _, addr := range []string{"127.0.0.1", "127.0.0.1:x", "127.0.0.1:70000"} {
			if _, err := p.Listen("tcp", addr); !errors.As(err, &le) || le.Op != "resolve" {
				t.Errorf("%s: %v", addr, err)
			}
		}
		for network, addr := range map[string]string{"tcp6": "127.0.0.1:0", "tcp4": "[::1]:0", "udp": "*:0"} {
			if _, err := p.Listen(network, addr); err == nil {
				t.Errorf("%s %s is accepted", network, addr)
			}
		}
		// Listen on IPv6 with the port that IPv4 already uses.
		ln6, err := p.Listen("tcp6", "[::*]"+port)
		if errors.Is(err, syscall.EAFNOSUPPORT) || errors.Is(err, syscall.EADDRNOTAVAIL) {
			t.Skip("SKIPPED: no IPv6 here")
		}
		if err != nil {
			t.Fatal(err)
		}
		probe, err := net.Dial("tcp", "[::1]"+port)
		if err != nil {
			t.Skipf("SKIPPED: no IPv6 loopback: %v", err)
		}
		probe.Close()
		if got := receive(t, opened).LocalAddr(); got != "[::1]"+port || ln6.Port() != ln4.Port() {
			t.Errorf("local address %s", got)
		}
	})
}

// TestCloseListener checks that a closed listener stops accepting while another continues.
func TestCloseListener(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		p, addr := serve(t, 1, &funcs{}, opts)
		second, err := p.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		old := dial(t, "tcp", second.Addr())
		send(t, old, "x")
		expect(t, old, "x")
		second.Close()
		if c, err := net.Dial("tcp", second.Addr()); err == nil {
			c.Close()
			t.Error("a closed listener accepted a connection")
		}
		for _, c := range []net.Conn{old, dial(t, "tcp", addr)} {
			send(t, c, "y")
			expect(t, c, "y")
		}
		again, err := p.Listen("tcp", second.Addr())
		if err != nil {
			t.Fatalf("the address is not free: %v", err)
		}
		c := dial(t, "tcp", again.Addr())
		send(t, c, "z")
		expect(t, c, "z")
	})
}

func TestAcceptFilter(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		var seen atomic.Int64
		opts.Accept = func(info *Info) (bool, []byte) {
			if info.Kind != TCP || !info.Remote.Addr().IsLoopback() {
				t.Errorf("info %+v", info)
			}
			return seen.Add(1) != 2, []byte("-ERR too many\r\n")
		}
		_, addr := serve(t, 1, &funcs{}, opts)
		for i := range 3 {
			c := dial(t, "tcp", addr)
			if i == 1 {
				expect(t, c, "-ERR too many\r\n")
				expectEOF(t, c)
				continue
			}
			send(t, c, "in")
			expect(t, c, "in")
		}
	})
}

// TestLeastConnections checks that new connections go to the loop with the fewest.
func TestLeastConnections(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		opened := make(chan *Conn, 12)
		p, addr := serve(t, 3, &funcs{open: func(c *Conn) { opened <- c }}, opts)
		perLoop := make([]int, 3)
		for range 12 {
			dial(t, "tcp", addr)
			perLoop[receive(t, opened).Loop().Index]++
		}
		if perLoop[0] != 4 || perLoop[1] != 4 || perLoop[2] != 4 {
			t.Errorf("connections per loop: %v", perLoop)
		}
		if n := p.loops[0].assigned.Load(); n != 4 {
			t.Errorf("assigned: %d", n)
		}
	})
}
