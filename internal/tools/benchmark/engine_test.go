package benchmark

import (
	"bufio"
	"bytes"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/net/resp"
)

// server is a fake server whose replies the test controls.
type server struct {
	socket string
	conns  atomic.Int64
	mu     sync.Mutex
	seen   map[string]int // request counts, by command line
}

// serve starts a server. answer receives each request and its 1-based number on the connection, and returns false to
// close the connection.
func serve(t *testing.T, answer func(n int, line []string, out *resp.Writer) bool) *server {
	t.Helper()
	s := &server{socket: filepath.Join(t.TempDir(), "s"), seen: map[string]int{}}
	ln, err := net.Listen("unix", s.socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			s.conns.Add(1)
			go s.session(nc, answer)
		}
	}()
	return s
}

func (s *server) session(nc net.Conn, answer func(n int, line []string, out *resp.Writer) bool) {
	defer nc.Close()
	in := resp.NewReader(bufio.NewReader(nc)) // requests are arrays of bulk strings, so the reply parser can read them
	for n := 0; ; {
		v, err := in.Read()
		if err != nil {
			return
		}
		var line []string
		for _, e := range v.Elems {
			line = append(line, e.Str)
		}
		s.mu.Lock()
		s.seen[strings.Join(line, " ")]++
		s.mu.Unlock()
		out := resp.Writer{Proto: 2}
		goOn := true
		if line[0] == "CONFIG" {
			out.Array(2)
			out.BulkString(line[2])
			out.BulkString("")
		} else {
			n++
			goOn = answer(n, line, &out)
		}
		if _, err := nc.Write(out.Buf); err != nil || !goOn {
			return
		}
	}
}

// count returns how many times a request was received.
func (s *server) count(line string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seen[line]
}

func ok(_ int, _ []string, out *resp.Writer) bool { out.OK(); return true }

// invoke runs redis-benchmark in this process with the chosen engine.
func invoke(portable bool, args ...string) (status int, out, bad string) {
	o, err := parseOptions(args)
	if err != nil {
		return 1, "", err.Error()
	}
	o.portable = portable
	var stdout, stderr bytes.Buffer
	b := &bench{opt: o, out: &output{w: &stdout}, stderr: &stderr, valueGen: dataSeed}
	if err := b.run(strings.NewReader("")); err != nil {
		return 1, stdout.String(), stderr.String() + err.Error()
	}
	return 0, stdout.String(), stderr.String()
}

// engines runs f once with each engine.
func engines(t *testing.T, f func(t *testing.T, portable bool)) {
	t.Run("loop", func(t *testing.T) { f(t, false) })
	t.Run("streams", func(t *testing.T) { f(t, true) })
}

func TestRequestsAreCounted(t *testing.T) {
	engines(t, func(t *testing.T, portable bool) {
		for _, c := range []struct {
			flags string
			want  int
		}{
			{"-n 100 -c 10", 100}, {"-n 3 -c 10", 3}, {"-n 101 -c 7 -P 10", 110}, {"-n 100 -c 5 --threads 3", 100},
			{"-n 40 -c 4 -k 0", 40}, {"-n 30 -c 3 -P 5 --rate 5000", 30}, {"-n 30 -c 3 -k 0 --rate 5000", 30},
			{"-n 30 -c 3 --rps 5000", 30},
		} {
			s := serve(t, ok)
			status, out, bad := invoke(portable, append(strings.Fields("-q -s "+s.socket+" "+c.flags), "SET", "k", "v")...)
			if status != 0 || !strings.HasPrefix(out, "SET k v: ") {
				t.Fatalf("%s: status %d, %q %q", c.flags, status, out, bad)
			}
			if got := s.count("SET k v"); got != c.want {
				t.Errorf("%s: %d requests, want %d", c.flags, got, c.want)
			}
			if reconnects := strings.Contains(c.flags, "-k 0"); reconnects && s.conns.Load() < int64(c.want) {
				t.Errorf("%s: %d connections for %d requests", c.flags, s.conns.Load(), c.want)
			}
		}
	})
}

func TestPrefixIsSentOncePerConnection(t *testing.T) {
	engines(t, func(t *testing.T, portable bool) {
		s := serve(t, ok)
		args := strings.Fields("-q -s " + s.socket + " -a secret --user bob --enable-tracking --dbnum 3 -3 -n 100 -c 5 -P 2 PING")
		if status, _, bad := invoke(portable, args...); status != 0 {
			t.Fatal(bad)
		}
		used := s.count("SELECT 3") // a connection that gets no batch sends nothing
		if used < 1 || used > 5 {
			t.Errorf("%d of 5 connections were used", used)
		}
		for line, want := range map[string]int{
			"AUTH bob secret": used + 1, "CLIENT TRACKING on": used, "HELLO 3": used, "PING": 100,
		} {
			if got := s.count(line); got != want {
				t.Errorf("%s: %d times, want %d", line, got, want)
			}
		}
	})
}

