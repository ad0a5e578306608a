package robustness

import (
	"io"
	"strconv"
	"sync"
	"testing"
	"time"

	"vermilion/test/oracle"
	"vermilion/test/world"
)

// simulatedDelay bounds what the network and the random pauses of a simulated server add to a reply.
const simulatedDelay = 25 * time.Millisecond

// dialMany opens n connections, each of which has sent a command.
func dialMany(t *testing.T, server *world.Node, n int) (clients []*oracle.Client) {
	for range n {
		c := server.Client()
		c.Must(t, "PING")
		clients = append(clients, c)
	}
	return clients
}

// Many timeouts share the wakeups of an idle server. None ends early, and a lone one is not delayed.
func TestTimeoutsShareWakeups(t *testing.T) {
	for workers, batchDelay := range map[int]time.Duration{1: 0, 200: 100 * time.Millisecond} {
		t.Run(strconv.Itoa(workers), func(t *testing.T) {
			world.Run(t, func(t *testing.T, w *world.World) {
				waits := make([]time.Duration, workers)
				var all sync.WaitGroup
				for i, c := range dialMany(t, w.Start("server", "--io-threads", "1"), workers) {
					all.Go(func() {
						time.Sleep(time.Duration(i) * 5 * time.Millisecond)
						began := time.Now()
						if _, err := c.Do("BRPOP", "jobs", "2"); err != nil {
							t.Error(err)
						}
						waits[i] = time.Since(began)
					})
				}
				all.Wait()
				batched := 0
				for i, wait := range waits {
					late := wait - 2*time.Second
					if late < 0 || late > batchDelay+simulatedDelay {
						t.Errorf("worker %d waited for %v", i, wait)
					}
					if late > simulatedDelay {
						batched++
					}
				}
				if batched < workers/10 {
					t.Errorf("only %d of %d timeouts have waited for others", batched, workers)
				}
			})
		})
	}
}

// Among many clients, idle ones are rarely visited. They still time out, and a postponed command is retried at once.
func TestRestingClients(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		server := w.Start("server", "--io-threads", "1")
		clients := dialMany(t, server, 600)
		for i, c := range clients[:5] {
			pause := time.Duration(1000+130*i) * time.Millisecond
			server.Must("CLIENT", "PAUSE", strconv.FormatInt(pause.Milliseconds(), 10), "WRITE")
			began := time.Now()
			c.Must(t, "SET", "k", "v")
			if took := time.Since(began); took > pause+200*time.Millisecond+simulatedDelay { // two ticks
				t.Errorf("a pause of %v held a write for %v", pause, took)
			}
		}
		server.Must("CONFIG", "SET", "timeout", "1")
		time.Sleep(3 * time.Second)
		for i, c := range clients {
			if reply, err := c.Do("PING"); err == nil {
				t.Fatalf("idle client %d is still connected, and got %s", i, reply)
			}
		}
	})
}

// The time for which the server makes a client wait does not count as idle time.
func TestTimeoutSparesClientThatHasBlocked(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		server := w.Start("server", "--timeout", "2")
		for _, command := range [][]string{
			{"BLPOP", "jobs", "4"}, {"XREAD", "BLOCK", "4000", "STREAMS", "s", "$"}, {"WAIT", "1", "4000"},
		} {
			c := server.Client()
			c.Must(t, command...)
			time.Sleep(1500 * time.Millisecond)
			if _, err := c.Do("PING"); err != nil {
				t.Errorf("after %s: %v", command[0], err)
			}
		}
	})
}

// A client is not idle while it reads a long reply, but it is once it stops.
func TestTimeoutSparesSlowReader(t *testing.T) {
	const size, piece = 16 << 20, 1 << 20
	world.Run(t, func(t *testing.T, w *world.World) {
		server := w.Start("server", "--timeout", "2")
		server.Must("SETRANGE", "k", strconv.Itoa(size), "x")
		for pause, wantAll := range map[time.Duration]bool{500 * time.Millisecond: true, 4 * time.Second: false} {
			conn := server.Client().Conn
			_, err := io.WriteString(conn, "GET k\r\n")
			for read := 0; read < size && err == nil; read += piece {
				time.Sleep(pause)
				_, err = io.CopyN(io.Discard, conn, piece)
			}
			if (err == nil) != wantAll {
				t.Errorf("reading with pauses of %v has ended with the error %v", pause, err)
			}
		}
	})
}
