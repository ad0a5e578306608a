package server_test

import (
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/keyspace"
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
		margin    = 8 << 20 // the least free memory that a full server may keep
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
			s := servertest.Start(t, 2, servertest.PauseCron)
			c, w := s.Dial(), s.Space.NewWorker()
			maxmemory := s.UsedMemory() + capacity
			c.Want("CONFIG SET maxmemory-policy allkeys-random maxmemory-eviction-tenacity 100 maxmemory "+
				strconv.FormatInt(maxmemory, 10), "OK")
			value := strings.Repeat("v", tt.size)
			bound := capacity + max(maxmemory/16, margin) + overhead + int64(tt.size)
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
	}
}
