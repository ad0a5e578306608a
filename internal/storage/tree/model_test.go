package tree

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"

	"vermilion/internal/storage/arena"
	"vermilion/internal/testutil/campaign"
)

// key returns the key of a test item. The hint is only its upper bits, so that hints tie.
func key(a *arena.Arena, r arena.Ref) *uint64 { return (*uint64)(unsafe.Pointer(a.Ptr(r))) }

const tieBits = 5

func keyHint(a *arena.Arena, r arena.Ref) uint64 { return *key(a, r) >> tieBits }

func compareTo(k uint64) Compare {
	return func(a *arena.Arena, r arena.Ref) int { return cmp.Compare(k, *key(a, r)) }
}

func newArena(t testing.TB) *arena.Arena {
	a, err := arena.New(arena.MaxSize)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := a.Release(); err != nil {
			t.Error(err)
		}
	})
	return a
}

// smallNodes shrinks the nodes, so that a few items make a tall tree.
func smallNodes(t testing.TB) {
	saved := shapes
	t.Cleanup(func() { shapes = saved })
	shapes = [4]shape{
		makeShape(leafHeader, refSize, 64),
		makeShape(leafHeader, 2*refSize, 128),
		makeShape(innerHeader, 20, 160),
		makeShape(innerHeader, 28, 208),
	}
}

// model pairs a tree with a sorted slice of its expected contents.
type model struct {
	a     *arena.Arena
	tree  Tree
	items []Item
	keyed bool // if false, items are ordered by position only
	hint  Hint
}

func newModel(t testing.TB, f Form, keyed bool) *model {
	m := &model{a: newArena(t), tree: New(f), keyed: keyed}
	if keyed {
		m.hint = keyHint
	}
	return m
}

func (m *model) make(k uint64, weight uint32) Item {
	if m.tree.form == Plain {
		weight = 1
	}
	it := Item{m.a.Alloc(8), weight}
	*key(m.a, it.Ref) = k
	return it
}

// search returns the index of the first item whose key is at least k, and whether that key equals k.
func (m *model) search(k uint64) (i int, found bool) {
	return slices.BinarySearchFunc(m.items, k, func(it Item, k uint64) int { return cmp.Compare(*key(m.a, it.Ref), k) })
}

func (m *model) rank(i int) (rank uint64) {
	for _, it := range m.items[:i] {
		rank += uint64(it.Weight)
	}
	return rank
}

// checkCursor returns an error unless c is on item i, or at the end if i is the length.
func (m *model) checkCursor(c Cursor, i int) error {
	end := m.tree.AtEnd(m.a, &c)
	switch {
	case end != (i == len(m.items)):
		return fmt.Errorf("at the end %v, want item %d of %d", end, i, len(m.items))
	case !end && m.tree.Item(m.a, &c) != m.items[i]:
		return fmt.Errorf("on item %v, want %v, number %d", m.tree.Item(m.a, &c), m.items[i], i)
	case !end && m.tree.Ref(m.a, &c) != m.items[i].Ref:
		return fmt.Errorf("on ref %v, want %v, number %d", m.tree.Ref(m.a, &c), m.items[i], i)
	case m.tree.Index(m.a, &c) != i:
		return fmt.Errorf("index %d, want %d", m.tree.Index(m.a, &c), i)
	case m.tree.Rank(m.a, &c) != m.rank(i):
		return fmt.Errorf("rank %d of item %d, want %d", m.tree.Rank(m.a, &c), i, m.rank(i))
	}
	return nil
}

// check compares the whole tree with the model.
func (m *model) check() error {
	var order func(x, y arena.Ref) int
	if m.keyed {
		order = func(x, y arena.Ref) int { return cmp.Compare(*key(m.a, x), *key(m.a, y)) }
	}
	if err := m.tree.Check(m.a, order, m.hint); err != nil {
		return err
	}
	if m.tree.Len() != len(m.items) || m.tree.Weight() != m.rank(len(m.items)) {
		return fmt.Errorf("%d items of weight %d, want %d of %d", m.tree.Len(), m.tree.Weight(), len(m.items), m.rank(len(m.items)))
	}
	i := 0
	m.tree.Walk(m.a, func(it Item) bool {
		i++
		return it == m.items[i-1]
	})
	if i != len(m.items) {
		return fmt.Errorf("item %d of %d differs or is missing", i, len(m.items))
	}
	if used := m.a.Used(); used != int64(m.tree.Bytes()+8*len(m.items)) {
		return fmt.Errorf("the arena has %d bytes in use, the tree has %d and its items %d", used, m.tree.Bytes(), 8*len(m.items))
	}
	return m.a.Check()
}

