package replica

import (
	"os"

	"vermilion/internal/base/fsys"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/server/persistence"
)

// keepBefore is keepOwn for the master's data in a file.
func (c *dataCopy) keepBefore(path string) error {
	w := c.up.w
	w.Enter()
	own := c.up.Keys(w)
	w.Leave()
	coming, err := countKeys(c.up.FS, path, own/persistence.MuchLess+1)
	if err != nil {
		return nil // loading the file will tell what is wrong with it
	}
	return c.keepOwn(coming)
}

// keepOwn saves the data of a replica before that of its master takes its place, if the master has much less and the
// server has persistence. The master has coming keys. After an error the data that is here has to stay.
func (c *dataCopy) keepOwn(coming int64) error {
	defer c.stayAlive()()
	u, w := c.up, c.up.w
	w.Enter()
	own := u.Keys(w)
	needed := own != 0 && own >= persistence.MuchLess*coming && u.persist.SavesItself()
	dir, dbfilename := u.Cfg.Dir(), u.Cfg.Dbfilename
	w.Leave()
	if !needed {
		return nil
	}
	name := u.persist.KeptName(dir, dbfilename)
	u.persist.CloseGateAfterSnapshots(w, c.ctx)
	if c.ctx.Err() != nil {
		w.OpenAndLeave()
		return nil
	}
	w.Now = u.Space.Now().UnixMilli()
	o := snapshot.Options(u.Cfg, rdb.Version)
	b := u.persist.BeginSnapshot(snapshot.NewSaver(u.Space, w, u.Cfg, u.persist.FileInfo(), o))
	w.OpenAndLeave()
	err := u.persist.WriteRDB(b, dir, true, func(file *persistence.File) error { return file.Name(name) })
	u.persist.EndSnapshot(b)
	if err != nil {
		u.Log.Warningf("The master has %d keys and this replica %d, which can't be saved before they are replaced: %v", coming, own, err)
		return errNoLink
	}
	u.Log.Warningf("The master has %d keys and this replica %d. They are kept as %s", coming, own, name)
	return nil
}

// countKeys is the number of keys in an RDB file, or some number from limit on if there are so many.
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
		case record.Streamed: // a file with a large value is no empty one
			return limit, nil
		case record.Kind == rdb.RecordKey:
			n++
		}
	}
	return n, nil
}
