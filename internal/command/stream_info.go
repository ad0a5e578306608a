package command

import (
	"math"
	"math/bits"

	"vermilion/internal/types"
)

// existingStream returns the stream at c.Keys[0]. If the key is missing or has the wrong type, it replies with an
// error.
func (c *Ctx) existingStream() (s types.Stream, ok bool) {
	if s, ok = c.streamToRead(0); ok && s.IsNil() {
		c.Error(ErrNoSuchKey)
		return s, false
	}
	return s, ok
}

// xinfoStream implements XINFO STREAM key [FULL [COUNT count]].
func xinfoStream(c *Ctx) {
	s, ok := c.existingStream()
	if !ok {
		return
	}
	full, count := len(c.Args) > 3, int64(10)
	switch n := len(c.Args); {
	case full && n != 4 && n != 6, full && !c.Is(3, "full"), n == 6 && !c.Is(4, "count"):
		c.WrongSubcommandArity()
		return
	case n == 6:
		if count, ok = c.IntArg(5); !ok {
			return
		}
		if count < 0 {
			count = 10
		}
	}
	if count == 0 {
		count = math.MaxInt64
	}
	if !c.allowPlainEntries(s, types.StreamID{}, newEntries, false, count) {
		return
	}
	pairs := 10 + idempotencyPairs
	if full {
		pairs--
	}
	if c.likeValkey() {
		pairs -= idempotencyPairs
	}
	c.Map(pairs)
	info := s.Info()
	c.BulkString("length")
	c.Int(int64(info.Length))
	c.BulkString("radix-tree-keys")
	c.Int(int64(s.Packs()))
	c.BulkString("radix-tree-nodes")
	c.Int(radixNodes(s))
	c.BulkString("last-generated-id")
	c.replyID(info.Last)
	c.BulkString("max-deleted-entry-id")
	c.replyID(info.MaxDeleted)
	c.BulkString("entries-added")
	c.Int(int64(info.Added))
	c.BulkString("recorded-first-entry-id")
	c.replyID(info.First)
	c.replyIdempotency(s)
	if full {
		c.replyFullInfo(s, count)
		return
	}
	c.BulkString("groups")
	c.Int(int64(s.Groups()))
	c.BulkString("first-entry")
	c.replyEdgeEntry(s, false)
	c.BulkString("last-entry")
	c.replyEdgeEntry(s, true)
}

// idempotencyPairs is the number of name-value pairs that replyIdempotency writes.
const idempotencyPairs = 6

// replyIdempotency writes the idempotency fields of XINFO STREAM, except in Valkey mode.
func (c *Ctx) replyIdempotency(s types.Stream) {
	if c.likeValkey() {
		return
	}
	settings := s.IdempotencySettings()
	producers, records, added, duplicates := s.IdempotencyCounts(c.Now())
	for _, pair := range [...]struct {
		name string
		n    int64
	}{
		{"idmp-duration", int64(settings.Seconds)}, {"idmp-maxsize", int64(settings.Entries)},
		{"pids-tracked", int64(producers)}, {"iids-tracked", int64(records)},
		{"iids-added", int64(added)}, {"iids-duplicates", int64(duplicates)},
	} {
		c.BulkString(pair.name)
		c.Int(pair.n)
	}
}

// replyEdgeEntry replies with the first or last entry, or with null if the stream is empty.
func (c *Ctx) replyEdgeEntry(s types.Stream, last bool) {
	if it := s.Range(types.StreamID{}, newEntries, last); it.Next() {
		c.replyEntry(&it.Entry)
	} else {
		c.Null()
	}
}

// replyFullInfo writes the entries and groups of XINFO STREAM FULL. Each list of entries or pending entries is limited
// to count items.
func (c *Ctx) replyFullInfo(s types.Stream, count int64) {
	c.BulkString("entries")
	c.replyEntries(s, types.StreamID{}, newEntries, false, count)
	c.BulkString("groups")
	c.Array(s.Groups())
	s.EachGroup(func(g types.Group) {
		if c.likeValkey() {
			c.Map(7)
		} else {
			c.Map(8)
		}
		c.BulkString("name")
		c.Bulk(g.Name())
		c.replyGroupProgress(g)
		c.BulkString("pel-count")
		c.Int(int64(g.Len()))
		if !c.likeValkey() {
			c.BulkString("nacked-count")
			c.Int(int64(g.Released()))
		}
		c.BulkString("pending")
		c.replyPending(g.PendingFrom(types.StreamID{}), count, true)
		c.BulkString("consumers")
		c.Array(g.Consumers())
		g.EachConsumer(func(consumer types.Consumer) {
			c.Map(5)
			c.BulkString("name")
			c.Bulk(consumer.Name())
			c.BulkString("seen-time")
			c.Int(consumer.Seen())
			c.BulkString("active-time")
			c.Int(consumer.Active())
			c.BulkString("pel-count")
			c.Int(int64(consumer.Len()))
			c.BulkString("pending")
			c.replyPending(consumer.PendingFrom(types.StreamID{}), count, false)
		})
	})
}

