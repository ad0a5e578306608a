package pod

import (
	"io/fs"
	"os"
	"path/filepath"

	"vermilion/internal/base/fsys"
)

// Empty files in the server's directory that record the progress of a pod.
const (
	// syncedMark says that the server has been a member of its Raft group. In a cluster, it says that the server has
	// had slots, or has copied a master.
	syncedMark = "redis-pod.synced"
	// fillingMark says that the server is the master of a new shard that does not have its share of the slots yet.
	fillingMark = "redis-pod.filling"
	// noAOFMark says that the server has last been started with appendonly no.
	noAOFMark = "redis-pod.no-aof"
)

func (p *pod) hasMark(name string) bool { return fsys.IsRegular(fsys.OS, filepath.Join(p.dir, name)) }

func (p *pod) setMark(name string) error {
	if p.hasMark(name) {
		return nil
	}
	if err := os.WriteFile(filepath.Join(p.dir, name), nil, 0o600); err != nil {
		return err
	}
	return fsys.SyncFile(fsys.OS, p.dir)
}

func (p *pod) remove(names ...string) error {
	for _, name := range names {
		if err := os.Remove(filepath.Join(p.dir, name)); err != nil && !os.IsNotExist(err) {
			return err
		}
	}
	return nil
}

// hasDataFiles reports whether the directory has a snapshot or an append-only file.
func (p *pod) hasDataFiles() bool {
	snapshots, _ := fs.Glob(os.DirFS(p.dir), "*.rdb") // fails only for a bad pattern
	manifests, _ := fs.Glob(os.DirFS(p.dir), "*/*.manifest")
	return len(snapshots)+len(manifests) > 0
}
