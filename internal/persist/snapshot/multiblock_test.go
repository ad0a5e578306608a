package snapshot

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"
	"unsafe"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types"
)

// The tests in this file check that a multi-block type needs nothing but an object.MultiBlock. They use a minimal type,
// a list of fixed-size pages.

const (
	pageSize = 1024
	maxPages = 400
)

// pageListType is the type constant that the tests borrow for page lists.
const pageListType = entry.Suggestions

func registerPageLists(t *testing.T) {
	typ := types.ObjectType(pageListType)
	original := *typ
	t.Cleanup(func() { *typ = original })
	*typ = object.Type{Version: 3, MultiBlock: pageLists{}}
}

// pageList is the root block of a page list.
type pageList struct {
	n     int
	pages [maxPages]arena.Ref
}

func pageListAt(a *arena.Arena, root arena.Ref) *pageList { return (*pageList)(a.Ptr(root)) }

func newPageList(a *arena.Arena) arena.Ref { return types.NewObject(a, int(unsafe.Sizeof(pageList{}))) }

func (l *pageList) page(a *arena.Arena, i int) []byte { return a.View(l.pages[i], pageSize) }

func (l *pageList) append(a *arena.Arena, page []byte) {
	l.pages[l.n] = types.NewPacked(a, page)
	l.n++
}

// pageLists implements object.MultiBlock.
type pageLists struct{}

func (pageLists) Len(a *arena.Arena, root arena.Ref) int        { return pageListAt(a, root).n }
func (pageLists) FreeEffort(a *arena.Arena, root arena.Ref) int { return pageListAt(a, root).n }
func (pageLists) SaveCost(a *arena.Arena, root arena.Ref) int {
	return pageListAt(a, root).n * pageSize
}

func (pageLists) MemoryUsage(a *arena.Arena, root arena.Ref, _ int) int {
	return pageListAt(a, root).n * arena.RoundUp(pageSize)
}

func (pageLists) FreeStep(a *arena.Arena, root arena.Ref, n int) (done bool) {
	l := pageListAt(a, root)
	for range min(n, l.n) {
		l.n--
		a.Free(l.pages[l.n])
	}
	return l.n == 0
}

func (pageLists) BeginCopy(into, _ *arena.Arena, _ arena.Ref) arena.Ref { return newPageList(into) }

func (pageLists) ContinueCopy(step object.CopyStep) (done bool) {
	src, dst := pageListAt(step.From, step.Src), pageListAt(step.Into, step.Dst)
	for dst.n < src.n && step.More() {
		dst.append(step.Into, src.page(step.From, dst.n))
	}
	return dst.n == src.n
}

func (pageLists) Save(a *arena.Arena, root arena.Ref, to object.Writer) {
	l := pageListAt(a, root)
	to.Uint(uint64(l.n))
	for i := range l.n {
		to.Text(l.page(a, i))
	}
}

var errBadPageList = errors.New("malformed page list")

func (p pageLists) Load(a *arena.Arena, from object.BulkReader, _ int, limits object.LoadLimits) (arena.Ref, error) {
	n, err := from.Uint()
	if err != nil || n > maxPages {
		return 0, errBadPageList
	}
	if err := limits.Reserve(int(n+2) * pageSize); err != nil {
		return 0, err
	}
	root := newPageList(a)
	for range n {
		page, err := from.Text()
		if err != nil || len(page) != pageSize {
			p.FreeStep(a, root, maxPages)
			a.Free(root)
			return 0, errBadPageList
		}
		pageListAt(a, root).append(a, page)
	}
	return root, nil
}

func (pageLists) Freeze(a *arena.Arena, root arena.Ref) object.Snapshot {
	return &pageSnapshot{n: pageListAt(a, root).n, preserved: map[int][]byte{}}
}

// pageSnapshot implements object.Snapshot. It saves one page per step.
type pageSnapshot struct {
	n, next   int
	preserved map[int][]byte
	closes    int
}

func (s *pageSnapshot) SaveStep(a *arena.Arena, root arena.Ref, _ int, emit func(func(object.Writer))) (int, bool) {
	if s.next == 0 {
		emit(func(to object.Writer) { to.Uint(uint64(s.n)) })
	}
	page, ok := s.preserved[s.next]
	if !ok {
		page = pageListAt(a, root).page(a, s.next)
	}
	emit(func(to object.Writer) { to.Text(page) })
	s.next++
	return 1, s.next == s.n
}

func (s *pageSnapshot) Close() { s.closes++ }

// clearPage zeroes page i, as a command handler would. It returns the snapshot that is reading the value, or nil.
func clearPage(a *arena.Arena, e entry.Entry, i int) *pageSnapshot {
	page := pageListAt(a, e.Root()).page(a, i)
	s, _ := types.ObjectSnapshot(a, e).(*pageSnapshot)
	if s != nil && i >= s.next && s.preserved[i] == nil {
		s.preserved[i] = bytes.Clone(page)
	}
	clear(page)
	return s
}

// pageFixture is a keyspace with one stripe, in which the key "pages" holds a page list.
type pageFixture struct {
	t       *testing.T
	cfg     *config.Config
	space   *keyspace.Space
	workers []*keyspace.Worker
	db      *keyspace.DB
	key     keyspace.Key
	arena   *arena.Arena
}

func newEmptyPageFixture(t *testing.T) *pageFixture {
	f := &pageFixture{t: t, cfg: config.Defaults()}
	f.space, f.workers = newSpace(t, f.cfg, 1, 2)
	f.db, f.key = f.space.DB(0), f.space.Key([]byte("pages"))
	f.locked(func(*keyspace.Worker) { f.arena = f.db.Arena(f.key) })
	return f
}

