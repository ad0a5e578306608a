package netpoll

import (
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
)

// BenchmarkEcho echoes 64-byte messages for conns clients, each with pipeline messages in flight. The in-process
// clients dominate the time per message, so it also reports the loop's CPU time and system calls per message.
func BenchmarkEcho(b *testing.B) {
	for _, transport := range []string{"epoll", "tls", "portable"} {
		for _, shape := range [][2]int{{1, 1}, {50, 1}, {50, 16}, {50, 64}} {
			conns, pipeline := shape[0], shape[1]
			b.Run(fmt.Sprintf("%s/conns=%d/pipeline=%d", transport, conns, pipeline), func(b *testing.B) {
				benchEcho(b, transport, conns, pipeline)
			})
		}
	}
}

func benchEcho(b *testing.B, transport string, conns, pipeline int) {
	const size = 64
	h := &funcs{data: func(c *Conn, in []byte) int {
		n := len(in) / size * size
		out := c.Begin()
		for i := 0; i < n; i += size {
			out = append(out, in[i:i+size]...)
		}
		c.End(out)
		return n
	}}
	opts, serve, dial := Options{Portable: transport == "portable"}, serve, dial
	if transport == "tls" {
		serve = func(t testing.TB, _ int, h Handler, opts Options) (*Poll, string) { return serveTLS(t, h, opts) }
		dial = func(t testing.TB, _, addr string) net.Conn { return dialTLS(t, addr, 0) }
	}
	p, addr := serve(b, 1, h, opts)
	l := p.Loops()[0]
	var clients []net.Conn
	for range conns {
		c := dial(b, "tcp", addr)
		send(b, c, string(make([]byte, size)))
		expect(b, c, string(make([]byte, size)))
		clients = append(clients, c)
	}
	var before, after Stats
	var cpuBefore, cpuAfter int64
	on(b, l, func() { before, cpuBefore = l.count, threadCPU() })
	b.ReportAllocs()
	b.ResetTimer()
	rounds := b.N/(conns*pipeline) + 1
	var wg sync.WaitGroup
	for _, c := range clients {
		wg.Go(func() {
			buf := make([]byte, size*pipeline)
			for range rounds {
				if _, err := c.Write(buf); err != nil {
					b.Error(err)
					return
				}
				if _, err := io.ReadFull(c, buf); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	b.StopTimer()
	on(b, l, func() { after, cpuAfter = l.count, threadCPU() })
	messages := float64(rounds * conns * pipeline)
	b.ReportMetric(float64(after.Reads-before.Reads)/messages, "reads/msg")
	b.ReportMetric(float64(after.Writes-before.Writes)/messages, "writes/msg")
	b.ReportMetric(float64(after.Waits-before.Waits)/messages, "waits/msg")
	if cpuAfter != 0 && !opts.Portable {
		b.ReportMetric(float64(cpuAfter-cpuBefore)/messages, "cpu-ns/msg")
	}
}

// BenchmarkReply measures one small reply through the turn buffer, without system calls.
func BenchmarkReply(b *testing.B) {
	l, conns := newTestLoop(64)
	reply := []byte("$5\r\nhello\r\n")
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		c := conns[i%len(conns)]
		c.End(append(c.Begin(), reply...))
		if i%len(conns) == len(conns)-1 {
			l.sendTurn()
		}
	}
}

// BenchmarkPost measures posting a preallocated function to a busy loop.
func BenchmarkPost(b *testing.B) {
	l, _ := newTestLoop(0)
	f := func() {}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		l.Post(f)
		if i%16 == 15 {
			l.runInbox()
		}
	}
}