// step runs operation op, with x and y selecting its position and size.
func (m *model) step(op byte, x, y uint16) error {
	t, a := &m.tree, m.a
	switch op % 14 {
	case 0, 1, 2:
		return m.insert(x, y)
	case 3:
		return m.append(int(y)%64, x)
	case 4:
		return m.prepend(int(y)%64, x)
	case 5, 6:
		return m.delete(x, int(y)%8+1)
	case 7:
		return m.deleteRange(x, y)
	case 8:
		return m.find(x)
	case 9:
		return m.steps(x, int(y)%200)
	case 10:
		return m.setWeight(x, uint32(y))
	case 11:
		return m.replace(x)
	case 12:
		if y%8 != 0 {
			return m.at(x)
		}
		i := 0
		*t = m.rebuild(func() Item { i++; return m.items[i-1] })
		return nil
	default:
		n := len(m.items)
		done := t.FreeStep(a, int(y)%40, m.free)
		m.items = m.items[:t.Len()]
		if n-t.Len() > int(y)%40 || done != (t.Len() == 0) {
			return fmt.Errorf("a step of %d freed %d of %d items, done %v", y%40, n-t.Len(), n, done)
		}
		return nil
	}
}

func (m *model) free(it Item) { m.a.Free(it.Ref) }

func (m *model) rebuild(next func() Item) Tree {
	m.tree.Clear(m.a, nil)
	return Build(m.a, m.tree.form, len(m.items), next, m.hint)
}

func (m *model) insert(x, y uint16) error {
	if !m.keyed {
		i := int(x) % (len(m.items) + 1)
		it := m.make(uint64(x), uint32(y)%200)
		c := m.tree.AtIndex(m.a, i)
		if i > 0 && y%2 == 0 {
			c = m.tree.AtIndex(m.a, i-1)
			m.tree.InsertAfter(m.a, &c, it, nil)
		} else {
			m.tree.InsertBefore(m.a, &c, it, nil)
		}
		m.items = slices.Insert(m.items, i, it)
		return m.checkCursor(c, i)
	}
	k := uint64(x)
	i, found := m.search(k)
	c, ok := m.tree.Find(m.a, k>>tieBits, compareTo(k))
	if ok != found {
		return fmt.Errorf("find %d: %v, want %v", k, ok, found)
	}
	if found {
		return m.checkCursor(c, i)
	}
	it := m.make(k, uint32(y)%200)
	if y%2 == 0 {
		m.tree.InsertBefore(m.a, &c, it, m.hint)
	} else {
		c = m.tree.Insert(m.a, it, compareTo(k), m.hint)
	}
	m.items = slices.Insert(m.items, i, it)
	return m.checkCursor(c, i)
}

func (m *model) append(n int, x uint16) error {
	for range n {
		k := uint64(1 << 20)
		if len(m.items) > 0 {
			k = max(k, *key(m.a, m.items[len(m.items)-1].Ref)+uint64(x)%50+1)
		}
		it := m.make(k, uint32(x)%100)
		m.tree.Append(m.a, it, m.hint)
		m.items = append(m.items, it)
	}
	return m.checkCursor(m.tree.Last(m.a), max(len(m.items)-1, 0))
}

func (m *model) prepend(n int, x uint16) error {
	for range n {
		k := uint64(1 << 19)
		if len(m.items) > 0 {
			k = min(k, *key(m.a, m.items[0].Ref)-1)
		}
		if m.keyed && len(m.items) > 0 && *key(m.a, m.items[0].Ref) == 0 {
			return nil
		}
		it := m.make(k, uint32(x)%100)
		m.tree.Prepend(m.a, it, m.hint)
		m.items = slices.Insert(m.items, 0, it)
	}
	return m.checkCursor(m.tree.First(m.a), 0)
}

// delete removes n consecutive items with one cursor, and frees each before or after its removal.
func (m *model) delete(x uint16, n int) error {
	i := int(x) % (len(m.items) + 1)
	c := m.tree.AtIndex(m.a, i)
	for ; n > 0 && i < len(m.items); n-- {
		it := m.items[i]
		if n%2 == 0 {
			m.free(it)
		}
		m.tree.Delete(m.a, &c, m.hint)
		if n%2 != 0 {
			m.free(it)
		}
		m.items = slices.Delete(m.items, i, i+1)
		if err := m.checkCursor(c, i); err != nil {
			return err
		}
	}
	return nil
}

