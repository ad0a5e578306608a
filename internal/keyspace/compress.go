package keyspace

// CompressLoaded compresses the string that a loader has just stored at k, whatever its idle time. It does nothing if
// value-compression is off or k does not hold a string that shrinks. The entry may move, so the caller must not use it
// afterwards. k's shard must be locked.
func (db *DB) CompressLoaded(w *Worker, k Key) {}