func newPageFixture(t *testing.T, n int) *pageFixture {
	registerPageLists(t)
	f := newEmptyPageFixture(t)
	f.locked(func(w *keyspace.Worker) {
		root := newPageList(f.arena)
		for _, page := range testPages(n) {
			pageListAt(f.arena, root).append(f.arena, page)
		}
		f.db.Add(w, f.key, pageListType, entry.Native, root)
	})
	return f
}

func testPages(n int) (pages [][]byte) {
	for i := range n {
		pages = append(pages, bytes.Repeat([]byte{1, byte(i), byte(i >> 8), 1}, pageSize/4))
	}
	return pages
}

// locked calls do with the key's stripe locked.
func (f *pageFixture) locked(do func(w *keyspace.Worker)) {
	w := f.workers[1]
	w.Enter()
	defer w.Leave()
	w.Lock(f.db, []keyspace.Key{f.key})
	defer w.Unlock()
	do(w)
}

// expectPages checks that the page list at root equals testPages(n).
func (f *pageFixture) expectPages(root arena.Ref, n int) {
	f.t.Helper()
	var got [][]byte
	l := pageListAt(f.arena, root)
	for i := range l.n {
		got = append(got, l.page(f.arena, i))
	}
	if !slices.EqualFunc(got, testPages(n), bytes.Equal) {
		f.t.Errorf("the value differs from the original; it has %d pages, want %d", len(got), n)
	}
}

// expectFile checks that an RDB file holds testPages(n).
func expectFile(t *testing.T, file []byte, n int) {
	t.Helper()
	f := newEmptyPageFixture(t)
	if _, err := load(f.space, file, LoadOptions{Cfg: f.cfg, Workers: f.workers}); err != nil {
		t.Fatal(err)
	}
	f.locked(func(*keyspace.Worker) { f.expectPages(f.db.Peek(f.key).Root(), n) })
}

func TestMultiBlockUsageCopyAndFree(t *testing.T) {
	f := newPageFixture(t, maxPages)
	f.locked(func(*keyspace.Worker) {
		a, e := f.arena, f.db.Peek(f.key)
		before := a.Used()
		c := types.BeginCopy(a, a, e)
		steps := 1
		for !c.Step(10, math.MaxInt32) {
			steps++
		}
		if steps != maxPages/10 {
			t.Errorf("copying took %d steps, want %d", steps, maxPages/10)
		}
		copied := c.Partial()
		f.expectPages(copied.Root, maxPages)
		if got, want := types.MemoryUsage(a, e, 5), int(a.Used()-before); got != want {
			t.Errorf("MemoryUsage = %d, want %d", got, want)
		}
		if got := types.FreeEffort(a, e); got != maxPages {
			t.Errorf("FreeEffort = %d, want %d", got, maxPages)
		}
		if types.FreeStep(a, &copied, 10) {
			t.Error("one small step freed the whole value")
		}
		types.FreeDetached(a, copied)
		if a.Used() != before {
			t.Errorf("leaked %d bytes", a.Used()-before)
		}
	})
}

func TestMultiBlockRDBRoundTrip(t *testing.T) {
	for _, n := range []int{0, 3, maxPages} {
		f := newPageFixture(t, n)
		expectFile(t, save(t, f.space, f.workers[0], f.cfg), n)
	}
}

// TestMultiBlockRestoreDoesNotLeak restores a DUMP payload and its truncations, and discards the results.
func TestMultiBlockRestoreDoesNotLeak(t *testing.T) {
	const footerSize = 10
	f := newPageFixture(t, 3)
	f.locked(func(*keyspace.Worker) {
		before := f.arena.Used()
		payload := Dump(f.arena, f.db.Peek(f.key), rdb.WriteOptions{})
		value := payload[:len(payload)-footerSize]
		for _, missing := range []int{0, 1, pageSize} {
			r, err := Restore(f.arena, f.cfg, value[:len(value)-missing], rdb.Version, 0, nil)
			if (err == nil) != (missing == 0) {
				t.Fatalf("%d bytes missing: err = %v", missing, err)
			}
			if err == nil {
				r.Drop()
			}
			if f.arena.Used() != before {
				t.Errorf("%d bytes missing: leaked %d bytes", missing, f.arena.Used()-before)
			}
		}
	})
}

// TestMultiBlockSnapshotIsolation modifies and then deletes a value while a background save is reading it.
func TestMultiBlockSnapshotIsolation(t *testing.T) {
	f := newPageFixture(t, maxPages)
	var reader *pageSnapshot
	cleared := 0
	modify := func(w *keyspace.Worker) {
		e := f.db.Peek(f.key)
		switch {
		case e.IsNil() || !e.Frozen():
		case cleared < 3:
			cleared++
			reader = clearPage(f.arena, e, maxPages-cleared)
		default:
			f.db.Delete(w, f.key, false)
		}
	}
	walker := f.workers[0]
	walker.CloseGate()
	saver := NewSaver(f.space, walker, f.cfg, rdb.Info{}, Options(f.cfg, rdb.Version))
	p := &pacedSaver{Saver: saver, between: func() { f.locked(modify) }}
	walk := f.space.BeginSnapshot(p)
	walker.OpenAndLeave()
	if !walk.Walk(walker) {
		t.Fatal("the snapshot was canceled")
	}
	walk.End(walker)
	if err := p.End(p.write); err != nil {
		t.Fatal(err)
	}
	if reader == nil || len(reader.preserved) != 3 || reader.closes != 1 {
		t.Fatal("the value was not modified during the snapshot, or the snapshot was not closed exactly once")
	}
	expectFile(t, p.file, maxPages)
	f.locked(func(*keyspace.Worker) {
		if f.arena.Used() >= pageSize {
			t.Errorf("%d bytes are in use after the key was deleted", f.arena.Used())
		}
	})
}