func (m *model) deleteRange(x, y uint16) error {
	from := int(x) % (len(m.items) + 1)
	n := int(y) % (len(m.items) - from + 1)
	if y%4 != 0 {
		n = min(n, 40)
	}
	if x%4 == 0 {
		for _, it := range m.items[from : from+n] {
			m.free(it)
		}
		m.tree.DeleteRange(m.a, from, n, m.hint, nil)
	} else {
		i := from
		inOrder := true
		m.tree.DeleteRange(m.a, from, n, m.hint, func(it Item) {
			inOrder = inOrder && it == m.items[i]
			i++
			m.free(it)
		})
		if !inOrder || i != from+n {
			return fmt.Errorf("deleting %d items from %d on: in order %v, up to %d", n, from, inOrder, i)
		}
	}
	m.items = slices.Delete(m.items, from, from+n)
	return nil
}

func (m *model) find(x uint16) error {
	if !m.keyed {
		return m.at(x)
	}
	k := uint64(x)
	if i := int(x) % (len(m.items) + 1); x%2 == 0 && i < len(m.items) {
		k = *key(m.a, m.items[i].Ref)
	}
	i, found := m.search(k)
	c, ok := m.tree.Find(m.a, k>>tieBits, compareTo(k))
	if ok != found {
		return fmt.Errorf("find %d: %v, want %v", k, ok, found)
	}
	if found {
		if err := m.checkCursor(c, i); err != nil {
			return fmt.Errorf("find %d: %w", k, err)
		}
	}
	if err := m.checkCursor(m.tree.SeekGE(m.a, k>>tieBits, compareTo(k)), i); err != nil {
		return fmt.Errorf("seek >= %d: %w", k, err)
	}
	if found {
		i++
	}
	if err := m.checkCursor(m.tree.SeekGT(m.a, k>>tieBits, compareTo(k)), i); err != nil {
		return fmt.Errorf("seek > %d: %w", k, err)
	}
	return m.group(k >> tieBits)
}

// group seeks a key that compares equal to all items with the given hint.
func (m *model) group(hint uint64) error {
	same := func(a *arena.Arena, r arena.Ref) int { return cmp.Compare(hint, keyHint(a, r)) }
	from, _ := m.search(hint << tieBits)
	if err := m.checkCursor(m.tree.SeekGE(m.a, hint, same), from); err != nil {
		return fmt.Errorf("seek >= group %d: %w", hint, err)
	}
	to, _ := m.search((hint + 1) << tieBits)
	if err := m.checkCursor(m.tree.SeekGT(m.a, hint, same), to); err != nil {
		return fmt.Errorf("seek > group %d: %w", hint, err)
	}
	return nil
}

// steps moves a cursor n items forward and back again.
func (m *model) steps(x uint16, n int) error {
	i := int(x) % (len(m.items) + 1)
	c := m.tree.AtIndex(m.a, i)
	for range n {
		if ok := m.tree.Next(m.a, &c); ok != (i+1 < len(m.items)) {
			return fmt.Errorf("next of item %d of %d: %v", i, len(m.items), ok)
		}
		i = min(i+1, len(m.items))
		if err := m.checkCursor(c, i); err != nil {
			return err
		}
	}
	for range n + 5 {
		if ok := m.tree.Prev(m.a, &c); ok != (i > 0) {
			return fmt.Errorf("prev of item %d of %d: %v", i, len(m.items), ok)
		}
		i = max(i-1, 0)
		if err := m.checkCursor(c, i); err != nil {
			return err
		}
	}
	return nil
}

func (m *model) setWeight(x uint16, w uint32) error {
	if m.tree.form == Plain || len(m.items) == 0 {
		return nil
	}
	i := int(x) % len(m.items)
	switch {
	case w%5 == 0:
		w <<= 16 // so that sums exceed 32 bits
	case w%2 == 0:
		w %= 4 // usually a decrease
	}
	c := m.tree.AtIndex(m.a, i)
	m.tree.SetWeight(m.a, &c, w)
	m.items[i].Weight = w
	return m.checkCursor(c, i)
}

