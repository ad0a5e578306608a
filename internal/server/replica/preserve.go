package replica

import (
	"os"

	"vermilion/internal/base/fsys"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/server/persistence"
)

// preserveBeforeFileLoad counts the keys in the RDB file received from the master, and then calls preserveDataset.
func (c *snapshotLoad) preserveBeforeFileLoad(path string) error {
	defer c.startKeepalive()()
	w := c.replicator.w
	w.Enter()
	ownKeys := c.replicator.engine.Keys()
	w.Leave()
	masterKeys, err := countKeys(c.replicator.engine.FS, path, ownKeys/persistence.ShrinkFactor+1)
	if err != nil {
		return nil // loading the file will report the error
	}
	return c.preserveDataset(masterKeys)
}

// preserveDataset saves the replica's dataset to a separate file before the master's data replaces it. This guards
// against a master that has restarted without its data, so it applies only if the master has far fewer keys and
// persistence is enabled. If preserveDataset returns an error, the caller must keep the current data.
func (c *snapshotLoad) preserveDataset(masterKeys int64) error {
	rp, w := c.replicator, c.replicator.w
	w.Enter()
	ownKeys := rp.engine.Keys()
	needed := ownKeys != 0 && ownKeys >= persistence.ShrinkFactor*masterKeys && rp.persist.PersistenceEnabled()
	dir, dbfilename := rp.cfg.Dir(), rp.cfg.Dbfilename
	w.Leave()
	if !needed {
		return nil
	}
	name := rp.persist.PreservedName(dir, dbfilename)
	rp.persist.CloseGateAfterSnapshots(w, c.ctx)
	if c.ctx.Err() != nil {
		w.OpenAndLeave()
		return nil
	}
	w.ReadClock()
	b := rp.persist.BeginRDB(w, snapshot.Options(rp.cfg, rdb.Version))
	w.OpenAndLeave()
	err := rp.persist.WriteRDB(b, dir, true, func(file *persistence.File) error { return file.Rename(name) })
	rp.persist.EndSnapshot(b, nil)
	if err != nil {
		rp.log.Warningf("The master has %d keys and this replica has %d. Aborting the synchronization, because "+
			"saving the replica's keys failed: %v", masterKeys, ownKeys, err)
		return errNoLink
	}
	rp.log.Warningf("The master has %d keys and this replica has %d. The replica's keys are kept as %s",
		masterKeys, ownKeys, name)
	return nil
}

// countKeys returns the number of keys in an RDB file, up to the given limit.
func countKeys(files fsys.FS, path string, limit int64) (n int64, err error) {
	f, err := files.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return 0, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	r := rdb.NewReader(f, rdb.ReadOptions{NoChecksum: true})
	for n < limit {
		record, err := r.Next()
		switch {
		case err != nil:
			return 0, err
		case record.Kind == rdb.RecordEnd:
			return n, nil
		case record.Streamed: // the file has a value too large to read in one piece, so it is not nearly empty
			return limit, nil
		case record.Kind == rdb.RecordKey:
			n++
		}
	}
	return n, nil
}
