package replica

import (
	"os"

	"vermilion/internal/base/fsys"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/server/persistence"
)

// preserveBeforeFileLoad calls preserveDataset with the number of keys in the master's RDB file at path.
func (c *snapshotLoad) preserveBeforeFileLoad(path string) error {
	w := c.replicator.w
	w.Enter()
	own := c.replicator.Keys(w)
	w.Leave()
	coming, err := countKeys(c.replicator.FS, path, own/persistence.ShrinkFactor+1)
	if err != nil {
		return nil // loading the file will report the error
	}
	return c.preserveDataset(coming)
}

// preserveDataset saves the replica's dataset to a separate file before the master's data replaces it. It does so only
// if persistence is enabled and the master has far fewer keys; coming is the master's key count. If it returns an
// error, the caller must keep the current data.
func (c *snapshotLoad) preserveDataset(coming int64) error {
	defer c.startKeepalive()()
	u, w := c.replicator, c.replicator.w
	w.Enter()
	own := u.Keys(w)
	needed := own != 0 && own >= persistence.ShrinkFactor*coming && u.persist.PersistenceEnabled()
	dir, dbfilename := u.Cfg.Dir(), u.Cfg.Dbfilename
	w.Leave()
	if !needed {
		return nil
	}
	name := u.persist.PreservedName(dir, dbfilename)
	u.persist.CloseGateAfterSnapshots(w, c.ctx)
	if c.ctx.Err() != nil {
		w.OpenAndLeave()
		return nil
	}
	w.Now = u.Space.Now().UnixMilli()
	o := snapshot.Options(u.Cfg, rdb.Version)
	b := u.persist.BeginSnapshot(snapshot.NewSaver(u.Space, w, u.Cfg, u.persist.FileInfo(), o))
	w.OpenAndLeave()
	err := u.persist.WriteRDB(b, dir, true, func(file *persistence.File) error { return file.Rename(name) })
	u.persist.EndSnapshot(b)
	if err != nil {
		u.Log.Warningf("The master has %d keys and this replica %d, which can't be saved before they are replaced: %v", coming, own, err)
		return errNoLink
	}
	u.Log.Warningf("The master has %d keys and this replica %d. They are kept as %s", coming, own, name)
	return nil
}

// countKeys returns the number of keys in an RDB file. It stops counting at limit.
func countKeys(files fsys.FS, path string, limit int64) (n int64, err error) {
	f, err := files.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	r := rdb.NewReader(f, rdb.ReadOptions{NoChecksum: true})
	for n < limit {
		record, err := r.Next()
		switch {
		case err != nil:
			return 0, err
		case record.Kind == rdb.RecordEnd:
			return n, nil
		case record.Streamed: // a file with a large value does not count as nearly empty
			return limit, nil
		case record.Kind == rdb.RecordKey:
			n++
		}
	}
	return n, nil
}