// replyPending replies with up to count pending entries. If withConsumer is true, it includes the name of each entry's
// consumer.
func (c *Ctx) replyPending(it types.PendingIterator, count int64, withConsumer bool) {
	mark, n := c.Mark(), 0
	for ; int64(n) < count && !c.replyOverLimit() && it.Next(); n++ {
		if withConsumer {
			c.Array(4)
			c.replyID(it.ID())
			c.Bulk(it.Owner())
		} else {
			c.Array(3)
			c.replyID(it.ID())
		}
		c.Int(it.Delivered())
		c.Int(int64(it.Count()))
	}
	c.SetArray(mark, n)
}

// replyGroupProgress writes a group's last-delivered-id, entries-read and lag fields.
func (c *Ctx) replyGroupProgress(g types.Group) {
	c.BulkString("last-delivered-id")
	c.replyID(g.Last())
	c.BulkString("entries-read")
	c.replyIntOrNull(g.EntriesRead(), g.EntriesRead() >= 0)
	c.BulkString("lag")
	c.replyIntOrNull(g.Lag(c.likeValkey()))
}

// replyIntOrNull replies with n if ok is true, and otherwise with null.
func (c *Ctx) replyIntOrNull(n int64, ok bool) {
	if ok {
		c.Int(n)
	} else {
		c.Null()
	}
}

func xinfoGroups(c *Ctx) {
	s, ok := c.existingStream()
	if !ok {
		return
	}
	c.Array(s.Groups())
	s.EachGroup(func(g types.Group) {
		c.Map(6)
		c.BulkString("name")
		c.Bulk(g.Name())
		c.BulkString("consumers")
		c.Int(int64(g.Consumers()))
		c.BulkString("pending")
		c.Int(int64(g.Len()))
		c.replyGroupProgress(g)
	})
}

func xinfoConsumers(c *Ctx) {
	s, ok := c.existingStream()
	if !ok {
		return
	}
	g := s.Group(c.Args[3])
	if g.IsNil() {
		c.noSuchGroup()
		return
	}
	c.Array(g.Consumers())
	g.EachConsumer(func(consumer types.Consumer) {
		inactive := int64(-1)
		if active := consumer.Active(); active != -1 {
			inactive = c.Now() - active
		}
		c.Map(4)
		c.BulkString("name")
		c.Bulk(consumer.Name())
		c.BulkString("pending")
		c.Int(int64(consumer.Len()))
		c.BulkString("idle")
		c.Int(max(c.Now()-consumer.Seen(), 0))
		c.BulkString("inactive")
		c.Int(inactive)
	})
}

func xinfoHelp(c *Ctx) {
	c.Help(
		"CONSUMERS <key> <group>",
		"Describe the consumers of a group.",
		"GROUPS <key>",
		"Describe the groups of a stream.",
		"STREAM <key> [FULL [COUNT <count>]]",
		"Describe a stream. FULL adds entries, groups, consumers and pending entries, at most <count> per list.",
	)
}

// radixNodes returns the radix-tree-nodes field of XINFO STREAM. This server does not store streams in a radix tree
// (rax), so radixNodes computes how many nodes Redis's tree would have for s. That tree has one key per listpack,
// namely the ID of the listpack's first entry, which Redis calls the master ID. radixNodes counts the nodes for the
// first 4096 keys and extrapolates to the rest.
//
// The tree has one node per branching point, one per compressed path, and one leaf per key.
func radixNodes(s types.Stream) int64 {
	const maxSampled = 4096
	const keyLen = 16
	var last types.StreamID
	// forks holds the depths, in ascending order, of the branching points on the path to the previous key.
	forks := make([]int, 0, keyLen)
	nodes, keys := int64(0), 0
	countPath := func(from, to int) { // counts the compressed path over depths [from, to), if any
		if from < to {
			nodes++
		}
	}
	// branchAt records that the next key differs from the previous key at the given depth. Keys arrive in order, so the
	// previous key's path below that depth cannot branch any more, and its nodes are counted now.
	branchAt := func(depth int) {
		below := keyLen
		for len(forks) > 0 && forks[len(forks)-1] > depth {
			fork := forks[len(forks)-1]
			countPath(fork+1, below)
			below, forks = fork, forks[:len(forks)-1]
		}
		if len(forks) == 0 || forks[len(forks)-1] < depth {
			forks = append(forks, depth)
			nodes++
		}
		countPath(depth+1, below)
	}
	s.Masters(func(id types.StreamID) bool {
		if keys > 0 {
			equalBits := bits.LeadingZeros64(id.Ms ^ last.Ms)
			if id.Ms == last.Ms {
				equalBits += bits.LeadingZeros64(id.Seq ^ last.Seq)
			}
			branchAt(equalBits / 8)
		}
		last = id
		keys++
		return keys < maxSampled
	})
	if keys == 0 {
		return 1
	}
	below := keyLen
	for i := len(forks) - 1; i >= 0; i-- {
		countPath(forks[i]+1, below)
		below = forks[i]
	}
	countPath(0, below)
	return nodes*int64(s.Packs())/int64(keys) + int64(s.Packs())
}
