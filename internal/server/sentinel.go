package server

import (
	"context"
	"net"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/channels"
	"vermilion/internal/server/info"
)

// Publish sends a message to the subscribers of a channel. It is called in a handler or by Post.
func (srv *Server) Publish(channel, payload string) {
	srv.broker.Publish(srv.Loops[0], channels.Channel, []byte(channel), []byte(payload))
}

// Info returns those of the sections of INFO that are wanted; w has closed the gate.
func (srv *Server) Info(w *keyspace.Worker, want func(title string) bool) []byte {
	return srv.observer.Info(w, func(s *info.Section) bool { return want(s.Title) })
}

// RewrittenConfig is the text that CONFIG REWRITE would put in the place of old, with the lines that more writes. It is
// called inside the gate.
func (srv *Server) RewrittenConfig(old string, more func(*config.Rewriter)) string {
	o := srv.admin.RewriteOptions()
	o.More = more
	return srv.Cfg.Rewritten(old, o)
}

// StartTLS shakes hands by TLS with the server that nc was dialled to, if tls-replication says so. An error closes nc.
func (srv *Server) StartTLS(ctx context.Context, nc net.Conn) (net.Conn, error) {
	if !srv.Cfg.TlsReplication { // a Sentinel's configuration does not change
		return nc, nil
	}
	return srv.Ports.Connect(ctx, nc)
}

// RemoveTemp removes the temporary files of snapshots, for a process that ends without waiting for anything. Any
// goroutine may call it.
func (srv *Server) RemoveTemp() { srv.persist.RemoveTemp() }
