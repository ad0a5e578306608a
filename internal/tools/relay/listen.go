package relay

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/preauth"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/observe/metrics"
)

// openListeners opens the addresses of --listen. secure is nil without TLS.
func (p *program) openListeners(socketMode os.FileMode, secure *tls.Config) (all []*netpoll.Listener, err error) {
	poll := p.relay.Poll
	for _, address := range p.listen {
		var l *netpoll.Listener
		switch {
		case strings.ContainsAny(address, `/\`):
			if info, err := os.Lstat(address); err == nil && info.Mode()&os.ModeSocket == 0 {
				return nil, fmt.Errorf("%s exists, and is not a socket", address)
			}
			l, err = poll.ListenUnix(address, socketMode)
		case secure != nil:
			l, err = poll.ListenSecure("tcp", address, handshake(secure))
		default:
			l, err = poll.Listen("tcp", address)
		}
		if err != nil {
			return nil, err
		}
		p.log.Info("Accepting clients", "address", l.Addr())
		all = append(all, l)
	}
	return all, nil
}

func handshake(config *tls.Config) netpoll.Secure {
	const timeout = 30 * time.Second
	return func(ctx context.Context, nc net.Conn, info *netpoll.Info) (secured net.Conn, data any) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		conn := tls.Server(nc, config)
		if conn.HandshakeContext(ctx) != nil {
			nc.Close()
			info.Ticket.Close()
			return nil, nil
		}
		return conn, nil
	}
}

// admit implements netpoll.Options.Accept. At --max-clients, a new client takes the place of one that has not logged
// in. The leader enforces auth-timeout.
func (p *program) admit(info *netpoll.Info) (ok bool, reply []byte) {
	conn := preauth.Conn{
		Addr: info.Remote.Addr(), Class: preauth.Client, Bytes: 2 << 10, Release: func() { p.clients.Add(-1) },
	}
	if info.TLS {
		conn.Bytes, conn.MayWait = preauth.HandshakeBytes, true
	}
	if p.clients.Add(1) <= p.maxClients || p.preauth.Evict(preauth.Client) {
		info.Ticket = p.preauth.Add(conn)
	}
	if info.Ticket == nil {
		conn.Release()
		p.rejected.Add(1)
		return false, []byte("-ERR max number of clients reached\r\n")
	}
	return true, nil
}

// serveHTTP opens the address of --metrics, if there is one.
func (p *program) serveHTTP() (stop func(), err error) {
	if p.metrics == "" {
		return func() {}, nil
	}
	listener, err := p.machine.Listen("tcp", p.metrics)
	if err != nil {
		return nil, fmt.Errorf("serve metrics: %w", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", p.writeMetrics)
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("ok\n")) })
	mux.HandleFunc("GET /ready", func(w http.ResponseWriter, _ *http.Request) {
		if obstacle := p.obstacle(); obstacle != "" {
			http.Error(w, obstacle, http.StatusServiceUnavailable)
		} else {
			w.Write([]byte("ok\n"))
		}
	})
	const timeout = 10 * time.Second
	server := &http.Server{Handler: mux, ReadTimeout: timeout, WriteTimeout: timeout}
	go server.Serve(listener) //nolint:errcheck // returns when the listener is closed
	return func() { server.Close() }, nil
}

// obstacle returns why new clients should go elsewhere, or "".
func (p *program) obstacle() string {
	switch {
	case p.isDraining.Load():
		return "the relay is stopping"
	case p.finder.Leader() == "":
		return "the relay knows no leader"
	}
	return ""
}

func (p *program) writeMetrics(w http.ResponseWriter, _ *http.Request) {
	set, stats := metrics.NewSet(), &p.relay.Stats
	add := func(name string, kind metrics.Kind, value int64) {
		set.Add("redis_relay_"+name, kind, strconv.FormatInt(value, 10))
	}
	ready := int64(0)
	if p.obstacle() == "" {
		ready = 1
	}
	add("ready", metrics.Gauge, ready)
	add("clients", metrics.Gauge, stats.Clients.Load())
	add("links", metrics.Gauge, stats.Links.Load())
	add("resumed_clients_total", metrics.Counter, stats.Resumed.Load())
	add("lost_clients_total", metrics.Counter, stats.Lost.Load())
	add("evicted_clients_total", metrics.Counter, stats.Evicted.Load()+p.preauth.Stats().Evictions)
	add("rejected_clients_total", metrics.Counter, p.rejected.Load())
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	w.Write(set.Text())
}
