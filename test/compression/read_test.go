package compression

import (
	"crypto/rand"
	"strconv"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// idleKeys is the number of keys that restoreCopies makes.
const idleKeys = 1000

// restoreCopies replaces the key "original" with compressed copies, which are named by numbers from 1.
func restoreCopies(t *testing.T, c *oracle.Client) {
	t.Helper()
	payload := string(c.Must(t, "DUMP", "original").Text)
	c.Must(t, "DEL", "original")
	for i := range idleKeys {
		c.Must(t, "RESTORE", strconv.Itoa(i+1), "0", payload)
	}
}

// forEachKey runs Lua statements, in one script, for the name k of each key that restoreCopies has made.
func forEachKey(t *testing.T, c *oracle.Client, statements string) {
	t.Helper()
	c.Must(t, "EVAL", "for k = 1, ARGV[1] do "+statements+" end", "0", strconv.Itoa(idleKeys))
}

// All keys become hot right after an eviction, and their plain values would take more than maxmemory.
func TestHotKeysInAFullCache(t *testing.T) {
	for policy, maxLost := range map[string]int64{"allkeys-lru": idleKeys / 20, "volatile-lru": idleKeys / 100} {
		t.Run(policy, func(t *testing.T) {
			c := start(t, "--value-compression", "yes", "--maxmemory-policy", policy).Client(t)
			c.Must(t, "SET", "original", strings.Repeat("some text ", 1000))
			restoreCopies(t, c)
			used := countedMemory(t, c)
			c.Must(t, "CONFIG", "SET", "maxmemory", strconv.FormatInt(used+(4<<20), 10))
			noise := make([]byte, 10_000) // it cannot be compressed
			for i := 0; c.InfoInt(t, "evicted_keys") < 20; i++ {
				rand.Read(noise)
				c.Must(t, "SET", "filler"+strconv.Itoa(i), string(noise), "EX", "1000")
			}
			// Evict nothing more, and let the server forget how much memory it had to spare before it was full.
			c.Must(t, "CONFIG", "SET", "maxmemory", strconv.FormatInt(used+(4<<20)+(300<<10), 10),
				"value-compression-idle-seconds", "1000")
			before := c.InfoInt(t, "compressed_values")
			forEachKey(t, c, "for i = 1, 16 do redis.call('GETBIT', k, 0) end")
			c.Must(t, "SET", "another", "key")
			if lost := before - c.InfoInt(t, "compressed_values"); lost > maxLost {
				t.Errorf("%d values were expanded or evicted, want at most %d", lost, maxLost)
			}
		})
	}
}

// PFCOUNT stores its result in the value.
func TestScanWithPFCOUNT(t *testing.T) {
	c := start(t, "--value-compression", "yes").Client(t)
	c.Must(t, "PFADD", "original", "a", "b", "c")
	c.Must(t, "PFDEBUG", "TODENSE", "original")
	restoreCopies(t, c)
	forEachKey(t, c, "assert(redis.call('PFCOUNT', k) == 3)")
	if n := c.InfoInt(t, "compressed_values"); n != idleKeys {
		t.Errorf("%d values are compressed, want %d", n, idleKeys)
	}
	const cachedCount = "\x03\x00\x00\x00\x00\x00\x00\x00"
	if got := string(c.Must(t, "GETRANGE", "1", "8", "15").Text); got != cachedCount {
		t.Errorf("the cached count is %q, want %q", got, cachedCount)
	}
}
