package server

import (
	"context"
	"net"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/channels"
	"vermilion/internal/server/info"
)

// Publish sends a message to the subscribers of a channel. It must be called on the first event loop, from a handler or
// through Post.
func (srv *Server) Publish(channel, payload string) {
	srv.broker.Publish(srv.Loops[0], channels.Channel, []byte(channel), []byte(payload))
}

// Info returns the sections of INFO for whose titles want returns true. w must hold the gate exclusively.
func (srv *Server) Info(w *keyspace.Worker, want func(title string) bool) []byte {
	return srv.observer.Info(w, func(s *info.Section) bool { return want(s.Title) })
}

// RewrittenConfig returns the text that CONFIG REWRITE would produce from the file contents old, including the lines
// that more adds. The caller must be inside the gate.
func (srv *Server) RewrittenConfig(old string, more func(*config.Rewriter)) string {
	o := srv.admin.RewriteOptions()
	o.More = more
	return srv.Cfg.Rewritten(old, o)
}

// StartTLS performs the client side of a TLS handshake on nc if tls-replication is set. It closes nc on error.
func (srv *Server) StartTLS(ctx context.Context, nc net.Conn) (net.Conn, error) {
	if !srv.Cfg.TlsReplication { // a Sentinel's configuration does not change
		return nc, nil
	}
	return srv.Ports.Connect(ctx, nc)
}

// RemoveTemp removes the temporary files of snapshots, for a process that is about to exit immediately. Any goroutine
// may call it.
func (srv *Server) RemoveTemp() { srv.persist.RemoveTemp() }
