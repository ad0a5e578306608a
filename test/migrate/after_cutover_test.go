package migrate

import (
	"bytes"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"vermilion/test/oracle"
)

// cutAtCleanup starts a proxy to a server, and returns its address. When the tool first deletes its state keys, the
// proxy drops that connection. The server executes the deletion nonetheless.
func cutAtCleanup(t *testing.T, server string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	var cut sync.Once
	forward := func(client net.Conn) {
		defer client.Close()
		upstream, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		defer upstream.Close()
		go io.Copy(client, upstream)
		buf := make([]byte, 64<<10)
		for {
			n, err := client.Read(buf)
			if err != nil {
				return
			}
			if bytes.Count(buf[:n], []byte("UNLINK")) == 3 {
				cut.Do(func() { client.Close() })
			}
			upstream.Write(buf[:n])
		}
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(client)
		}
	}()
	return listener.Addr().String()
}

// The tool must not take the checkpoint that it has deleted itself for a sign that the target has lost data.
func TestConnectionLostAfterCutover(t *testing.T) {
	t.Parallel()
	source, target := serve(t, oracle.Ours(t)), serve(t, oracle.Ours(t))
	source[0].Client(t).Must(t, "DEBUG", "POPULATE", "2000")
	r := start(t, "--flush", "--cutover", "0", source.address(), cutAtCleanup(t, target.address()))
	r.awaitExit(0)
	_, after, _ := strings.Cut(r.output(), "the transfer has ended")
	if !strings.Contains(after, "waiting") || strings.Contains(after, "emptying") {
		t.Error("want a lost connection after the cutover, and no new copy")
	}
	same(t, source, target)
}

// A run that fails after the cutover leaves no permission to delete what applications have written since.
func TestRunAfterFailedCleanup(t *testing.T) {
	t.Parallel()
	source, target := serve(t, oracle.Ours(t)), serve(t, oracle.Ours(t))
	source[0].Client(t).Must(t, "SET", "old", "1")
	c := target[0].Client(t)
	c.Must(t, "ACL", "SETUSER", "default", "-unlink")
	r := start(t, "--scan", "--once", source.address(), target.address())
	r.awaitOutput("the transfer has ended")
	r.cmd.Wait()
	c.Must(t, "ACL", "SETUSER", "default", "+unlink")
	c.Must(t, "SET", "new", "1")
	start(t, "--scan", "--once", source.address(), target.address()).cmd.Wait()
	if n, _ := c.Must(t, "EXISTS", "new").Int(); n != 1 {
		t.Error("the application's key is gone")
	}
}
