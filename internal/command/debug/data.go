package debug

import (
	"fmt"

	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/table"
	"vermilion/internal/types"
)

// Populate implements DEBUG POPULATE count [prefix] [size]. The new keys do not count as dirty and are not propagated.
func Populate(c *command.Ctx) {
	count, ok := nonNegativeArg(c, 2)
	if !ok {
		return
	}
	prefix, size := "key", int64(0)
	if len(c.Args) > 3 {
		prefix = string(c.Args[3])
	}
	if len(c.Args) > 4 {
		if size, ok = nonNegativeArg(c, 4); !ok {
			return
		}
	}
	const maxName = 127
	var name, value []byte
	padded := make([]byte, size)
	for i := range count {
		name = num.AppendInt(append(append(name[:0], prefix...), ':'), i)
		k := c.W.Space().Key(name[:min(len(name), maxName)])
		if !c.DB.Write(c.W, k).IsNil() {
			continue
		}
		value = num.AppendInt(append(value[:0], "value:"...), i)
		if size > 0 {
			clear(padded[copy(padded, value):])
			c.DB.SetString(c.W, k, padded, keyspace.NoExpiry)
		} else {
			c.DB.SetString(c.W, k, value, keyspace.NoExpiry)
		}
		c.DB.Modified(c.W, k)
	}
	c.OK()
}

// nonNegativeArg parses argument i as a non-negative integer. On failure it replies with an error.
func nonNegativeArg(c *command.Ctx, i int) (n int64, ok bool) {
	if n, ok = num.ParseInt(c.Args[i]); !ok || n < 0 {
		c.Error(command.ErrNotPositive)
		return 0, false
	}
	return n, true
}

// Object implements DEBUG OBJECT key.
func Object(c *command.Ctx) {
	k := c.W.Space().Key(c.Args[2])
	e := c.DB.Peek(k)
	if e.IsNil() {
		c.Error(command.ErrNoSuchKey)
		return
	}
	idle := c.W.IdleSeconds(e)
	if c.Cfg.EvictionPolicy()&config.EvictLFU != 0 {
		idle = 0
	}
	text := fmt.Appendf(nil, "Value at:%p refcount:1 encoding:%s serializedlength:%d lru:%d lru_seconds_idle:%d",
		e.Key(), e.EncodingName(), serializedLength(c, k, e), e.Clock(), idle)
	if e.Compressed() {
		text = fmt.Appendf(text, " compressed_length:%d", len(e.Payload(c.DB.Arena(k)).Frame()))
	}
	if e.Encoding() == entry.QuickList {
		text = appendListNodes(text, c.Cfg, types.ListOf(c.DB.Arena(k), e))
	}
	c.Status(string(text))
}

// appendListNodes appends Redis's quicklist fields for a list. As there, ql_compressed reflects the configuration.
func appendListNodes(dst []byte, cfg *config.Config, l types.List) []byte {
	nodes, bytes := 0, 0
	l.Blocks(func(pack []byte) {
		nodes++
		bytes += len(pack)
	})
	compressed := min(1, cfg.ListCompressDepth)
	return fmt.Appendf(dst, " ql_nodes:%d ql_avg_node:%.2f ql_listpack_max:%d ql_compressed:%d ql_uncompressed_size:%d",
		nodes, float64(l.Len())/float64(nodes), cfg.ListMaxListpackSize, compressed, bytes)
}

// serializedLength returns the size of the value in an RDB file, in bytes.
func serializedLength(c *command.Ctx, k keyspace.Key, e entry.Entry) int {
	const dumpOverhead = 1 + 2 + 8 // a DUMP payload adds the type, the version and the checksum
	return len(c.Payload(k, e)) - dumpOverhead
}

// Listpack implements DEBUG LISTPACK key.
func Listpack(c *command.Ctx) {
	k := c.W.Space().Key(c.Args[2])
	e := c.DB.Lookup(c.W, k, keyspace.NoTouch|keyspace.NoNotify|keyspace.NoStats)
	switch {
	case e.IsNil():
		c.Error(command.ErrNoSuchKey)
		return
	case e.PlainEncoding() != entry.Listpack && e.PlainEncoding() != entry.ListpackEx:
		c.Error("ERR Not a listpack encoded object.")
		return
	}
	printListpack(types.Packed(c.DB.Arena(k), e))
	c.Status("Listpack structure printed on stdout")
}

