// Package catalog versions the definitions of indexes, aliases and dictionaries, so that the masters of a cluster can
// determine which of two definitions is newer. It does no I/O and does not interpret definitions.
//
// A catalog is a last-writer-wins map from names to definitions. Each change gets a [Version] from a hybrid logical
// clock (Kulkarni et al. 2014), and a drop leaves a tombstone. [Reconcile] merges the catalogs of all masters.
//
// # Tombstone garbage collection
//
// Each node has a horizon, which is the version up to which it has discarded its tombstones. A node may raise its
// horizon only when it has every live definition of the cluster up to that version. The horizon can then stand in for
// the discarded tombstones: if a node has no entry for a name, any definition of that name with a version up to the
// node's horizon must have been dropped.
//
// # FLUSHALL
//
// FLUSHALL empties one master, while the other masters still need their indexes. It therefore leaves no tombstones,
// which would drop the indexes on all masters. Instead, it counts as that master's vote to drop the definitions. Once
// all masters with slots have voted, the entries that are older than all the votes are dropped.
package catalog

import (
	"encoding/binary"
	"hash/fnv"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// Version orders the changes to a catalog. It is approximately the time of the change in Unix nanoseconds. 0 means no
// version.
type Version uint64

// After returns a new version that is greater than v, even if the wall clock is behind. A random increment makes it
// unlikely that two nodes choose the same version.
func After(v Version, now time.Time) Version {
	return max(v, Version(max(0, now.UnixNano()))) + 1 + rand.N[Version](1<<16)
}

// ContentVersion derives a version from the text of a definition that has no version, such as one loaded from a Redis
// RDB file. The version is the same on all nodes with that definition, and is older than any version that [After]
// returns. A longer definition gets a newer version: FT.ALTER and FT.SYNUPDATE only add to a definition, so the longer
// of two is presumably the later one.
func ContentVersion(content string) Version {
	sum := fnv.New32a()
	sum.Write([]byte(content))
	const maxLength = 1 << 24 // limits the result to a time in 1972, so that it is older than any real version
	return Version(min(len(content), maxLength))<<32 + Version(sum.Sum32()) + 1
}

// Key identifies an entry. Indexes and aliases share one namespace, and dictionaries have another.
type Key struct {
	Name       string
	Dictionary bool
}

// Stamp describes the last change to a key.
type Stamp struct {
	Version Version
	Dropped bool // the entry is a tombstone
}

// supersedes reports whether s takes precedence over other. A tombstone supersedes a live entry of the same version.
func (s Stamp) supersedes(other Stamp) bool {
	return s.Version > other.Version || (s.Version == other.Version && s.Dropped && !other.Dropped)
}

// hash returns the contribution of one entry to the checksum of a catalog.
func hash(k Key, s Stamp) uint64 {
	head := binary.LittleEndian.AppendUint64(nil, uint64(s.Version))
	head = append(head, byte(flagsOf(&Entry{Key: k, Stamp: s})))
	sum := fnv.New64a()
	sum.Write(head)
	sum.Write([]byte(k.Name))
	return sum.Sum64()
}

// Summary describes a catalog in constant space.
type Summary struct {
	Live, Dropped uint64  // checksums of the live entries and of the tombstones
	Clock         Version // the greatest version that the node has seen
	Horizon       Version // tombstones up to this version have been discarded
	Flushed       Version // value of Clock at the last FLUSHALL, which is the node's vote; 0 if there is no valid vote
	JustFlushed   bool    // the FLUSHALL is so recent that the client is probably about to flush the other masters
}

// Digest returns a checksum of all entries.
func (s Summary) Digest() uint64 { return s.Live + s.Dropped }

const (
	// maxTombstones is the number of tombstones above which the older half is discarded.
	maxTombstones = 1024
	// voteLifetime is how long the vote of a FLUSHALL is valid. Suppose that all masters but one were flushed long ago,
	// and that the remaining master is now removed from the cluster. Without this limit, the old votes would become
	// unanimous and drop all indexes.
	voteLifetime = 10 * time.Minute
	// flushGrace is how long Summary.JustFlushed stays set after a FLUSHALL.
	flushGrace = 5 * time.Second
	// entryBytes is the approximate size of an entry, excluding its name.
	entryBytes = 64
)

// Catalog holds the stamps of one node. The zero value is empty. It is not safe for concurrent writes.
type Catalog struct {
	stamps     map[Key]Stamp
	summary    Summary
	flushedAt  time.Time
	tombstones int
	bytes      int64
}

// Summary returns the summary of the catalog at time now.
func (c *Catalog) Summary(now time.Time) Summary {
	s, age := c.summary, now.Sub(c.flushedAt)
	if age > voteLifetime {
		s.Flushed = 0
	}
	s.JustFlushed = s.Flushed != 0 && age < flushGrace
	return s
}

// Bytes returns an estimate of the catalog's memory.
func (c *Catalog) Bytes() int64 { return c.bytes }

// Get returns the stamp of a key, or the zero Stamp.
func (c *Catalog) Get(k Key) Stamp { return c.stamps[k] }

// All returns all stamps, in no particular order.
func (c *Catalog) All() iter.Seq2[Key, Stamp] { return maps.All(c.stamps) }

// Accepts reports whether a stamp from another node is newer than this catalog's state for the key.
func (c *Catalog) Accepts(k Key, s Stamp) bool {
	if local, ok := c.stamps[k]; ok {
		return s.supersedes(local)
	}
	return s.Version > c.summary.Horizon
}

// Set replaces the stamp of a key.
func (c *Catalog) Set(k Key, s Stamp) {
	c.Delete(k)
	if c.stamps == nil {
		c.stamps = map[Key]Stamp{}
	}
	c.stamps[k] = s
	c.updateTotals(k, s, 1)
	c.summary.Clock = max(c.summary.Clock, s.Version)
}

// Delete removes the stamp of a key without leaving a tombstone.
func (c *Catalog) Delete(k Key) {
	if s, ok := c.stamps[k]; ok {
		delete(c.stamps, k)
		c.updateTotals(k, s, -1)
	}
}

// updateTotals adds an entry to the checksums and counters, or subtracts it if sign is -1.
func (c *Catalog) updateTotals(k Key, s Stamp, sign int) {
	c.bytes += int64(sign * (entryBytes + len(k.Name)))
	if s.Dropped {
		c.summary.Dropped += uint64(sign) * hash(k, s)
		c.tombstones += sign
	} else {
		c.summary.Live += uint64(sign) * hash(k, s)
	}
}

// SetHorizon sets the horizon and discards the tombstones up to it. The catalog must contain every live entry of the
// cluster up to the horizon, because a missing entry would count as dropped.
func (c *Catalog) SetHorizon(horizon Version) {
	c.summary.Horizon, c.summary.Clock = horizon, max(c.summary.Clock, horizon)
	for k, s := range c.stamps {
		if s.Dropped && s.Version <= horizon {
			c.Delete(k)
		}
	}
}

// Prune raises the horizon if there are too many tombstones, and reports whether it did. The catalog must contain every
// live entry of the cluster, because an entry that is missing below the horizon counts as dropped.
func (c *Catalog) Prune() bool {
	if c.tombstones <= maxTombstones {
		return false
	}
	versions := make([]Version, 0, c.tombstones)
	for _, s := range c.stamps {
		if s.Dropped {
			versions = append(versions, s.Version)
		}
	}
	slices.Sort(versions)
	c.SetHorizon(max(c.summary.Horizon, versions[len(versions)-maxTombstones/2]))
	return true
}

// Flush removes all entries and votes to drop them on all nodes. It also resets the horizon, because the absence of a
// name from this catalog no longer means that the name was dropped.
func (c *Catalog) Flush(now time.Time) {
	*c = Catalog{summary: Summary{Clock: c.summary.Clock, Flushed: c.summary.Clock}, flushedAt: now}
}

// WithdrawVote cancels the vote of an earlier Flush.
func (c *Catalog) WithdrawVote() { c.summary.Flushed = 0 }

// ForgetDrops removes all state that could cause another node to drop an entry: the tombstones, the horizon and the
// vote.
func (c *Catalog) ForgetDrops() {
	c.SetHorizon(c.summary.Clock)
	c.summary.Horizon = 0
	c.WithdrawVote()
}
