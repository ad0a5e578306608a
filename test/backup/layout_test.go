package backup

import (
	"encoding/json"
	"io/fs"
	"os"
	"regexp"
	"testing"
	"time"

	format "vermilion/internal/tools/backup/repository"
)

// busyFlags make the program take bases and merge segments every few seconds. It does not prune.
var busyFlags = []string{"--base-interval", "3s", "--merge-interval", "2s", "--retain", "0"}

// What the program logs.
var (
	storeFailure = regexp.MustCompile(`cannot write to the repository`)
	spoolFull    = regexp.MustCompile(`spool is full`)
)

// timeResolution is more than the precision of a restore to a time.
const timeResolution = 50 * time.Millisecond

// objectsWhere returns the names of the objects that satisfy keep.
func (r *repository) objectsWhere(keep func(format.Object) bool) (names []string) {
	fs.WalkDir(os.DirFS(r.dir), ".", func(name string, _ fs.DirEntry, _ error) error {
		if o, ok := format.ParseName(name); ok && keep(o) {
			names = append(names, name)
		}
		return nil
	})
	return names
}

func (r *repository) objects() []string {
	return r.objectsWhere(func(format.Object) bool { return true })
}

func (r *repository) bases() []string {
	return r.objectsWhere(func(o format.Object) bool { return o.Kind == format.KindBase })
}

// segmentBefore returns the name of the segment that has the last byte before p.
func (r *repository) segmentBefore(p position) string {
	r.t.Helper()
	names := r.objectsWhere(func(o format.Object) bool {
		return o.ID == p.id && o.Start < p.offset && p.offset <= o.End
	})
	if len(names) != 1 {
		r.t.Fatalf("%s is in the segments %q", p, names)
	}
	return names[0]
}

func decode(t *testing.T, text []byte, v any) {
	t.Helper()
	if err := json.Unmarshal(text, v); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
}
