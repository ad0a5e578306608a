package pod

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"vermilion/internal/base/fsys"
)

// Files in the server's directory that record the progress of a pod.
const (
	// syncedMark says that the server has been a member of its Raft group.
	syncedMark = "redis-pod.synced"
	// removedMark says that the server has been removed from its Raft group, or that the group has left its cluster.
	removedMark = "redis-pod.removed"
	// layoutRecord has the values with which the volume was written, and without which its data is misread.
	layoutRecord = "redis-pod.layout"
)

// prepareVolume returns nil if a server may start on the volume.
func (p *pod) prepareVolume() error {
	name, _ := os.Hostname()
	held, _ := os.ReadFile(filepath.Join(p.configDir, "diagnostic")) // it exists only in that mode
	if names := strings.Fields(string(held)); slices.Contains(names, name) || slices.Contains(names, "all") {
		return errors.New("the server is not started, because of diagnosticMode")
	}
	if err := p.checkLayout(); err != nil || p.retire == "" {
		return err
	}
	// Once appendonly is on again, the server would load this file, and lose all writes of the meantime.
	return p.retireDir(p.retire, "outdated")
}

// layout returns what layoutRecord must say for this pod.
func (p *pod) layout() (string, error) {
	text, err := os.ReadFile(filepath.Join(p.configDir, "layout"))
	checksum := sha256.Sum256([]byte(p.client.password))
	return strings.ReplaceAll(string(text), "${NODE_PASSWORD}", fmt.Sprintf("checksum %x", checksum[:4])), err
}

// checkLayout compares the pod's values with those on the volume. It records them on a new volume.
func (p *pod) checkLayout() error {
	recorded, err := os.ReadFile(filepath.Join(p.dir, layoutRecord))
	if errors.Is(err, fs.ErrNotExist) {
		return acceptLayout(p, nil)
	}
	layout, layoutErr := p.layout()
	if err = errors.Join(err, layoutErr); err != nil || layout == string(recorded) {
		return err
	}
	return fmt.Errorf("the volume was written with %q, but the pod has %q. Go back to the old values, "+
		"or run 'redis-pod accept' in this container at the risk of losing data", recorded, layout)
}

// acceptLayout records the pod's values on the volume.
func acceptLayout(p *pod, _ []string) error {
	layout, err := p.layout()
	if err != nil {
		return err
	}
	return replaceFile(filepath.Join(p.dir, layoutRecord), layout)
}

// retireDir renames a directory, if it exists, to a name that no earlier one has.
func (p *pod) retireDir(name, reason string) error {
	for n := 1; ; n++ {
		from, to := filepath.Join(p.dir, name), filepath.Join(p.dir, fmt.Sprint(name, ".", reason, "-", n))
		switch err := os.Rename(from, to); {
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err == nil:
			p.log.Warn("renamed a directory that the server no longer uses", "from", from, "to", to)
			return fsys.SyncFile(fsys.OS, p.dir)
		case !errors.Is(err, fs.ErrExist):
			return err
		}
	}
}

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
	manifests = slices.DeleteFunc(manifests, func(path string) bool { return strings.Contains(path, ".outdated-") })
	return len(snapshots)+len(manifests) > 0
}
