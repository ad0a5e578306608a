package keyspace

// A replica normally leaves the deletion of expired keys to its master. However, the master never sees the writes that
// clients make directly on a writable replica. The replica therefore tracks the keys on which its own clients have set
// an expiry, and deletes those keys itself.

// localKey is a key whose expiry was set by a client of a writable replica.
type localKey struct {
	db   *DB
	name string
}

const localExpiryBatch = 256 // keys examined per lock acquisition

// SetLocalExpiry enables or disables the tracking of locally set expiries. The gate must be held exclusively.
func (s *Space) SetLocalExpiry(on bool) {
	if s.localExpiry == on {
		return
	}
	s.localExpiry = on
	for _, sh := range s.shards {
		sh.localExpiries = nil
		if on {
			sh.localExpiries = map[localKey]struct{}{}
		}
	}
}

// trackLocalExpiry records that k has been given an expiry, unless the expiry came from the master or is being loaded
// from a file.
func (db *DB) trackLocalExpiry(w *Worker, k Key) {
	if w.s.localExpiry && !w.FromMaster && !w.NoEvents {
		db.shardOf(k).localExpiries[localKey{db, string(k.Name)}] = struct{}{}
	}
}

// LocalExpiries returns the number of tracked keys. It locks the shards one at a time.
func (s *Space) LocalExpiries(w *Worker) (n int) {
	s.readShards(w, func(i int) { n += len(s.shards[i].localExpiries) })
	return n
}

// ExpireLocal examines a sample of the tracked keys in each shard and deletes the expired ones. w must be outside the
// gate.
func (s *Space) ExpireLocal(w *Worker) {
	for i := range s.shards {
		w.Enter()
		if !s.localExpiry {
			w.Leave()
			return
		}
		w.ReadClock()
		w.LockShard(i)
		s.expireLocal(w, s.shards[i])
		w.Unlock()
		w.Leave()
	}
}

func (s *Space) expireLocal(w *Worker, sh *Shard) {
	left := localExpiryBatch
	for id := range sh.localExpiries { // map iteration order makes this a random sample
		left--
		if left < 0 {
			return
		}
		k := s.Key([]byte(id.name))
		e, p := id.db.find(k)
		switch {
		case e.IsNil() || !e.HasExpiry():
			delete(sh.localExpiries, id)
		case id.db.expired(w, e):
			id.db.expire(w, k, e, p)
			delete(sh.localExpiries, id)
		}
	}
}
