package integration_test

import (
	"fmt"
	"net"
	"strconv"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
)

// TestChangePort checks that the server listens on the new port after CONFIG SET, or on the old port if that fails.
func TestChangePort(t *testing.T) {
	testclock.Real(t) // it needs real sockets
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
