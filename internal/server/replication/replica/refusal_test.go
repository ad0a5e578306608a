package replica_test

import (
	"crypto/sha1"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"vermilion/internal/base/invariants"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

func streamOf(lines ...string) (stream []byte) {
	for _, line := range lines {
		stream = resp.AppendCommand(stream, servertest.Words(line)...)
	}
	return stream
}

// receivers start a server, let it apply a stream of changes, and return a client of it.
var receivers = map[string]func(t *testing.T, stream []byte) *servertest.Client{
	"master": func(t *testing.T, stream []byte) *servertest.Client {
		ts, _, l := link(t, 1)
		l.write(string(stream))
		c := ts.Dial()
		c.AwaitField("slave_repl_offset", strconv.Itoa(len(stream)))
		return c
	},
	"AOF": func(t *testing.T, stream []byte) *servertest.Client {
		disk := faulty.New(1)
		f, err := disk.OpenFile("/appendonly.aof", os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.Write(stream)
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		return servertest.StartWithAOF(t, disk).Dial()
	},
}

// countConnections listens on a port, and closes each connection after counting it.
func countConnections(t *testing.T) (port int, count *atomic.Int64) {
	listener := servertest.Listen(t)
	count = new(atomic.Int64)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			count.Add(1)
			conn.Close()
		}
	}()
	return listener.Addr().(*net.TCPAddr).Port, count
}

// A command that could do more than change data is not executed, however it is wrapped, and the refusal is counted.
func TestStreamOnlyChangesData(t *testing.T) {
	const migrate = "MIGRATE 127.0.0.1 <port> secret 0 5000 COPY"
	inScript := func(function, line string) string {
		return `EVAL "redis.` + function + `(unpack(ARGV))" 0 ` + line
	}
	const library = "\"#!lua name=l\nredis.register_function('f', function(_, a) redis.pcall(unpack(a)) end)\""
	for name, receive := range receivers {
		for i, lines := range [][]string{
			{migrate},
			{"MULTI", migrate, "EXEC"},
			{inScript("call", migrate)},
			{inScript("pcall", migrate)},
			{"FUNCTION LOAD " + library, "FCALL f 0 " + migrate},
			{inScript("pcall", "FT.CONFIG SET MAXSEARCHRESULTS 0")},
			{inScript("pcall", "SLOWLOG RESET")},
			{inScript("pcall", "CLUSTER FAILOVER TAKEOVER")},
			{"FT.CONFIG SET MAXSEARCHRESULTS 0"},
			{"ACL SETUSER thief on nopass +@all"},
			{"CONFIG SET maxmemory 1"},
			{"REPLICAOF NO ONE"},
			{"DEBUG RELOAD"},
			{"SHUTDOWN NOSAVE"},
			{"SAVE"},
			{"SUBSCRIBE channel"},
			{"CLIENT TRACKING ON BCAST"},
			{"SCRIPT DEBUG SYNC"},
			{"HELLO 3"},
			{"QUIT"},
		} {
			t.Run(name+"/"+strconv.Itoa(i), func(t *testing.T) {
				servertest.Run(t, func(t *testing.T) {
					port, connections := countConnections(t)
					lines := slices.Clone(lines)
					for j, line := range lines {
						lines[j] = strings.ReplaceAll(line, "<port>", strconv.Itoa(port))
					}
					t.Logf("stream: %q", lines)
					c := receive(t,
						slices.Concat(streamOf("SET secret 1"), streamOf(lines...), streamOf("SET after 1")))
					c.Want("EXISTS secret after", "2")
					if c.InfoField("unexpected_error_replies") == "0" {
						t.Error("no failure is counted")
					}
					if connections.Load() != 0 {
						t.Error("the server has connected to the address in the stream")
					}
					c.Want("ACL USERS", "*[$default ]")
					reply := servertest.Flat(c.Line("FT.CONFIG GET MAXSEARCHRESULTS"))
					if strings.Contains(reply, "$0 ") {
						t.Errorf("the setting has changed: %s", reply)
					}
				})
			})
		}
	}
}

// Masters also propagate commands that are not writes, and Redis before 7.0 propagates scripts.
func TestStreamOfOldMaster(t *testing.T) {
	const script = "redis.call('select', 0) redis.call('ping') redis.call('keys', '*') " +
		"redis.call('incrby', KEYS[1], redis.call('get', 'step')) redis.call('publish', 'c', 'm') " +
		"redis.call('echo', 'x') redis.call('pubsub', 'numsub') redis.call('info') return redis.call('time')"
	stream := streamOf("PING", "SELECT 0", "SET step 2", "SCRIPT FLUSH", `SCRIPT LOAD "`+script+`"`,
		fmt.Sprintf("EVALSHA %x 1 n", sha1.Sum([]byte(script))), "MULTI", `EVAL "`+script+`" 1 n`, "EXEC",
		"PUBLISH c m", "SPUBLISH c m", "PFADD h a", "PFCOUNT h", "PFDEBUG TODENSE h", "GET step", "FUNCTION FLUSH",
		"_FT.CREATE i SCHEMA f TEXT", "FT._DROPINDEXIFX i", "TDIGEST.CREATE d", "TDIGEST.CDF d 0")
	for name, receive := range receivers {
		t.Run(name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				c := receive(t, stream)
				c.Want("GET n", "4")
				if n := c.InfoField("unexpected_error_replies"); n != "0" {
					t.Errorf("%s commands have failed", n)
				}
			})
		})
	}
}

// A new command cannot be propagated without being allowed in streams.
func TestPropagatingRefusedCommandPanics(t *testing.T) {
	if !invariants.Enabled {
		t.Skip("needs the build tag invariants")
	}
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		defer func() {
			if reason := fmt.Sprint(recover()); !strings.Contains(reason, "does not allow it") {
				t.Errorf("got the panic %q", reason)
			}
		}()
		ts.Changes.Replicate(-1, resp.Args("CONFIG", "SET", "dir", "/")...)
	})
}
