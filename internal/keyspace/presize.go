package keyspace

import "math/bits"

// bucketsPerLoadedKey is how many buckets Presize adds to a table at most. A table thus has its final size after a
// twentieth of its keys, and a wrong size hint costs at most 128 bytes for each key and table.
const bucketsPerLoadedKey = 2

// Presize grows the tables of k's partition toward their share of a database with the given numbers of keys and of keys
// with an expiry. That saves rehashing the keys which are added later. It is called after k has been added, with k
// locked. The numbers need not be true, because each call allocates only a little. When all keys have been added, the
// caller must call TrimTables.
func (db *DB) Presize(k Key, keys, expires uint64) {
	p, a := db.partition(k), db.arena(k)
	totals := &db.counts[db.s.StripeOf(k)].tables
	for kind, entries := range [numTableKinds]uint64{keyTable: keys, expiryTable: expires} {
		t, share := p.table(tableKind(kind)), entries>>bits.TrailingZeros(uint(db.s.partitions))
		oldBytes := t.BucketBytes()
		for i := 0; i < bucketsPerLoadedKey && t.GrowToward(a, share, db.s.hash); i++ {
		}
		totals[kind].bytes += t.BucketBytes() - oldBytes
	}
}

// TrimTables shrinks the tables of a stripe, which must be locked, if Presize has made them too large for their keys.
func (db *DB) TrimTables(stripe int) {
	a, totals := db.s.stripes[stripe].a, &db.counts[stripe].tables
	for i := stripe; i < len(db.partitions); i += len(db.s.stripes) {
		for kind := range numTableKinds {
			t := db.partitions[i].table(kind)
			oldBytes := t.BucketBytes()
			t.Trim(a)
			totals[kind].bytes += t.BucketBytes() - oldBytes
		}
	}
}
