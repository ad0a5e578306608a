package groupports

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/net/netpoll"
	"vermilion/internal/proxy"
	"vermilion/internal/server/durable/nodeauth"
	"vermilion/test/grouptest"
	"vermilion/test/grouptest/simulated"
	"vermilion/test/oracle"
)

func TestProxiedClientIsOrdinary(t *testing.T) {
	simulate(t, grouptest.Options{Password: "secret"}, func(t *testing.T, g *group) {
		admin := g.leader.Client(t)
		admin.Must(t, "CONFIG", "SET", "slowlog-log-slower-than", "0")
		for _, n := range []*grouptest.Node{g.leader, g.follower} {
			c := g.dial(n.ProxyAddr)
			address := c.Conn.LocalAddr().String()
			oracle.WantError(t, c, "NOAUTH", "GET", "k")
			oracle.WantError(t, c, "WRONGPASS", "AUTH", "wrong")
			oracle.WantPart(t, admin, "addr="+address, "ACL", "LOG", "1")
			oracle.Want(t, c, "OK", "AUTH", "secret")
			oracle.WantPart(t, admin, "addr="+address+" laddr="+n.ProxyAddr, "CLIENT", "LIST")

			monitor := g.leader.Client(t)
			monitor.Must(t, "MONITOR")
			oracle.Want(t, c, "OK", "SET", "k", "v")
			oracle.WantPart(t, monitor.Next(), address)
			oracle.WantPart(t, admin, "SET k v "+address, "SLOWLOG", "GET")

			testHalfClose(t, c, admin)
		}
	})
}

// testHalfClose checks that a client gets its replies after the end of its input, and is then no longer blocked.
func testHalfClose(t *testing.T, c, admin *oracle.Client) {
	t.Helper()
	value := strings.Repeat("v", 1<<20)
	c.Must(t, "SET", "large", value)
	if got := c.Must(t, "GET", "large"); string(got.Text) != value {
		t.Fatalf("got %d bytes that differ from the value", len(got.Text))
	}
	send(t, c, "SET k last")
	send(t, c, "BLPOP empty 0")
	closeWrite(c)
	oracle.Want(t, c.Next(), "OK")
	wantClosed(t, c)
	oracle.WantPart(t, admin, "blocked_clients:0", "INFO", "clients")
}

// dialLocally connects to a port of a node from its own machine.
func dialLocally(t *testing.T, n *grouptest.Node, port string) *oracle.Client {
	t.Helper()
	conn, err := simulated.Host(n).DialOut("127.0.0.1:" + port)
	if err != nil {
		t.Fatal(err)
	}
	return oracle.NewClient(conn)
}

// dialBus claims to relay a client with the given address, as a node would. It returns the verdict.
func dialBus(t *testing.T, n *grouptest.Node, password, address string) (c *oracle.Client, verdict string) {
	t.Helper()
	socket := dialLocally(t, n, "16379").Conn
	io.WriteString(socket, "VRMLRAFT5\r\n")
	conn := nodeauth.Client(socket)
	node := nodeauth.Node{
		Group: grouptest.Name, ID: 7, Keys: nodeauth.NewKeyring(func([]byte) error { return nil }),
		Passwords: func() ([]*nodeauth.Password, error) {
			return []*nodeauth.Password{nodeauth.NewPassword(password)}, nil
		},
	}
	if _, err := node.Call(conn); err != nil {
		return nil, err.Error()
	}
	c = oracle.NewClient(conn)
	const handshake = `{"databases":16,"service":"relay"}`
	frame := binary.LittleEndian.AppendUint32(nil, uint32(len(handshake)))
	var size uint32
	if err := c.Write(append(frame, handshake...)); err != nil {
		t.Fatal(err)
	}
	if err := binary.Read(c.Conn, binary.LittleEndian, &size); err != nil {
		t.Fatal(err)
	}
	text, _ := io.ReadAll(io.LimitReader(c.Conn, int64(size)))
	if string(text) != "{}" {
		return nil, string(text)
	}
	return oracle.NewClient(openSession(t, conn, netip.MustParseAddrPort(address))), ""
}

// openSession plays a follower on a link, and returns the connection of its only client.
func openSession(t *testing.T, link net.Conn, address netip.AddrPort) net.Conn {
	t.Helper()
	ours, theirs := net.Pipe()
	r, err := proxy.New(proxy.Config{
		Loops: 1, Options: netpoll.Options{Portable: true}, ElectionTimeout: time.Second, MaxMemory: 1 << 30,
		Dial: func(context.Context, string) (net.Conn, error) { return link, nil }, Logf: t.Logf,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	r.SetLeader("leader")
	if err := r.Poll.AdoptAs(theirs, netpoll.Info{Remote: address, Local: address}, nil); err != nil {
		t.Fatal(err)
	}
	return ours
}

// An operator adds requirepass and restarts the nodes, which closes a Redis server.
func TestRestartWithPasswordLeavesNoOpenGroup(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, g *group) {
		g.Must(t, "ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all")
		for _, n := range g.Nodes {
			n.Stop(t)
			n.Args = append(n.Args, "--requirepass", "secret")
			n.Start(t)
			g.AwaitHealthy(t)
		}
		time.Sleep(time.Minute)
		anonymous := g.dial(g.follower.ProxyAddr)
		oracle.WantError(t, anonymous, "RAFT APPLY requirepass", "GET", "k")
		oracle.WantError(t, anonymous, "DENIED", "CONFIG", "SET", "requirepass", "mine")
		oracle.Want(t, anonymous, "OK", "AUTH", "app", "pw")
		oracle.Want(t, anonymous, "OK", "SET", "k", "v")

		g.Must(t, "RAFT", "APPLY", "requirepass")
		g.Passwords = []string{"secret", ""}
		oracle.WantError(t, g.dial(g.follower.ProxyAddr), "NOAUTH", "GET", "k")

		time.Sleep(time.Minute)
		g.Must(t, "CONFIG", "SET", "requirepass", "")
		oracle.Want(t, g.dial(g.follower.ProxyAddr), "OK", "SET", "k", "v")
	})
}

