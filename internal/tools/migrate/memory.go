package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"vermilion/internal/tools/remote"
)

const memoryAdvice = "raise maxmemory, restore fewer keys, or pass --allow-eviction"

// worstExpansion is the most bytes of memory that a load expects for one byte of data, as a value or in an index.
const worstExpansion = 32

// A memoryGuard stops a load before the target evicts keys. The first check is only an estimate, and the target's
// clients keep writing, so it looks again before each batch.
type memoryGuard struct {
	expansion float64    // bytes of memory for each byte that is sent
	mu        sync.Mutex // lets one batch be on its way at a time, so that the next look includes it
}

// A demand is what a load would do to the memory of one master.
type demand struct {
	written int64 // bytes of the RDB file
	freed   int64 // bytes of memory in the values that are replaced
	overlap int64 // the most that is written before the value that it replaces is freed
	indexes indexDemand
}

func (d demand) plus(written, freed int64) demand {
	return demand{d.written + written, d.freed + freed, max(d.overlap, min(written, freed)), d.indexes}
}

// memoryUsage returns the bytes that keys take in the target, as far as it tells.
func (c *client) memoryUsage(db int, keys []string) (map[string]int64, error) {
	usage := map[string]int64{}
	replies, err := c.each(db, keys, func(key string) []string { return []string{"MEMORY", "USAGE", key} })
	for i, v := range replies {
		if !v.IsError() {
			usage[keys[i]] = v.Int
		}
	}
	if reply, ok := errors.AsType[remote.ReplyError](err); ok && reply.HasCode("NOPERM") {
		return nil, nil
	}
	return usage, err
}

// checkMemory reports the masters that lack the memory for their demands. It returns a guard if one of
// them has maxmemory, and otherwise nil.
func checkMemory(to *client, demands map[string]demand, expansion float64, r *report) (guard *memoryGuard, _ error) {
	for _, host := range to.masters() {
		info, err := to.info(host, "memory")
		if err != nil {
			return nil, fmt.Errorf("target: %w", err)
		}
		d := demands[host]
		needed := max(int64(float64(d.written)*expansion)-d.freed, 0) + d.overlap
		indexed := d.indexes.expected
		withIndexes := indexed + max(needed, min(indexed, maxIndexReserve)) // the keys follow the indexing
		switch free, known := freeMemory(info); {
		case !known:
		case needed > free:
			r.problem("the keys need about %d kB in %s, which has %d kB left; "+memoryAdvice, needed/1000, host,
				free/1000)
		case withIndexes > free:
			r.problem("with the search indexes, the restore needs about %d kB in %s, which has %d kB left; "+
				indexAdvice, withIndexes/1000, host, free/1000)
		case info.Evicts() && (d.indexes.isUnknown || d.indexes.worst > free):
			r.problem("%s could evict keys while it adds those that it has to the search indexes; "+
				"set its maxmemory-policy to noeviction for the restore, "+indexAdvice, host)
		}
		if info.Int("maxmemory") > 0 {
			guard = &memoryGuard{expansion: max(expansion, 1)} // a single batch may not shrink
		}
	}
	return guard, nil
}

// freeMemory returns how many more bytes a server can use, according to INFO memory.
func freeMemory(info remote.Fields) (free int64, known bool) {
	limit := cmp.Or(info.Int("maxmemory"), info.Int("total_system_memory"))
	return max(limit-info.Int("used_memory")+info.Int("mem_not_counted_for_evict"), 0), limit > 0
}

// send sends requests, unless they could make the target evict keys. A nil guard sends everything.
func (g *memoryGuard) send(to *client, db int, requests ...*request) error {
	if g == nil {
		return to.do(db, requests...)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	sizes := map[string]int{}
	for _, req := range requests {
		sizes[to.masterOfSlot(req.slot)] += len(req.text)
	}
	for _, host := range slices.Sorted(maps.Keys(sizes)) {
		info, err := to.info(host, "memory")
		if err != nil {
			return fmt.Errorf("target: %w", err)
		}
		// The commands also pass through buffers. Small collections can be many times larger than expected, if the
		// target does not keep them in listpacks.
		const buffers = 2
		needed := float64(sizes[host])*(g.expansion+buffers) + worstExpansion*float64(min(sizes[host], keyBatchBytes))
		if free, known := freeMemory(info); known && int64(needed) > free {
			return fmt.Errorf("stopped because %s is about to evict keys or refuse writes; "+memoryAdvice, host)
		}
	}
	return to.do(db, requests...)
}

// masterOf returns the address of the master that serves a key.
func (c *client) masterOf(key []byte) string { return c.masterOfSlot(c.slot(key)) }

func (c *client) masterOfSlot(slot int) string {
	if c.isCluster() {
		return c.slots[slot]
	}
	return c.host
}
