package sentinel

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

const (
	serverPassword = "password-of-the-servers"
	peerPassword   = "password-of-the-sentinels"
)

// startProtectedServers starts a master and a replica with a password.
func startProtectedServers(t *testing.T, w *world.World) *replicated.Set {
	t.Helper()
	login := "requirepass " + serverPassword + "\nmasterauth " + serverPassword
	master := replicated.StartServer(w, "master", login)
	replica := replicated.StartServer(w, "replica", login, replicated.ReplicaOf(master))
	master.Password, replica.Password = serverPassword, serverPassword
	set := replicated.Of(t, w, master, replica)
	set.AwaitMaster()
	return set
}

// startProtected starts a master and a replica with a password, and Sentinels that store it but have none of their own.
func startProtected(t *testing.T, w *world.World, sentinelConfig ...string) *replicated.Set {
	t.Helper()
	set := startProtectedServers(t, w)
	set.StartSentinels(3, append(sentinelConfig, "sentinel auth-pass main "+serverPassword)...)
	return set
}

// record opens a port on a new machine. It returns the address as a hello has it, and a function for all that has
// arrived there.
func record(t *testing.T, w *world.World) (address string, received func() string) {
	n := w.NewNode("recorder")
	listener := n.Listen(":7000")
	t.Cleanup(func() { listener.Close() })
	var mu sync.Mutex
	var text strings.Builder
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			conn.SetDeadline(time.Now().Add(100 * time.Millisecond))
			data, _ := io.ReadAll(conn) // it ends at the deadline
			conn.Close()
			mu.Lock()
			text.Write(data)
			mu.Unlock()
		}
	}()
	return n.IP() + ",7000", func() string {
		mu.Lock()
		defer mu.Unlock()
		return text.String()
	}
}

// hello returns a hello message with an epoch that beats all others.
func hello(sender, name, master string) string {
	return fmt.Sprintf("%s,%040d,99,%s,%s,99", sender, 1, name, master)
}

func TestOpenSentinelKeepsItsPasswords(t *testing.T) {
	t.Parallel()
	const channel = "__sentinel__:hello"
	for name, c := range map[string]struct {
		config string
		try    func(w *world.World, set *replicated.Set, address string)
	}{
		"a hello names a master": {"", func(_ *world.World, set *replicated.Set, address string) {
			set.Sentinels[0].Must("PUBLISH", channel, hello(address, "main", address))
		}},
		"a hello names a Sentinel": {"sentinel sentinel-pass " + peerPassword,
			func(_ *world.World, set *replicated.Set, address string) {
				set.Sentinels[0].Must("PUBLISH", channel, hello(address, "main", set.Servers[0].IP()+",6379"))
			}},
		"another server passes the hello on": {"", func(w *world.World, set *replicated.Set, address string) {
			other := w.Start("other")
			set.Sentinels[0].Must("SENTINEL", "MONITOR", "other", other.IP(), "6379", "1")
			time.Sleep(3 * time.Second)
			other.Must("PUBLISH", channel, hello(address, "main", address))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			world.Run(t, func(t *testing.T, w *world.World) {
				set := startProtected(t, w, c.config)
				address, received := record(t, w)
				c.try(w, set, address)
				time.Sleep(5 * time.Second)
				if text := received(); strings.Contains(text, "password-of") {
					t.Fatalf("the Sentinel has sent %.100q", text)
				}

				set.Servers[0].Kill()
				set.AwaitFailover(set.Servers[0])
			})
		})
	}
}

func TestOpenSentinelRefusesCommandsThatRevealPasswords(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		sentinel := startProtected(t, w, "sentinel sentinel-pass "+peerPassword, "user admin on >admin +@all").Sentinels[0]
		stranger, admin := sentinel.Client(), sentinel.Client()
		admin.Must(t, "AUTH", "admin", "admin")
		for _, command := range []string{
			"SENTINEL CONFIG GET sentinel-pass", "SENTINEL MONITOR other " + sentinel.IP() + " 0 1", "ACL SETUSER me on >x +@all",
		} {
			if reply, _ := stranger.Do(strings.Fields(command)...); !strings.HasPrefix(string(reply.Text), "NOPERM") {
				t.Fatalf("%s: %s", command, reply)
			}
			admin.Must(t, strings.Fields(command)...)
		}
	})
}

// An operator on another machine names the master first, and gives the password afterwards.
func TestOpenSentinelIsSetUpRemotely(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set := startProtected(t, w)
		for _, sentinel := range set.Sentinels {
			sentinel.Must("SENTINEL", "REMOVE", replicated.MasterName)
			sentinel.Must("SENTINEL", "MONITOR", replicated.MasterName, set.Servers[0].IP(), "6379", "2")
			sentinel.Must("SENTINEL", "SET", replicated.MasterName, "auth-pass", serverPassword)
		}
		set.AwaitMaster()
		failOver(set, set.Sentinels[0])
	})
}