func TestLeaderJudgesTheClientsAddress(t *testing.T) {
	options := grouptest.Options{Args: []string{"--enable-debug-command", "local"}}
	simulate(t, options, func(t *testing.T, g *group) {
		admin := g.leader.Client(t)
		relayed := func(address string) *oracle.Client {
			c, _ := dialBus(t, g.leader, "", address)
			return c
		}
		admin.Must(t, "CONFIG", "SET", "protected-mode", "yes")
		oracle.WantError(t, relayed("192.0.2.1:5").Next(), "DENIED")
		admin.Must(t, "CONFIG", "SET", "protected-mode", "no")
		oracle.WantError(t, g.dial(g.follower.ProxyAddr), "not allowed", "DEBUG", "SLEEP", "0")
		oracle.WantError(t, dialLocally(t, g.follower, "7379"), "not allowed", "DEBUG", "SLEEP", "0")
		oracle.Want(t, relayed("127.0.0.1:5"), "OK", "DEBUG", "SLEEP", "0") // by a node on the leader's machine

		oracle.Want(t, admin, "OK", "CONFIG", "SET", "priority-subnets", "192.0.2.0/24",
			"maxclients-reserved", "99", "maxclients", "100")
		oracle.Want(t, relayed("192.0.2.1:5"), "PONG", "PING")
		oracle.WantError(t, g.dial(g.follower.ProxyAddr).Next(), "max number of clients")
		admin.Must(t, "CONFIG", "SET", "maxclients-reserved", "0", "requirepass", "secret")
		g.Passwords = []string{"secret"}
		g.AwaitHealthy(t)

		for _, c := range []struct {
			to                      *grouptest.Node
			password, address, want string
		}{
			{g.leader, "wrong", "192.0.2.1:5", "wrong password"},
			{g.follower, "secret", "192.0.2.1:5", "does not serve as the leader"},
		} {
			if _, verdict := dialBus(t, c.to, c.password, c.address); !strings.Contains(verdict, c.want) {
				t.Errorf("got the verdict %s, want %q", verdict, c.want)
			}
		}
	})
}

func TestRelaysCountAsClients(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, g *group) {
		const maxclients = 20
		g.follower.Client(t).Must(t, "CONFIG", "SET", "maxclients", strconv.Itoa(maxclients))
		var served []*oracle.Client
		for range maxclients {
			c := g.dial(g.follower.ProxyAddr)
			if reply, _ := c.Do("PING"); string(reply.Text) == "PONG" {
				served = append(served, c)
			}
		}
		if len(served) < maxclients/2 || len(served) >= maxclients {
			t.Fatalf("%d clients were relayed", len(served))
		}
		for _, c := range served {
			c.Close()
		}
		oracle.Eventually(t, "room for a client", func() bool {
			c := g.dial(g.follower.ProxyAddr)
			defer c.Close()
			reply, _ := c.Do("PING")
			return string(reply.Text) == "PONG"
		})
	})
}

// TestStoppingRelayDeliversLargeReply stops a relay while the leader still has most of a popped element to send.
func TestStoppingRelayDeliversLargeReply(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, g *group) {
		const size = 8 << 20 // more than the sockets hold
		g.Must(t, "SETRANGE", "text", strconv.Itoa(size-1), "x")
		g.Must(t, "EVAL", "redis.call('LPUSH', 'queue', redis.call('GET', 'text'))", "0")
		c := g.dial(g.follower.ProxyAddr)
		send(t, c, "BRPOP queue 0")
		oracle.Eventually(t, "the pop", func() bool { return g.Must(t, "LLEN", "queue").Flat() == "0" })
		var reading sync.WaitGroup
		defer reading.Wait()
		reading.Go(func() {
			for { // the port closes when the relay is told to stop
				conn, err := g.Dial(g.follower.ProxyAddr)
				if err != nil {
					break
				}
				conn.Close()
				time.Sleep(10 * time.Millisecond)
			}
			if reply, err := c.Read(); err != nil || len(reply.Elems) != 2 || len(reply.Elems[1].Text) != size {
				t.Errorf("the element has been lost: %v", err)
			}
		})
		g.follower.Stop(t)
	})
}

func TestProxyFollowsFailures(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, g *group) {
		c := g.dial(g.follower.ProxyAddr)
		oracle.WantPart(t, c, "master", "ROLE")
		g.leader.Pause(t)
		oracle.Want(t, c, "1", "INCR", "n")
		g.leader.Resume(t)

		g.assignRoles()
		c = g.dial(g.follower.ProxyAddr)
		oracle.Want(t, c, "2", "INCR", "n")
		simulated.PowerOff(t, g.leader)
		oracle.Want(t, g.dial(g.follower.ProxyAddr), "3", "INCR", "n") // it waits for the election
		oracle.Want(t, c, "4", "INCR", "n")
		g.leader.Start(t)

		g.assignRoles()
		c = g.dial(g.follower.ProxyAddr)
		oracle.Want(t, c, "5", "INCR", "n")
		g.Isolate(g.follower)
		wantClosed(t, c)
		c = g.dial(g.follower.ProxyAddr)
		oracle.WantError(t, c, "MASTERDOWN", "SET", "k", "v")
		wantClosed(t, c)
	})
}
