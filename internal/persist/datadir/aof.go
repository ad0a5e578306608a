package datadir

// This file keeps the record true about the append-only file.

// PrepareRewrite must be called before a rewrite replaces the AOF, which would otherwise look like a restore. isInUse
// is true if the AOF has been getting all writes.
func (d *Dir) PrepareRewrite(isInUse bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := &d.record
	if isInUse {
		r.AOF.First, r.SyncedAOF = identity{}, 0
		return d.write()
	}
	r.AOF = aofFiles{}
	r.setOrder(Unordered)
	return d.writeOrRemove()
}

// RecordAOF describes an AOF that this server has loaded or written. paths is the result of aof.Set.Paths, and isInUse
// is true if the AOF gets all further writes. Unless order is Unordered, it replaces the Order of the RDB file. The
// files must not be replaced during the call.
func (d *Dir) RecordAOF(paths []string, isInUse bool, order Order) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.claim(); err != nil {
		return err
	}
	d.noteRDB()
	r, found := &d.record, listAOF(d.FS, paths)
	r.AOF, r.SyncedAOF, d.aofPaths = aofFiles{found.first.identity, found.size}, 0, paths
	if isInUse {
		r.AOF.Size = growing
	}
	if order != Unordered {
		r.setOrder(order)
	}
	return d.write()
}

// AOFIsInUse reports whether the record says that an AOF gets all writes.
func (d *Dir) AOFIsInUse() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.record.AOF.Size == growing
}

// OutdateAOF is called when the AOF lacks a write that no other file gets either. It then no longer counts as the later
// file, or else a server that has become a cache would load it at every start.
func (d *Dir) OutdateAOF() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r := &d.record; d.ownsJournal && r.RDB.Order == AOFIsLater {
		r.RDB.Order, r.NextRDB.Order = Unordered, Unordered
		return d.writeOrRemove()
	}
	return nil
}
