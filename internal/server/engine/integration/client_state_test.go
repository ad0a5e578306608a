package integration_test

import (
	"runtime"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// liveHeap returns the bytes of reachable objects.
func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // objects in a sync.Pool are freed only by the second collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// Whatever a client makes the server hold is charged to it, at no less than two thirds of its real size.
func TestClientStateIsCharged(t *testing.T) {
	testclock.Real(t) // it measures the heap, which the simulated network would share
	// names returns a command with n more arguments. Each consists of size bytes and a number, and follows prefix.
	names := func(command string, n, size int, prefix ...string) []string {
		argv := strings.Fields(command)
		for i := range n {
			argv = append(append(argv, prefix...), strconv.Itoa(1e6+i)+strings.Repeat("x", size))
		}
		return argv
	}
	encode := func(argv []string, last ...string) []byte { return resp.AppendCommand(nil, append(argv, last...)...) }
	const many, long = 20_000, 20_000
	incomplete := "*1000000\r\n" + strings.Repeat("$0\r\n\r\n", 200_000)
	for name, input := range map[string][]byte{
		"many watched keys":  encode(names("WATCH", many, 0)),
		"long watched keys":  encode(names("WATCH", 200, long)),
		"many channels":      encode(names("SUBSCRIBE", many, 0)),
		"long channels":      encode(names("SUBSCRIBE", 200, long)),
		"many patterns":      encode(names("PSUBSCRIBE", many, 0)),
		"long prefixes":      encode(names("CLIENT TRACKING ON BCAST", 200, long, "PREFIX")),
		"many awaited keys":  encode(names("BLPOP", many, 0), "0"),
		"long awaited keys":  encode(names("BLPOP", 200, long), "0"),
		"transaction":        append(encode([]string{"MULTI"}), encode(names("MGET", 200, long))...),
		"incomplete command": []byte(incomplete),
	} {
		t.Run(name, func(t *testing.T) {
			ts := servertest.Start(t, 1)
			admin, c := ts.Dial(), ts.Dial()
			id := strconv.FormatInt(c.Do("CLIENT", "ID").Int, 10)
			field := func(name string) int64 {
				n, _ := strconv.ParseInt(servertest.ClientFields(admin.Do("CLIENT", "LIST", "ID", id).Str)[name], 10, 64)
				return n
			}
			before := liveHeap()
			go c.Conn.Write(input) // the test times out if that fails
			go discardReplies(c)
			admin.Await("the input", func() bool { return field("tot-net-in") >= int64(len(input)) })
			// Wait, because the event loop releases its own buffers only after a while.
			admin.Await("tot-mem to cover the heap", func() bool { return field("tot-mem") >= (liveHeap()-before)*2/3 })
			t.Logf("tot-mem=%d for %d bytes", field("tot-mem"), liveHeap()-before)
			runtime.KeepAlive(input)
		})
	}
}

// discardReplies reads until the connection is closed.
func discardReplies(c *servertest.Client) {
	for {
		if _, err := c.Reader.Read(); err != nil {
			return
		}
	}
}

// A client is not charged for the large input buffer that another client has left behind.
func TestInputBufferOfOtherClientIsNotCharged(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const size = 300 << 10
		ts := servertest.Start(t, 1)
		admin := ts.Dial()
		for range 5 { // a tick of the event loop in between would hide the fault
			admin.Want("EXISTS "+strings.Repeat("x", 3*size), "0")
			_, id := sendPartial(ts, admin, size)
			line := admin.Do("CLIENT", "LIST", "ID", id).Str
			if n, _ := strconv.Atoi(servertest.ClientFields(line)["tot-mem"]); n > 2*size {
				t.Fatalf("tot-mem=%d with %d bytes of input", n, size)
			}
		}
	})
}

// A reader cannot displace the data with the tracking table.
func TestTrackingTableFitsInMaxmemory(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c, reader := ts.Dial(), ts.Dial()
		c.Want("CONFIG SET maxmemory "+strconv.FormatInt(ts.UsedMemory()+4<<20, 10), "OK")
		reader.Want("CLIENT TRACKING ON", "OK")
		long := strings.Repeat("x", 10_000)
		for i := range 1000 {
			reader.Do("GET", long+strconv.Itoa(i))
		}
		c.Want("SET k v", "OK")
	})
}
