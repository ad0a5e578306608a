package keyspace

import (
	"vermilion/internal/base/invariants"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
	"vermilion/internal/types"
)

// MemoryUsage is the number of bytes that k takes: its entry, its value, of which about samples elements are measured,
// and its share of the tables that name it. Expired keys count while they are there; ok is false if there is no key.
func (db *DB) MemoryUsage(k Key, samples int) (bytes int, ok bool) {
	if invariants.Enabled {
		db.holderMustCoverKey(k)
	}
	e, p := db.find(k)
	if e.IsNil() {
		return 0, false
	}
	a, part := db.arena(k), db.partition(k)
	bytes = a.Size(p.Ref()) + types.MemoryUsage(a, e, samples) + tableShare(a, &part.keys)
	if e.HasExpiry() {
		bytes += tableShare(a, &part.expires.Table)
	}
	if e.Type() != entry.String && e.Volatile() {
		bytes += tableShare(a, &db.elementIndex(k).Table)
	}
	return bytes, true
}

// tableShare is the part of a table's memory that falls to each of its entries. The few entries of a table that could
// have many more do not answer for all of it.
func tableShare(a *arena.Arena, t *table.Table) int {
	const halfEmpty = 16 // bytes for each entry then
	return min((t.Bytes(a)+t.Len()-1)/t.Len(), halfEmpty)
}
