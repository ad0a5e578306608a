package store

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"vermilion/internal/net/tlsconf"
)

// stallTimeout is how long a connection may make no progress before its request fails.
const stallTimeout = 2 * time.Minute

func newTransport(secure bool) (http.RoundTripper, error) {
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return watchedConn{conn}, nil
	}
	if path := os.Getenv("AWS_CA_BUNDLE"); path != "" && secure {
		t := &bundleTransport{path: path, transport: transport}
		_, err := t.current()
		return t, err
	}
	return transport, nil
}

// A bundleTransport trusts the certificates that a file has at the time of each request.
type bundleTransport struct {
	path string

	mu        sync.Mutex
	content   []byte // of the file; nil until transport trusts it
	transport *http.Transport
}

func (t *bundleTransport) current() (*http.Transport, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	content, err := os.ReadFile(t.path)
	if err == nil && t.content != nil && bytes.Equal(content, t.content) {
		return t.transport, nil
	}
	next := t.transport.Clone()
	if next.TLSClientConfig.RootCAs, err = tlsconf.LoadCAs(t.path); err != nil {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %w", err)
	}
	t.transport.CloseIdleConnections()
	t.content, t.transport = content, next
	return next, nil
}

// RoundTrip implements http.RoundTripper.
func (t *bundleTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	transport, err := t.current()
	if err != nil {
		return nil, err
	}
	return transport.RoundTrip(r)
}

// A watchedConn fails after stallTimeout without traffic in either direction.
type watchedConn struct{ net.Conn }

func (c watchedConn) Read(p []byte) (int, error) {
	c.SetDeadline(time.Now().Add(stallTimeout))
	return c.Conn.Read(p)
}

func (c watchedConn) Write(p []byte) (int, error) {
	c.SetDeadline(time.Now().Add(stallTimeout))
	return c.Conn.Write(p)
}
