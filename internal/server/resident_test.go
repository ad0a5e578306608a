package server_test

import (
	"io"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/keyspace"
	"vermilion/internal/memory"
	"vermilion/internal/server/servertest"
)

// keysInStripe returns n key names that belong to the given stripe.
func keysInStripe(space *keyspace.Space, stripe, n int) (keys []string) {
	for i := 0; len(keys) < n; i++ {
		if key := strconv.Itoa(i); space.StripeOf(space.Key([]byte(key))) == stripe {
			keys = append(keys, key)
		}
	}
	return keys
}

// TestFreedMemoryIsBounded fills one stripe after another, so that no write can reuse the memory that earlier values
// have left. The cron is paused, which is the same as writing infinitely fast.
func TestFreedMemoryIsBounded(t *testing.T) {
	const (
		capacity  = 12 << 20 // between the empty server and maxmemory
		perStripe = 10 << 20
		overhead  = 6 << 20 // each of the four stripes keeps an empty slab for every size class that it has used
	)
	del := func(c *servertest.Client, key string) { c.Want("DEL "+key, "1") }
	overwrite := func(c *servertest.Client, key string) { c.Want("SET "+key+" short", "OK") }
	leave := func(*servertest.Client, string) {}
	for _, tt := range []struct {
		name   string
		size   int
		remove func(c *servertest.Client, key string)
	}{
		{"delete from slabs", 16 << 10, del},
		{"delete", 3 << 20, del},
		{"overwrite", 250_000, overwrite},
		{"evict", 1_000_000, leave},
	} {
		t.Run(tt.name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				s := servertest.Start(t, 2, servertest.PauseCron)
				c, w := s.Dial(), s.Space.NewWorker()
				maxmemory := s.UsedMemory() + capacity
				c.Want("CONFIG SET maxmemory-policy allkeys-random maxmemory-eviction-tenacity 100 maxmemory "+
					strconv.FormatInt(maxmemory, 10), "OK")
				value := strings.Repeat("v", tt.size)
				bound := capacity + s.Limit().Allowance(memory.FreePages) + overhead + int64(tt.size)
				for stripe := range 4 {
					keys := keysInStripe(s.Space, stripe, perStripe/tt.size)
					for _, key := range keys {
						if got := servertest.Flat(c.Do("SET", key, value)); got != "+OK" {
							t.Fatalf("SET: got %s", got)
						}
					}
					var mapped int64
					w.Exclusively(func() { mapped = s.Space.MappedMemory(w) })
					if mapped > bound {
						t.Fatalf("after stripe %d, the arenas hold %d bytes, want at most %d", stripe, mapped, bound)
					}
					for _, key := range keys {
						tt.remove(c, key)
					}
				}
			})
		})
	}
}

// TestIncompleteCommandsEvictNothing checks that announcing a large argument costs a full cache no key.
func TestIncompleteCommandsEvictNothing(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const size = 1 << 20
		s := servertest.Start(t, 1, servertest.PauseCron)
		c := s.Dial()
		maxmemory := s.UsedMemory() + 12*size
		c.Want("CONFIG SET maxmemory-policy allkeys-random maxmemory-eviction-tenacity 100 maxmemory "+
			strconv.FormatInt(maxmemory, 10), "OK")
		for i := range 12 {
			c.Want("SETRANGE "+strconv.Itoa(i)+" 1048575 v", "1048576")
		}
		keys := c.Line("DBSIZE").Int
		for range 6 {
			// The reply to PING is sent after the server has seen the rest of the input.
			sender := s.Dial()
			const input = "PING\r\n*4\r\n$4\r\nHSET\r\n$1\r\nk\r\n$1\r\nf\r\n$1048576\r\n"
			if _, err := io.WriteString(sender.Conn, input); err != nil {
				t.Fatal(err)
			}
			sender.Receive()
		}
		c.Want("DBSIZE", strconv.FormatInt(keys, 10))
	})
}
