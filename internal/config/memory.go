package config

import (
	"vermilion/internal/base/budget"
	"vermilion/internal/memory"
)

// MemoryLimit returns the limit that follows from maxmemory, or else from the capacity.
func (c *Config) MemoryLimit() memory.Limit {
	return memory.NewLimit(memory.Settings{
		Maxmemory: c.Maxmemory, Eviction: c.eviction(), Capacity: c.capacity, NearCapacity: c.nearCapacity,
	})
}

func (c *Config) eviction() memory.Eviction {
	switch {
	case c.HasCaches():
		return memory.EvictSome
	case c.MaxmemoryPolicy == NoEviction:
		return memory.EvictNone
	case c.MaxmemoryPolicy&EvictAllKeys == 0:
		return memory.EvictSome
	}
	return memory.EvictAny
}

// EvictionPolicy returns cache-policy if there are cache databases, and otherwise maxmemory-policy. It applies to the
// databases that are not protected (see Protects), and decides what the access clocks of all keys record.
func (c *Config) EvictionPolicy() EvictionPolicy {
	if c.HasCaches() {
		return c.CachePolicy
	}
	return c.MaxmemoryPolicy
}

// SetCapacity sets the fields Capacity and NearCapacity of memory.Settings, and calls the functions that wait for a
// change of maxmemory. No other goroutine may read the Config during the call.
func (c *Config) SetCapacity(bytes int64, near bool) {
	c.capacity, c.nearCapacity = bytes, near
	for _, h := range c.hooks["maxmemory"] {
		_ = h.apply() // none of them refuses a limit
	}
}

// minMemoryOrPercent is the lowest effective value of maxmemory-clients and maxmemory-scripts. With a lower limit, no
// client could send a command and no script could be cached.
const minMemoryOrPercent = 128 << 10

// Bytes converts a value of maxmemory-clients or maxmemory-scripts to bytes. 0 means no limit.
func (c *Config) Bytes(memoryOrPercent int64) int64 {
	n := memoryOrPercent
	if n < 0 {
		n = c.MemoryLimit().Percent(-n)
	}
	if n == 0 {
		return 0
	}
	return max(n, minMemoryOrPercent)
}

// NewBudget returns the resource limits for one client command.
func (c *Config) NewBudget() budget.Budget {
	return budget.New(budget.Settings{
		Memory:       uint64(c.MemoryLimit().ForCommand(int64(c.ProtoMaxBulkLen))),
		OutputBuffer: uint64(c.ClientOutputBufferLimit[ClientNormal].Hard),
	})
}
