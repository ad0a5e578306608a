package archive

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/layout"
	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/backup/store"
)

// Only the repository decides whether a shard is retired, so any later run can do it.
func TestDepartedShardWaitsForNewOwner(t *testing.T) {
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := store.NewDir(t.TempDir())
	writer, now := repository.NewWriter(dir), time.Now()
	claim := func(shard, node string, slots ...[2]int) {
		now = now.Add(time.Second)
		base := repository.Base{Shard: shard, Position: repository.Position{ID: shard}, Time: now}
		check(writer.PutBase(t.Context(), base, strings.NewReader("unread")))
		claims := []repository.Claim{{Node: node, Slots: slots}}
		check(writer.PutSegment(t.Context(),
			repository.Segment{Shard: shard, ID: shard, From: now, To: now, Claims: claims}, nil))
	}
	repo, err := repository.Open(dir)
	check(nil, err)
	a := &Archiver{Options: Options{Log: slog.New(slog.DiscardHandler)}, shards: map[string]*shard{"a": {name: "a"}}}
	want := func(rivals int64, isKept bool) {
		t.Helper()
		c, err := repo.Catalog(t.Context())
		check(nil, err)
		a.noteRivals(t.Context(), c, a.allShards())
		c, err = repo.Catalog(t.Context())
		check(nil, err)
		isHead := slices.ContainsFunc(c.Heads(), func(h repository.Head) bool { return h.Shard == "b" })
		if isHead != isKept || a.rivals.Load() != rivals {
			t.Errorf("got %d rivals and the heads %v", a.rivals.Load(), c.Heads())
		}
	}
	claim("a", "a", [2]int{1, layout.Slots - 1})
	claim("b", "b", [2]int{0, 0})
	want(1, true)
	claim("b", "")
	want(0, true)
	claim("a", "a", [2]int{0, layout.Slots - 1})
	want(0, false)
}
