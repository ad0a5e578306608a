package command

import (
	"bytes"
	"slices"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// A propagated command is replayed by servers with other clocks, hash seeds, encodings and settings, perhaps years
// later. It must have the same effect on all of them. Two rules ensure that:
//
//   - Handlers see the state of their server only through the methods in this file, which hide it from a replayed
//     command. TestHandlersUseNoLocalState in package archtest lists the exceptions.
//   - A handler whose result depends on such state, or on the order of a hash table, propagates its effect instead of
//     its command; see Ctx.Rewrite.
//
// Outside a Raft group, a few commands propagate less, as in Redis; see needsExactCopies.
//
// TestReplay in test/crossfeature checks the outcome for every command.

// Now returns the Unix time in milliseconds. It does not change during a command.
//
// For a command from the Raft log it returns 0, because a leader logs only absolute times. Other masters and old
// append-only files can contain relative times, so their commands do get the time.
func (c *Ctx) Now() int64 {
	if c.FromRaftLog {
		return 0
	}
	return c.W.Now
}

// accessTime is like Now, but always returns the server's time. It is only for recording when something was last used,
// which may differ between servers.
func (c *Ctx) accessTime() int64 { return c.W.Now }

// likeValkey reports whether to behave as Valkey does where Valkey and Redis differ. It is false for a replayed
// command, whose parser must accept the syntax of both.
func (c *Ctx) likeValkey() bool { return c.Cfg.Compatibility == config.ValkeyCompatible && !c.MustObey }

// isReplayed reports whether another server has run the command before: it comes from a master, a log or an import. It
// must then have the effect that it had there, even if a client's command would now be refused, or do better.
func (c *Ctx) isReplayed() bool { return c.MustObey || c.W.ImportSource }

// needsExactCopies reports whether the server is in a Raft group, whose nodes compare their data and treat any
// difference as damage. An ordinary replica may differ in details that are costly to keep equal.
func (c *Ctx) needsExactCopies() bool { return c.Cfg.RaftGroup != "" }

// SkipsChecksum reports whether a payload is accepted regardless of its checksum. A follower accepts whatever its
// leader has accepted.
func (c *Ctx) SkipsChecksum() bool { return c.Payloads.SkipChecksum || c.FromRaftLog }

// replaySparseMax is the value of hll-sparse-max-bytes for replayed commands, which is the default in all servers.
const replaySparseMax = 3000

// sparseMax returns the size in bytes above which a HyperLogLog becomes dense. Unlike other encodings, this one is
// visible to commands, because a HyperLogLog is a string.
func (c *Ctx) sparseMax() int {
	if c.MustObey {
		return replaySparseMax
	}
	return c.Cfg.HllSparseMaxBytes
}

// streamSettings returns the idempotency settings of a new stream. Redis does not propagate them, so a replica has to
// use its own configuration. A follower uses the defaults, and its leader logs any others.
func (c *Ctx) streamSettings() types.IdempotencySettings {
	if c.FromRaftLog {
		return types.DefaultIdempotency
	}
	return types.IdempotencySettings{Seconds: c.Cfg.StreamIdmpDuration, Entries: c.Cfg.StreamIdmpMaxsize}
}

// createsPaths reports whether JSON writes create missing paths. Redis propagates such writes unchanged, so a replica
// has to use its own configuration. A leader logs their results.
func (c *Ctx) createsPaths() bool {
	return c.Cfg.JsonAutoCreateDeepPaths == config.DeepPathsYes && !c.FromRaftLog
}

// masterMayCreatePaths reports whether the command comes from a master that may or may not create missing paths.
func (c *Ctx) masterMayCreatePaths() bool {
	return c.FromRedis812 && c.Cfg.JsonAutoCreateDeepPaths == config.DeepPathsUnset
}

// maySwap reports whether two databases may exchange their keys. A client must not expose protected ones to eviction,
// but what another server has done is done, also if an import replays it.
func (c *Ctx) maySwap(a, b *keyspace.DB) bool {
	return c.isReplayed() || c.Cfg.Protects(a.Index) == c.Cfg.Protects(b.Index)
}

// maxArgsPerRewrite is the maximum number of elements in one command of rewriteAsValue. It is even, so that pairs stay
// together.
const maxArgsPerRewrite = 1024

// rewriteAsValue propagates the new value of k instead of the command that has computed it: a DEL, and then add, such
// as RPUSH, with the elements as its arguments.
//
// DEL would remove a key's protection from eviction, and adding BLESS would make a Redis replica reject the whole
// transaction. A protected key is therefore replaced with RESTORE, which keeps the protection.
func (c *Ctx) rewriteAsValue(k keyspace.Key, add []byte, elements [][]byte) {
	if c.DB.Blessed(k) {
		elements = c.rewriteAsFirstElement(k, add, elements)
	} else {
		c.Rewrite(delWord, k.Name)
	}
	for chunk := range slices.Chunk(elements, maxArgsPerRewrite) {
		c.Rewrite(append([][]byte{add, k.Name}, chunk...)...)
	}
}

// rewriteAsFirstElement is like rewriteAsValue for the first element of a protected list, hash or sorted set, and
// returns the arguments of the other elements. RESTORE creates only a placeholder, because a payload with real elements
// could exceed proto-max-bulk-len.
func (c *Ctx) rewriteAsFirstElement(k keyspace.Key, add []byte, elements [][]byte) (rest [][]byte) {
	t := c.DB.Peek(k).Type()
	first, placeholder := elements[:1], zeroWord
	remove := [][]byte{[]byte("LPOP"), k.Name}
	switch t {
	case entry.Hash:
		first, placeholder = elements[:2], nameOtherThan(elements[0])
		remove = [][]byte{[]byte("HDEL"), k.Name, placeholder}
	case entry.ZSet:
		first, placeholder = elements[:2], nameOtherThan(elements[1])
		remove = [][]byte{[]byte("ZREM"), k.Name, placeholder}
	}
	c.Rewrite([]byte("RESTORE"), k.Name, zeroWord, singletonPayload(t, placeholder), []byte("REPLACE"))
	c.Rewrite(append([][]byte{add, k.Name}, first...)...)
	c.Rewrite(remove...)
	return elements[len(first):]
}

func nameOtherThan(name []byte) []byte {
	if bytes.Equal(name, zeroWord) {
		return oneWord
	}
	return zeroWord
}

// singletonPayload returns the RESTORE payload of a list, hash or sorted set with one element.
func singletonPayload(t entry.Type, element []byte) []byte {
	w := rdb.NewWriter(nil, rdb.WriteOptions{})
	begin := func(t rdb.Type) {
		w.Type(t)
		w.Len(1)
		w.String(element)
	}
	switch t {
	case entry.Hash:
		begin(rdb.TypeHash)
		w.String(zeroWord)
	case entry.ZSet:
		begin(rdb.TypeZSet2)
		w.Score(0)
	default:
		begin(rdb.TypeList)
	}
	return rdb.AppendFooter(w.Take(), 0, rdb.VersionMin)
}
