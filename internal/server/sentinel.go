package server

import (
	"context"
	"net"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/channels"
	"vermilion/internal/server/info"
)

// Publish sends a message to the subscribers of a channel. Like the other methods in this file, it serves Sentinel
// mode. It must be called on the first event loop, from a handler or through Post.
func (srv *Server) Publish(channel, payload string) {
	srv.broker.Publish(srv.Loops[0], channels.Channel, []byte(channel), []byte(payload))
}

// Info returns the sections of INFO whose titles pass the filter. w must be inside the gate.
func (srv *Server) Info(w *keyspace.Worker, filter func(title string) bool) []byte {
	return srv.observer.Info(w, func(s *info.Section) bool { return filter(s.Title) })
}

// RewrittenConfig returns the text that CONFIG REWRITE would produce from a configuration file that contains oldText.
// The addLines callback can add further directives. The caller must hold the gate, at least in shared mode.
func (srv *Server) RewrittenConfig(oldText string, addLines func(*config.Rewriter)) string {
	o := srv.admin.RewriteOptions()
	o.More = addLines
	return srv.Cfg.Rewritten(oldText, o)
}

// StartTLS performs the client side of a TLS handshake on nc if tls-replication is set. It closes nc on error.
func (srv *Server) StartTLS(ctx context.Context, nc net.Conn) (net.Conn, error) {
	if !srv.Cfg.TlsReplication { // safe without a lock, because a Sentinel cannot change this setting
		return nc, nil
	}
	return srv.Ports.Connect(ctx, nc)
}

// RemoveTemp removes the temporary files of snapshots, for a process that is about to exit immediately. Any goroutine
// may call it.
func (srv *Server) RemoveTemp() { srv.persist.RemoveTemp() }
