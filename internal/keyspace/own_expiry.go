package keyspace

// A replica leaves it to its master to remove what has expired. If it takes writes of its own clients, the master does
// not know the keys that they have made, so it remembers those to which they gave an expiry, and removes them itself.

// ownKey is a key that a client of a replica has given an expiry.
type ownKey struct {
	db   *DB
	name string
}

const ownChunk = 256 // own keys looked at under one lock

// SetOwnExpiry says whether this server is a replica that takes writes; the gate must be closed.
func (s *Space) SetOwnExpiry(on bool) {
	if s.ownExpiry == on {
		return
	}
	s.ownExpiry = on
	for _, sh := range s.shards {
		sh.own = nil
		if on {
			sh.own = map[ownKey]struct{}{}
		}
	}
}

// noteOwn remembers k, which has got an expiry, if only this server can know of it.
func (db *DB) noteOwn(w *Worker, k Key) {
	if w.s.ownExpiry && !w.Obeys && !w.Quiet {
		db.shardOf(k).own[ownKey{db, string(k.Name)}] = struct{}{}
	}
}

// OwnExpiries is how many keys a replica has to remove itself; the gate must be closed.
func (s *Space) OwnExpiries() (n int) {
	for _, sh := range s.shards {
		n += len(sh.own)
	}
	return n
}

// ExpireOwn removes those keys whose time has come, or some of them. The worker must be outside the gate.
func (s *Space) ExpireOwn(w *Worker) {
	for i := range s.shards {
		w.Enter()
		if !s.ownExpiry {
			w.Leave()
			return
		}
		w.Now = s.Now().UnixMilli()
		w.LockShard(i)
		s.expireOwn(w, s.shards[i])
		w.Unlock()
		w.Leave()
	}
}

func (s *Space) expireOwn(w *Worker, sh *Shard) {
	left := ownChunk
	for id := range sh.own { // in another order each time
		left--
		if left < 0 {
			return
		}
		k := s.Key([]byte(id.name))
		e, p := id.db.find(k)
		switch {
		case e.IsNil() || !e.HasExpiry():
			delete(sh.own, id)
		case id.db.expired(w, e):
			id.db.expire(w, k, e, p)
			delete(sh.own, id)
		}
	}
}
