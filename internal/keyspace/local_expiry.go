package keyspace

// A replica leaves it to its master to remove what has expired. If it takes writes of its own clients, the master does
// not know the keys that they have made, so it remembers those to which they gave an expiry, and removes them itself.

// localKey is a key that a client of a replica has given an expiry.
type localKey struct {
	db   *DB
	name string
}

const localExpiryBatch = 256 // own keys looked at under one lock

// SetLocalExpiry says whether this server is a replica that takes writes; the gate must be closed.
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

// trackLocalExpiry remembers k, which has got an expiry, if only this server can know of it.
func (db *DB) trackLocalExpiry(w *Worker, k Key) {
	if w.s.localExpiry && !w.FromMaster && !w.NoEvents {
		db.shardOf(k).localExpiries[localKey{db, string(k.Name)}] = struct{}{}
	}
}

// LocalExpiries is how many keys a replica has to remove itself; the gate must be closed.
func (s *Space) LocalExpiries() (n int) {
	for _, sh := range s.shards {
		n += len(sh.localExpiries)
	}
	return n
}

// ExpireLocal removes those keys whose time has come, or some of them. The worker must be outside the gate.
func (s *Space) ExpireLocal(w *Worker) {
	for i := range s.shards {
		w.Enter()
		if !s.localExpiry {
			w.Leave()
			return
		}
		w.Now = s.Now().UnixMilli()
		w.LockShard(i)
		s.expireLocal(w, s.shards[i])
		w.Unlock()
		w.Leave()
	}
}

func (s *Space) expireLocal(w *Worker, sh *Shard) {
	left := localExpiryBatch
	for id := range sh.localExpiries { // in another order each time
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
