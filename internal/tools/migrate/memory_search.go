package migrate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"vermilion/internal/search/schema"
	"vermilion/internal/tools/remote"
)

// A new search index also covers the keys that the target already has. The target indexes those in the background, and
// evicts keys if it runs out of memory. Nothing slows that down, and the load may stall while it watches. A target that
// evicts must therefore have room for the worst case beforehand. For the others, an estimate is enough. Because their
// clients need memory too, the load then watches the indexing, and drops the index while a reserve is left.

const (
	// maxIndexReserve is the most memory that must stay free during the indexing, in bytes. Up to that, the reserve is
	// half of what was free before.
	maxIndexReserve = 64 << 20
	// minMeasuredDocuments is the size below which the fixed costs of an index hide those of its documents.
	minMeasuredDocuments = 1000

	indexPollInterval = time.Millisecond

	indexAdvice = "raise maxmemory, pass --match '*' to restore only the keys, or pass --allow-eviction"
)

// An IndexSize says how large a complete search index is.
type IndexSize struct{ Bytes, Documents int64 }

// A newIndex is one that a load will create.
type newIndex struct {
	*schema.Schema
	size IndexSize // in the data that is loaded
}

// newIndexes returns the indexes that the load will create.
func (c *collisions) newIndexes() (indexes []newIndex) {
	for name, ours := range c.search.indexes {
		theirs, exists := c.existing.indexes[name]
		if s := schemaOf(ours); s != nil && (!exists || (c.Replace && !sameIndex(ours, theirs))) {
			indexes = append(indexes, newIndex{s, c.indexSize(name)})
		}
	}
	return indexes
}

func (ix newIndex) hasPrefixOf(key string) bool {
	isPrefix := func(prefix string) bool { return strings.HasPrefix(key, prefix) }
	return len(ix.Prefixes) == 0 || slices.ContainsFunc(ix.Prefixes, isPrefix)
}

// An indexDemand is the memory that new search indexes need for the keys that a master has.
type indexDemand struct {
	expected, worst int64 // in bytes
	isUnknown       bool  // the user may not examine the keys
}

// add adds what an index needs for those of the keys that it covers. Its filter is ignored.
func (d *indexDemand) add(to *client, ix newIndex, keys []string) error {
	keys = slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !ix.hasPrefixOf(key) })
	types, err := to.each(0, keys, func(key string) []string { return []string{"TYPE", key} })
	if err != nil {
		return err
	}
	var documents []string
	for i, v := range types {
		if (ix.JSON && v.Str == "ReJSON-RL") || (!ix.JSON && v.Str == "hash") {
			documents = append(documents, keys[i])
		}
	}
	usage, err := to.memoryUsage(0, documents)
	var size int64
	for _, n := range usage {
		size += n
	}
	expected := size // an index is about as large as its documents
	if ix.size.Documents >= minMeasuredDocuments {
		expected = int64(len(documents)) * ix.size.Bytes / ix.size.Documents
	}
	d.expected += expected
	d.worst += max(expected, worstExpansion*size)
	d.isUnknown = d.isUnknown || slices.ContainsFunc(documents, func(key string) bool {
		_, ok := usage[key]
		return !ok
	})
	return err
}

// addIndexDemands adds what new indexes need for the keys that each master already has.
func (c *collisions) addIndexDemands(indexes []newIndex) error {
	if len(indexes) == 0 {
		return nil
	}
	for _, host := range c.to.masters() {
		d := c.demands[host]
		err := c.to.scanMaster(host, 0, "", func(keys []string) error {
			for _, ix := range indexes {
				if err := d.indexes.add(c.to, ix, keys); err != nil {
					return err
				}
			}
			return nil
		})
		if reply, ok := errors.AsType[remote.ReplyError](err); ok && reply.HasCode("NOPERM") {
			c.report.once(c.report.notice, "cannot estimate the memory of the search indexes: %s", reply)
			d.indexes.isUnknown = true
		} else if err != nil {
			return fmt.Errorf("looking for the documents in the target: %w", err)
		}
		c.demands[host] = d
	}
	return nil
}

// buildIndex calls create, and waits until the target has filled the index. It drops the index if that could make the
// target evict keys, or if it cannot tell. A nil guard only calls create.
func (g *memoryGuard) buildIndex(to *client, name string, create func() error) error {
	if g == nil {
		return create()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	before, err := to.freeMemoryByMaster()
	if err != nil {
		return err
	}
	if err := create(); err != nil {
		return err
	}
	if err = to.watchIndexing(name, before); err == nil {
		return nil
	}
	if _, dropErr := to.run(0, "", dropIndexCommand(name)...); dropErr != nil {
		return fmt.Errorf("cannot drop the new search index %.100q (%w), although %w", name, dropErr, err)
	}
	return fmt.Errorf("dropped the new search index %.100q, because %w", name, err)
}

// watchIndexing returns when an index is complete, or with an error when a master is short of memory. before has the
// bytes that were free when the index was created.
func (c *client) watchIndexing(name string, before map[string]int64) error {
	if all, err := c.definitions(); err != nil {
		return fmt.Errorf("the target does not list its indexes: %w", err)
	} else if _, exists := all.indexes[name]; !exists { // the rejection has been reported
		return nil
	}
	for ; ; time.Sleep(indexPollInterval) {
		info, err := c.run(0, "", "FT.INFO", name)
		if err != nil {
			return fmt.Errorf("FT.INFO has failed: %w", err)
		}
		indexing := pairsOf(info)["indexing"]
		isDone := indexing.Int == 0 && indexing.Str != "1"
		now, err := c.freeMemoryByMaster()
		if err != nil {
			return err
		}
		for host, free := range now {
			if free == 0 || (!isDone && free < min(before[host]/2, maxIndexReserve)) {
				return fmt.Errorf("%s is about to evict keys or refuse writes; "+indexAdvice, host)
			}
		}
		if isDone {
			return nil
		}
	}
}

// freeMemoryByMaster returns how many more bytes each master can use, if it tells.
func (c *client) freeMemoryByMaster() (map[string]int64, error) {
	byMaster := map[string]int64{}
	for _, host := range c.masters() {
		info, err := c.info(host, "memory")
		if err != nil {
			return nil, fmt.Errorf("INFO has failed in the target: %w", err)
		}
		if free, known := freeMemory(info); known {
			byMaster[host] = free
		}
	}
	return byMaster, nil
}