// replace moves an item to another block, and changes its key if the order allows.
func (m *model) replace(x uint16) error {
	if len(m.items) == 0 {
		return nil
	}
	i := int(x) % len(m.items)
	old := m.items[i].Ref
	k := *key(m.a, old)
	if m.keyed && i+1 < len(m.items) {
		k = *key(m.a, m.items[i+1].Ref) - 1
	}
	it := m.make(k, m.items[i].Weight)
	m.a.Free(old)
	c := m.tree.AtIndex(m.a, i)
	m.tree.Replace(m.a, &c, it.Ref, m.hint)
	m.items[i] = it
	return m.checkCursor(c, i)
}

func (m *model) at(x uint16) error {
	if m.tree.Weight() == 0 {
		c, _ := m.tree.At(m.a, uint64(x))
		return m.checkCursor(c, len(m.items))
	}
	rank := uint64(x) * 7919 * (m.tree.Weight()/5e8 + 1) % m.tree.Weight()
	i, left := 0, rank
	for ; left >= uint64(m.items[i].Weight); i++ {
		left -= uint64(m.items[i].Weight)
	}
	c, offset := m.tree.At(m.a, rank)
	if uint64(offset) != left {
		return fmt.Errorf("rank %d: offset %d, want %d", rank, offset, left)
	}
	if err := m.checkCursor(c, i); err != nil {
		return fmt.Errorf("rank %d: %w", rank, err)
	}
	for _, within := range []uint32{0, m.items[i].Weight - 1} { // at the boundaries between items
		c, offset := m.tree.At(m.a, m.rank(i)+uint64(within))
		if offset != within {
			return fmt.Errorf("item %d has offset %d, want %d", i, offset, within)
		}
		if err := m.checkCursor(c, i); err != nil {
			return err
		}
	}
	c, _ = m.tree.At(m.a, m.tree.Weight())
	return m.checkCursor(c, len(m.items))
}

// kinds lists the tree configurations of sorted sets, lists and streams, plus one that no type uses.
var kinds = []struct {
	name  string
	form  Form
	keyed bool
}{{"plain keyed", Plain, true}, {"weighted", Weighted, false}, {"weighted keyed", Weighted, true}, {"plain", Plain, false}}

func TestModel(t *testing.T) {
	for _, small := range []bool{true, false} {
		for _, kind := range kinds {
			t.Run(fmt.Sprintf("%s/small=%v", kind.name, small), func(t *testing.T) {
				limit := 4000
				if small {
					smallNodes(t)
					limit = 1000
				}
				m := newModel(t, kind.form, kind.keyed)
				rng := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
				highest, maxItems, sum := uint8(0), 0, 0
				for i := range 2000 {
					op, x, y := byte(rng.Uint32()), uint16(rng.Uint32()), uint16(rng.Uint32())
					if (op%14 == 7 && y%4 == 0 && i%16 != 0) || (op%14 == 13 && i%8 != 0) {
						op = 3 // otherwise the tree would never grow large
					}
					if len(m.items) > limit {
						op = 7 // otherwise the full comparison takes too long
					}
					if err := m.step(op, x, y); err != nil {
						t.Fatalf("step %d, op %d %d %d: %v", i, op%14, x, y, err)
					}
					if err := m.check(); err != nil {
						t.Fatalf("after step %d, op %d %d %d: %v", i, op%14, x, y, err)
					}
					highest, maxItems, sum = max(highest, m.tree.depth), max(maxItems, len(m.items)), sum+len(m.items)
				}
				t.Logf("up to %d items, %d on average, up to %d levels of inner nodes", maxItems, sum/2000, highest)
				if (small && highest < 3) || highest < 1 {
					t.Errorf("only %d levels of inner nodes, too few for a meaningful test", highest)
				}
			})
		}
	}
}

func FuzzSteps(f *testing.F) {
	rng := rand.New(rand.NewPCG(3, 4))
	for kind := range kinds {
		seed := []byte{byte(kind)}
		for range 200 {
			seed = binary.LittleEndian.AppendUint64(seed, rng.Uint64())
		}
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, steps []byte) {
		if len(steps) == 0 || len(steps) > 5000 {
			return
		}
		smallNodes(t)
		kind := kinds[steps[0]%uint8(len(kinds))]
		m := newModel(t, kind.form, kind.keyed)
		for s := steps[1:]; len(s) >= 5; s = s[5:] {
			if err := m.step(s[0], binary.LittleEndian.Uint16(s[1:]), binary.LittleEndian.Uint16(s[3:])); err != nil {
				t.Fatal(err)
			}
			if err := m.check(); err != nil {
				t.Fatal(err)
			}
		}
	})
}