func printListpack(b []byte) {
	fmt.Printf("listpack: %d bytes, %d elements\n", len(b), listpack.NumElements(b))
	var digits [20]byte
	for pos := listpack.First(b); pos != listpack.End; pos = listpack.Next(b, pos) {
		fmt.Printf("  at %d: %q\n", pos, listpack.GetBytes(b, pos, digits[:]))
	}
}

// HTStats implements DEBUG HTSTATS db.
func HTStats(c *command.Ctx) {
	n, ok := c.IntArg(2)
	if !ok {
		return
	}
	space := c.W.Space()
	if n < 0 || n >= int64(space.Databases()) {
		c.Error("ERR Out of range database")
		return
	}
	var keys, expiries tableStats
	space.DB(int(n)).Tables(func(k, e *table.Table, a *arena.Arena) {
		keys.add(k, a)
		expiries.add(e, a)
	})
	text := []byte("[Dictionary HT]\n")
	if keys.entries != 0 {
		text = keys.appendTo(text)
	}
	text = append(text, "[Expires HT]\n"...)
	if expiries.entries != 0 {
		text = expiries.appendTo(text)
	}
	c.Verbatim("txt", text)
}

// HTStatsKey implements DEBUG HTSTATS-KEY key.
func HTStatsKey(c *command.Ctx) {
	k := c.W.Space().Key(c.Args[2])
	e := c.DB.Lookup(c.W, k, keyspace.NoTouch|keyspace.NoNotify|keyspace.NoStats)
	switch {
	case e.IsNil():
		c.Error(command.ErrNoSuchKey)
		return
	case e.Encoding() != e.PlainEncoding():
		types.Expand(c.DB.Arena(k), e)
		c.DB.Compress(c.W, k)
	case e.Encoding() != entry.HashTable && e.Encoding() != entry.HashTableEx && e.Encoding() != entry.SkipList:
		c.Error("ERR The value stored at the specified key is not represented using an hash table")
		return
	}
	var t tableStats
	a := c.DB.Arena(k)
	t.add((*table.Table)(a.Ptr(e.Root())), a)
	c.Verbatim("txt", t.appendTo(nil))
}

// tableStats is a histogram of bucket occupancy. The output uses Redis's terms: a bucket is called a slot, and the
// number of entries in a bucket is called its chain length.
type tableStats struct {
	buckets, entries, overflow int
	lengths                    []int // lengths[n] is the number of buckets with n entries
}

func (t *tableStats) add(tab *table.Table, a *arena.Arena) {
	t.buckets += tab.Buckets()
	t.entries += tab.Len()
	t.overflow += tab.Overflow()
	var refs []arena.Ref
	for i := range tab.Buckets() {
		refs = tab.Bucket(a, i, refs[:0])
		for len(t.lengths) <= len(refs) {
			t.lengths = append(t.lengths, 0)
		}
		t.lengths[len(refs)]++
	}
}

func (t *tableStats) appendTo(b []byte) []byte {
	b = append(b, "Hash table 0 stats (main hash table):\n"...)
	if t.entries == 0 {
		return append(b, "No stats available for empty dictionaries\n"...)
	}
	used := t.buckets - t.lengths[0]
	b = fmt.Appendf(b, " table size: %d\n number of elements: %d\n different slots: %d\n max chain length: %d\n"+
		" avg chain length (counted): %.2f\n avg chain length (computed): %.2f\n overflow buckets: %d\n"+
		" Chain length distribution:\n", t.buckets, t.entries, used, len(t.lengths)-1,
		float64(t.entries)/float64(used), float64(t.entries)/float64(used), t.overflow)
	for length, n := range t.lengths {
		if n != 0 {
			b = fmt.Appendf(b, "   %d: %d (%.2f%%)\n", length, n, 100*float64(n)/float64(t.buckets))
		}
	}
	return b
}