// TestLargeBatches sends more than the kernel can buffer to a server that replies before reading the whole batch.
func TestFailedSetupSendsNoRequest(t *testing.T) {
	engines(t, func(t *testing.T, portable bool) {
		for _, flags := range []string{"--dbnum 16", "--dbnum 16 -u redis://localhost", "-3", "--user app"} {
			s := serve(t, func(_ int, line []string, out *resp.Writer) bool {
				out.Error("ERR no " + line[0])
				return true
			})
			status, _, bad := invoke(portable, strings.Fields("-n 5 -c 1 -s "+s.socket+" "+flags+" FLUSHDB")...)
			if status != 1 || !strings.Contains(bad, "ERR no") || s.count("FLUSHDB") != 0 {
				t.Errorf("%s: status %d, %q, and %d requests", flags, status, bad, s.count("FLUSHDB"))
			}
		}
	})
}

func TestLargeBatches(t *testing.T) {
	engines(t, func(t *testing.T, portable bool) {
		s := serve(t, func(_ int, line []string, out *resp.Writer) bool { out.BulkString(line[1]); return true })
		args := append(strings.Fields("-q -c 2 -n 200 -P 50 -s "+s.socket), "ECHO", strings.Repeat("x", 50_000))
		if status, _, bad := invoke(portable, args...); status != 0 {
			t.Error(bad)
		}
	})
}

func TestServerMisbehaves(t *testing.T) {
	engines(t, func(t *testing.T, portable bool) {
		for _, c := range []struct {
			name   string
			answer func(n int, line []string, out *resp.Writer) bool
			want   string
		}{
			{"vanishes", func(n int, _ []string, out *resp.Writer) bool { out.OK(); return n < 5 }, "Error: Server closed the connection"},
			{"refuses", func(n int, _ []string, out *resp.Writer) bool { out.Error("ERR no"); return true }, "Error from server: ERR no"},
			{"garbage", func(n int, _ []string, out *resp.Writer) bool { out.Buf = []byte("HTTP/1.1 200 OK\r\n"); return true },
				string(errProtocol)},
			{"talks too much", func(n int, _ []string, out *resp.Writer) bool { out.OK(); out.OK(); return true }, string(errExtraReply)},
		} {
			s := serve(t, c.answer)
			status, out, bad := invoke(portable, strings.Fields("-q -n 1000 -c 3 -s "+s.socket+" GET k")...)
			// The kernel determines which of the two errors the client sees first.
			broken := c.name == "vanishes" && (strings.HasPrefix(bad, "Error writing to the server: Broken pipe") ||
				bad == "Error: Connection reset by peer")
			if status != 1 || out != "" || (bad != c.want && !broken) {
				t.Errorf("%s: status %d, %q, %q", c.name, status, out, bad)
			}
		}
	})
}

func TestIdleEndsWithTheServer(t *testing.T) {
	engines(t, func(t *testing.T, portable bool) {
		s := &server{socket: filepath.Join(t.TempDir(), "s"), seen: map[string]int{}}
		ln, err := net.Listen("unix", s.socket)
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		go func() {
			first, _ := ln.Accept() // the connection for CONFIG GET
			s.session(first, ok)
			var held []net.Conn
			for range 4 {
				nc, err := ln.Accept()
				if err != nil {
					return
				}
				held = append(held, nc)
			}
			held[2].Write([]byte("-ERR max number of clients reached\r\n"))
		}()
		status, out, bad := invoke(portable, strings.Fields("-I -c 4 -s "+s.socket)...)
		if status != 1 || bad != "Error from server: ERR max number of clients reached" ||
			out != "Creating 4 idle connections and waiting forever (Ctrl+C when done)\n" {
			t.Errorf("status %d, %q, %q", status, out, bad)
		}
	})
}

