package keyspace

import (
	"bytes"
	"testing"

	"vermilion/internal/config"
)

// newWithShortKeys returns a keyspace with many keys that have nothing to compress. Its maxmemory is far away.
func newWithShortKeys(t *testing.T) (c *compressing, keys int) {
	c, keys = newCompressing(t), 200_000
	c.configure(func(cfg *config.Config) { cfg.Maxmemory = 1 << 30 })
	c.fill(0, keys, func(int) []byte { return []byte("short") })
	return c, keys
}

// catchUp does the sweeping for a command that has allocated some bytes, and returns the number of completed rounds.
func (c *compressing) catchUp(allocated int64) int64 {
	c.w.Enter()
	defer c.w.Leave()
	c.w.CatchUpCompression(allocated, false, c.spareMemory)
	return c.s.compression.sweep.rounds.Load()
}

func TestLargeWriteLeavesTheSweepToLaterCommands(t *testing.T) {
	c, _ := newWithShortKeys(t)
	c.spare = -1
	if rounds := c.catchUp(4 << 20); rounds != 0 {
		t.Fatalf("one write has made %d rounds", rounds)
	}
	for range 10 {
		c.catchUp(0)
	}
	if rounds := c.catchUp(0); rounds == 0 || rounds > 2 {
		t.Errorf("the following commands have made %d rounds, want 1 or 2", rounds)
	}
}

func TestLaggingSweepHoldsBackEviction(t *testing.T) {
	c, keys := newWithShortKeys(t)
	c.fill(keys, keys+10_000, func(int) []byte { return bytes.Repeat([]byte("text"), 100) })
	c.s.compression.sweep.level.Store(c.s.LiveMemory()) // as if the values had taken the place of evicted ones
	c.spare = -1
	c.catchUp(4 << 20)
	if level := c.s.compression.sweep.level.Load(); level != 0 {
		t.Errorf("eviction is still allowed at %d bytes", level)
	}
}

func TestWritesFarAboveMaxmemoryWaitForTheSweep(t *testing.T) {
	c, _ := newWithShortKeys(t)
	c.spare = -1 << 30
	if c.catchUp(4<<20) == 0 {
		t.Error("the write has not completed a round")
	}
}
