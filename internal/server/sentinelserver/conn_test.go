package sentinelserver

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/base/network"
	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/protocol/sentinel"
	"vermilion/internal/server"
	"vermilion/internal/testutil/testclock"
)

// start runs a Sentinel in this process.
func start(t *testing.T, text string) *Sentinel {
	t.Helper()
	testclock.Real(t)
	path := filepath.Join(t.TempDir(), "sentinel.conf")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Load([]string{"redis-sentinel", path, "--port", "0", "--unixsocket", path + ".sock"}, config.Host{})
	if err != nil {
		t.Fatal(err)
	}
	log := logfile.New()
	log.SetFile(path + ".log")
	s, err := New(cfg, log, network.OS)
	if err != nil {
		t.Fatal(err)
	}
	srv, err := server.New(cfg, log)
	if err != nil {
		t.Fatal(err)
	}
	srv.Embedded = true
	s.Serve(srv)
	if err := srv.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.End(); srv.Stop() })
	s.Begin()
	return s
}

// do runs a command as a client would, services all connections, and returns the reply.
func (s *Sentinel) do(t *testing.T, argv ...string) string {
	t.Helper()
	done := make(chan string, 1)
	s.srv.Post(func() {
		w := resp.Writer{Proto: 2}
		s.state.Run(sentinel.Commands["sentinel|"+argv[1]], &sentinel.Call{Writer: &w, Args: argv, Now: now(), Error: w.Error})
		s.state.Tick(now(), wallClockMs())
		done <- string(w.Buf)
	})
	select {
	case reply := <-done:
		return reply
	case <-time.After(time.Minute):
		t.Fatalf("%q: the event loop is blocked", argv)
		return ""
	}
}

// answering starts a listener that serves each connection with a function. end waits until no connection is left.
func answering(t *testing.T, answer func(conn net.Conn)) (port int, end func()) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var open sync.WaitGroup
	open.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			open.Go(func() {
				defer conn.Close()
				answer(conn)
			})
		}
	})
	return l.Addr().(*net.TCPAddr).Port, func() { l.Close(); open.Wait() }
}

// A connection may be closed while it still has much unread data.
func TestDisconnectWhileReading(t *testing.T) {
	busy := make(chan struct{}, 1000) // a connection has much to read
	burst := []byte(strings.Repeat("+PONG\r\n", 1000))
	port, end := answering(t, func(conn net.Conn) {
		for range 10 {
			conn.Write(burst)
		}
		busy <- struct{}{}
		for err := error(nil); err == nil; {
			_, err = conn.Write(burst)
		}
	})
	s := start(t, fmt.Sprintf("sentinel monitor one 127.0.0.1 %d 1\n", port))
	s.do(t, "sentinel", "debug", "ping-period", "1")
	for range 300 {
		s.do(t, "sentinel", "reset", "*")
		<-busy
	}
	s.do(t, "sentinel", "remove", "one")
	end()
}

// A reply may come in parts, and more may come with its end.
func TestReplyInParts(t *testing.T) {
	const runID = "cccccccccccccccccccccccccccccccccccccccc"
	info := string(resp.AppendBulkString(nil, "run_id:"+runID+"\r\nrole:master\r\n"+strings.Repeat("#", 10_000)))
	answered := make(chan struct{}, 100)
	port, end := answering(t, func(conn net.Conn) {
		rest, r := "", resp.NewReader(conn)
		for {
			v, err := r.Read()
			if err != nil {
				return
			}
			if v.Elems[0].Str == "INFO" && rest == "" { // the other half comes with the next reply
				conn.Write([]byte(info[:5000]))
				rest = info[5000:]
				continue
			}
			conn.Write([]byte(rest + "+PONG\r\n"))
			if rest != "" {
				answered <- struct{}{}
			}
			rest = ""
		}
	})
	s := start(t, fmt.Sprintf("sentinel monitor one 127.0.0.1 %d 1\n", port))
	s.do(t, "sentinel", "debug", "ping-period", "1")
	s.do(t, "sentinel", "debug", "info-period", "1")
	for <-answered; !strings.Contains(s.do(t, "sentinel", "master", "one"), runID); {
		<-answered
	}
	s.do(t, "sentinel", "remove", "one")
	end()
}

// The header of a long bulk string determines when parsing should be tried again.
func TestBulkReplyLength(t *testing.T) {
	for text, want := range map[string]int{
		"": 0, "$": 0, "$5\r": 0, "$5\r\n": 11, "$5\r\nhello": 11, "$0\r\n": 6, "$16777216\r\nx": 16777216 + 13, "+PO": 0, "*3\r\n$7\r\nme": 0,
	} {
		if n := bulkReplyLength([]byte(text)); n != want {
			t.Errorf("%q: %d bytes, want %d", text, n, want)
		}
	}
}