// TestRateCountsWaiting stalls the server on the first request until many more are due. Their latency must include the
// stall, although they were sent after it.
func TestRateCountsWaiting(t *testing.T) {
	engines(t, func(t *testing.T, portable bool) {
		o, err := parseOptions(strings.Fields("-n 200 -c 1 --rate 10000"))
		if err != nil {
			t.Fatal(err)
		}
		o.portable = portable
		src := &workload{commands: []command{{args: []string{"PING"}}}, pipeline: 1}
		s := serve(t, func(n int, _ []string, out *resp.Writer) bool {
			for start := time.Now(); n == 1 && time.Since(start) < 20*time.Millisecond; { // until request 200 is due
			}
			out.OK()
			return true
		})
		o.endpoint = endpoint{socket: s.socket}
		r, err := newLoad(o, src, []*node{{endpoint: o.endpoint}}, nil, o.span).run(nil)
		if err != nil {
			t.Fatal(err)
		}
		if median := r.latency.ValueAtPercentile(50); r.finished != 200 || median < 9_000 {
			t.Errorf("got %d requests with a median of %d us, want 200 and at least 9000 us after a 20 ms stall", r.finished, median)
		}
	})
}

// TestSpans runs time-limited loads at full speed, at a fixed rate and with a rate limit.
func TestSpans(t *testing.T) {
	engines(t, func(t *testing.T, portable bool) {
		s := serve(t, ok)
		for _, flags := range []string{"-c 3", "-c 3 --rate 1000", "-c 3 --rps 1000"} {
			o, err := parseOptions(strings.Fields(flags))
			if err != nil {
				t.Fatal(err)
			}
			o.portable, o.endpoint = portable, endpoint{socket: s.socket}
			src := &workload{commands: []command{{args: []string{"PING"}}}, pipeline: 1}
			finished, length := int64(0), 50*time.Millisecond
			for ; finished == 0; length *= 2 { // on a busy machine, a short run may complete no requests
				r, err := newLoad(o, src, []*node{{endpoint: o.endpoint}}, nil, span{time: length}).run(nil)
				if err != nil {
					t.Fatal(err)
				}
				finished = r.finished
				if o.rate != 0 && finished > length.Milliseconds() {
					t.Errorf("%s: %d requests in %v", flags, finished, r.elapsed)
				}
			}
		}
	})
}

// TestWarmup checks that warm-up requests precede the two measured requests.
func TestWarmup(t *testing.T) {
	s := serve(t, ok)
	status, out, bad := invoke(false, strings.Fields("--json --warmup 1 --rps 20 -n 2 -c 1 -s "+s.socket+" SET k v")...)
	if status != 0 || !strings.Contains(out, `"requests":2,`) {
		t.Fatalf("status %d, %q %q", status, out, bad)
	}
	if got := s.count("SET k v"); got < 3 || got > 22 {
		t.Errorf("%d requests", got)
	}
}

func TestMixReportsEachCommand(t *testing.T) {
	s := serve(t, ok)
	args := append(strings.Fields("-q -n 1000 -c 4 -P 5 -r 10 --mix 3:get --mix 1:set -s "+s.socket), "--mix", "1:HSET h f __data__")
	status, out, bad := invoke(false, args...)
	if status != 0 {
		t.Fatal(bad)
	}
	for _, want := range []string{"MIX 3:get 1:set 1:HSET h f __data__: ", "\n  GET: ", "\n  SET: ", "\n  HSET h f __data__: "} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in\n%s", want, out)
		}
	}
	if s.count("HSET h f VXK") == 0 {
		t.Error("the server received no HSET with the 3-byte value")
	}
}

func TestDisplay(t *testing.T) {
	var out bytes.Buffer
	d := &display{out: &out, title: "GET", maxWidth: func() int { return 79 }}
	d.show(progress{elapsed: 5e8, finished: 1000, sumUs: 500_000}, progress{elapsed: 25e7, finished: 250, sumUs: 125_000})
	d.print("")
	want := "GET: rps=3000.0 (overall: 2000.0) avg_msec=0.500 (overall: 0.500)"
	if got := out.String(); got != "\r"+want+"\r"+strings.Repeat(" ", len(want))+"\r\r" {
		t.Errorf("%q", got)
	}
	for width, want := range map[int]string{67: "MIX 3: rps=3000.0 (overall: 2000.0) avg_msec=0.500 (overall: 0.500)", 20: ": rps=3000.0 (overal"} {
		out.Reset()
		d = &display{out: &out, title: "MIX 3:get 1:set", maxWidth: func() int { return width }}
		d.show(progress{elapsed: 5e8, finished: 1000, sumUs: 500_000}, progress{elapsed: 25e7, finished: 250, sumUs: 125_000})
		if got := strings.Trim(out.String(), "\r"); got != want {
			t.Errorf("width %d: unexpected line %q", width, got)
		}
	}
	if newDisplay(&out) != nil {
		t.Error("newDisplay returned a display for a buffer, want nil")
	}
}
