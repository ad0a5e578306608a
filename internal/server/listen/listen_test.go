package listen_test

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"vermilion/internal/base/logfile"
	"vermilion/internal/server/listen"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
)

type closer func()

func (c closer) Close() error { c(); return nil }

// TestBindAll checks that optional addresses may be unavailable, and that any other failure closes all listeners.
func TestBindAll(t *testing.T) {
	for _, c := range []struct {
		bind, open []string
		err        error
	}{
		{[]string{"127.0.0.1", "-::1", "-10.0.0.1"}, []string{"tcp4 127.0.0.1:1", "tcp6 [::1]:1"}, nil},
		{[]string{"127.0.0.1", "10.0.0.1"}, nil, syscall.EADDRNOTAVAIL},
	} {
		var open []string
		_, err := listen.BindAll(logfile.New(), c.bind, 1, func(network, addr string) (io.Closer, error) {
			if addr == "10.0.0.1:1" {
				return nil, syscall.EADDRNOTAVAIL
			}
			open = append(open, network+" "+addr)
			return closer(func() { open = open[1:] }), nil
		})
		if err != c.err || !slices.Equal(open, c.open) {
			t.Errorf("bind %v: %v are open, error %v", c.bind, open, err)
		}
	}
}

// TestChangePort checks that the server listens on the new port after CONFIG SET, or on the old port if that fails.
func TestChangePort(t *testing.T) {
	c := servertest.Start(t, 1).Dial()
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	taken, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	c.Want(fmt.Sprint("config set bind 127.0.0.1 port ", port), "OK")
	c.Want(fmt.Sprint("config set port ", taken.Addr().(*net.TCPAddr).Port), "-ERR CONFIG SET failed "+
		"(possibly related to argument 'port') - Unable to listen on this port. Check server logs.")
	if got, want := c.InfoField("listener0"), fmt.Sprint("name=tcp,bind=127.0.0.1,port=", port); got != want {
		t.Errorf("INFO has the listener %q, want %q", got, want)
	}
	conn, err := net.Dial("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	servertest.NewClient(t, conn).Want("ping", "PONG")
}
