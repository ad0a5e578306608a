package leaderproxy

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"vermilion/internal/net/netpoll"
	"vermilion/internal/testutil/testclock"
)

// socketPair returns both ends of a TCP connection.
func socketPair(t *testing.T) (client, server net.Conn) {
	t.Helper()
	testclock.Real(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	client, err = net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	server, err = listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return client, server
}

// The deadline of a write moves whenever the client has received something, however little, and only then.
func TestReadingRestartsStallTimeout(t *testing.T) {
	client, server := socketPair(t)
	r := newRelay(server, nil, nil)
	r.noteReading()
	writeAfterTimeout := func() error {
		server.SetWriteDeadline(time.Unix(1, 0))
		r.noteReading()
		_, err := io.WriteString(server, "x")
		return err
	}
	if err := writeAfterTimeout(); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("without progress, a write has the result %v", err)
	}

	before := netpoll.Delivered(server)
	server.SetWriteDeadline(time.Time{})
	// The client's answer carries its acknowledgment.
	for _, ends := range [][2]net.Conn{{server, client}, {client, server}} {
		if _, err := io.WriteString(ends[0], "x"); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(ends[1], make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	if got := netpoll.Delivered(server) - before; got != 1 {
		t.Errorf("%d bytes have been delivered, want 1", got)
	}
	if err := writeAfterTimeout(); err != nil {
		t.Errorf("after progress, a write has failed: %v", err)
	}
}
