package relay

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"
)

func listen(t *testing.T) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return listener
}

// connect starts a relay and returns a client of it.
func connect(t *testing.T, r Relay) *net.TCPConn {
	t.Helper()
	front := listen(t)
	go r.Serve(front)
	client, err := net.Dial("tcp", front.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	client.SetDeadline(time.Now().Add(time.Minute))
	return client.(*net.TCPConn)
}

// TestHoldAndHalfClose checks that Hold delays only one direction, and that a client that has ended its direction still
// receives the reply.
func TestHoldAndHalfClose(t *testing.T) {
	back, healed := listen(t), make(chan struct{})
	client := connect(t, Relay{
		Dial: func(netip.Addr) (net.Conn, error) { return net.Dial("tcp", back.Addr().String()) },
		Hold: func(from netip.Addr, toServer bool) {
			if toServer && from.String() == "127.0.0.1" {
				<-healed
			}
		},
	})
	server, err := back.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	io.WriteString(client, "request")
	client.CloseWrite()
	io.WriteString(server, "!")
	if _, err := client.Read(make([]byte, 1)); err != nil {
		t.Fatalf("the open direction: %v", err)
	}
	server.SetDeadline(time.Now().Add(20 * time.Millisecond))
	if _, err := server.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the held direction: got %v, want a timeout", err)
	}

	close(healed)
	server.SetDeadline(time.Now().Add(time.Minute))
	if got, err := io.ReadAll(server); string(got) != "request" || err != nil {
		t.Errorf("the server read %q, %v", got, err)
	}
	io.WriteString(server, "reply")
	server.Close()
	if got, err := io.ReadAll(client); string(got) != "reply" || err != nil {
		t.Errorf("the client read %q, %v", got, err)
	}
}

func TestFailedDialDisconnects(t *testing.T) {
	client := connect(t, Relay{Dial: func(netip.Addr) (net.Conn, error) { return nil, errors.New("no server") }})
	if _, err := client.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("got %v, want EOF", err)
	}
}
