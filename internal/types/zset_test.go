package types

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/testutil/campaign"
)

// zsetModel pairs a sorted set with a sorted reference slice.
type zsetModel struct {
	t      testing.TB
	a      *arena.Arena
	z      ZSet
	empty  int64 // bytes in use without the sorted set
	limits ZSetLimits
	want   []scored
	big    bool // the sorted set has exceeded the listpack limits
}

type scored struct {
	member string
	score  float64
}

func compareScored(x, y scored) int {
	return cmp.Or(cmp.Compare(x.score, y.score), strings.Compare(x.member, y.member))
}

func newZSetModel(t testing.TB, l ZSetLimits) *zsetModel {
	a, err := arena.New(arena.MaxSize)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Release() })
	return addZSetModel(t, a, l)
}

// addZSetModel creates an additional sorted set in arena a.
func addZSetModel(t testing.TB, a *arena.Arena, l ZSetLimits) *zsetModel {
	shape := entry.Shape{Type: entry.ZSet, Encoding: entry.Listpack, KeyLen: 1}
	e := shape.Init(a, a.Alloc(shape.Size()), []byte("k"))
	m := &zsetModel{t: t, a: a, z: ZSetOf(a, e), empty: a.Used(), limits: l}
	enc, root := NewZSet(a, nil, l)
	e.SetRoot(root)
	e.SetEncoding(enc)
	m.big = enc == entry.SkipList
	return m
}

func (m *zsetModel) index(member string) int {
	return slices.IndexFunc(m.want, func(s scored) bool { return s.member == member })
}

func (m *zsetModel) add(member string, score float64, flags ZAddFlags) {
	m.t.Helper()
	raw := []byte(member)
	nowMs, result := m.z.Add(raw, score, flags, m.limits)
	clear(raw) // the sorted set must have stored a copy
	want := m.expected(member, score, flags)
	if result != want.result || (result != ZAddNothing && result != ZAddNaN && nowMs != want.now) {
		m.t.Fatalf("Add(%q, %g, %b) = %g, %d, want %g, %d", member, score, flags, nowMs, result, want.now, want.result)
	}
	if result == ZAddAdded || result == ZAddUpdated {
		if i := m.index(member); i >= 0 {
			m.want = slices.Delete(m.want, i, i+1)
		}
		i, _ := slices.BinarySearchFunc(m.want, scored{member, nowMs}, compareScored)
		m.want = slices.Insert(m.want, i, scored{member, nowMs})
		m.big = m.big || (result == ZAddAdded && (len(member) > m.limits.Value || len(m.want) > m.limits.Entries))
	}
}

// expected returns the result that Add should have according to Redis's documentation.
func (m *zsetModel) expected(member string, score float64, flags ZAddFlags) (want struct {
	now    float64
	result ZAddResult
}) {
	i := m.index(member)
	want.now = score
	switch exists := i >= 0; {
	case score != score:
		want.result = ZAddNaN
	case !exists && flags&ZAddXX != 0, exists && flags&ZAddNX != 0:
		want.result = ZAddNothing
	case !exists:
		want.result = ZAddAdded
	default:
		old := m.want[i].score
		if flags&ZAddIncr != 0 {
			want.now += old
		}
		switch {
		case want.now != want.now:
			want.result = ZAddNaN
		case flags&ZAddGT != 0 && !(want.now > old), flags&ZAddLT != 0 && !(want.now < old):
			want.result = ZAddNothing
		case want.now == old:
			want.result = ZAddSame
		default:
			want.result = ZAddUpdated
		}
	}
	return want
}

func (m *zsetModel) remove(member string) {
	i := m.index(member)
	if removed := m.z.Remove([]byte(member)); removed != (i >= 0) {
		m.t.Fatalf("Remove(%q) = %t, but the member was there: %t", member, removed, i >= 0)
	}
	if i >= 0 {
		m.want = slices.Delete(m.want, i, i+1)
	}
}

func (m *zsetModel) removeRange(from, to int) {
	m.z.RemoveRange(from, to)
	m.want = slices.Delete(m.want, from, to)
}

func (m *zsetModel) visited(it ZSetIterator) (all []scored) {
	for it.Next() {
		all = append(all, scored{string(it.Member()), it.Score()})
	}
	return all
}

// check compares the results of all read operations with the model, and verifies the memory accounting.
func (m *zsetModel) check() {
	m.t.Helper()
	if err := m.a.Check(); err != nil {
		m.t.Fatal(err)
	}
	if m.z.isListpack() == m.big {
		m.t.Fatalf("encoding %v with %d members, too large once: %t", m.z.e.Encoding(), len(m.want), m.big)
	}
	if m.z.Len() != len(m.want) {
		m.t.Fatalf("Len() = %d, want %d", m.z.Len(), len(m.want))
	}
	if got := m.visited(m.z.Members()); !slices.Equal(got, m.want) {
		m.t.Fatalf("the sorted set is\n%v, want\n%v", got, m.want)
	}
	backward := m.visited(m.z.Range(0, len(m.want), true))
	slices.Reverse(backward)
	if !slices.Equal(backward, m.want) {
		m.t.Fatalf("sorted set in reverse order = %v, want %v", backward, m.want)
	}
	for i, s := range m.want {
		if score, ok := m.z.Score([]byte(s.member)); !ok || score != s.score {
			m.t.Fatalf("Score(%q) = %g, %t, want %g", s.member, score, ok, s.score)
		}
		if rank, ok := m.z.Rank([]byte(s.member)); !ok || rank != i {
			m.t.Fatalf("Rank(%q) = %d, %t, want %d", s.member, rank, ok, i)
		}
	}
	if _, ok := m.z.Score([]byte("no such member")); ok {
		m.t.Fatal("found a member that was never added")
	}
	if _, ok := m.z.Rank([]byte("no such member")); ok {
		m.t.Fatal("got a rank for a member that was never added")
	}
	m.checkMemory()
}

func (m *zsetModel) checkMemory() {
	m.t.Helper()
	used := m.a.Used() - m.empty
	if m.z.isListpack() {
		b := m.z.pack()
		if err := listpack.Validate(b, true); err != nil {
			m.t.Fatal(err)
		}
		if room := m.a.Size(m.z.e.Root()); int64(room) != used || room > 2*len(b)+8 {
			m.t.Fatalf("a listpack of %d bytes has a block of %d, %d bytes are in use", len(b), room, used)
		}
		return
	}
	root := m.z.root()
	inOrder := func(x, y arena.Ref) int {
		m1 := zmemberAt(m.a, x)
		return compareMember(m.a, y, *m1.score(), m1.bytes())
	}
	if err := root.order.Check(m.a, inOrder, scoreHint); err != nil {
		m.t.Fatal(err)
	}
	if root.members.Len() != root.order.Len() {
		m.t.Fatalf("%d members in the table, %d in the tree", root.members.Len(), root.order.Len())
	}
	for _, s := range m.want {
		used -= int64(arena.RoundUp(zmemberSize(len(s.member))))
	}
	used -= int64(m.a.Size(m.z.e.Root()) + root.order.Bytes() + root.members.Bytes(m.a))
	if used != 0 {
		m.t.Fatalf("%d bytes in use in addition to root, table, tree and members", used)
	}
	if got := MemoryUsage(m.a, m.z.e, math.MaxInt); got != int(m.a.Used()-m.empty) {
		m.t.Fatalf("MemoryUsage() = %d, %d bytes are in use", got, m.a.Used()-m.empty)
	}
}

func (m *zsetModel) free() {
	m.t.Helper()
	Free(m.a, m.z.e)
	if m.a.Used() != m.empty {
		m.t.Fatalf("leaked %d bytes", m.a.Used()-m.empty)
	}
}

// zsetMember maps a byte to a member. The members include integers, strings that resemble integers, and the lengths at
// which a block's header grows.
func zsetMember(b byte) string {
	if b < 120 {
		return fmt.Sprint((int64(b) - 60) << (b % 50))
	}
	special := []string{"", "a", "b", "ab", "007", "\x00", "\xff\xff", strings.Repeat("m", 64), strings.Repeat("m", 65),
		strings.Repeat("l", 254), strings.Repeat("l", 255), strings.Repeat("l", 300)}
	if b < 150 {
		return special[int(b)%len(special)]
	}
	return fmt.Sprint("member:", b)
}

// zsetScore maps a byte to a score. Small scores are frequent, so that many members tie.
func zsetScore(b byte) float64 {
	special := []float64{math.Inf(1), math.Inf(-1), math.Copysign(0, -1), 0.1, -0.1, 1e20, -1e20, 1 << 53, 1<<62 + 1<<20,
		5e-324, 17e-300, math.MaxFloat64, 3.0000000000000004, math.NaN()}
	if i := int(b) - 200; i >= 0 {
		return special[i%len(special)]
	}
	return float64(b%16) - 8
}

// run interprets ops as operations of three bytes each.
func (m *zsetModel) run(ops []byte) {
	for ; len(ops) >= 3; ops = ops[3:] {
		member := zsetMember(ops[1])
		switch op := ops[0]; {
		case op < 150:
			m.add(member, zsetScore(ops[2]), 0)
		case op < 190:
			m.add(member, zsetScore(ops[2]), ZAddFlags(op)&(ZAddNX|ZAddXX|ZAddGT|ZAddLT|ZAddIncr))
		case op < 240:
			m.remove(member)
		default:
			from := int(ops[1]) % (len(m.want) + 1)
			to := min(len(m.want), from+int(ops[2])%8)
			m.removeRange(from, to)
		}
		if ops[2]%8 == 0 {
			m.check()
		}
	}
	m.check()
	m.free()
}

var zsetLimits = []ZSetLimits{{128, 64}, {0, 64}, {5, 64}, {1000, 300}, {1000, 2}}

func TestZSetAgainstSlice(t *testing.T) {
	for _, l := range zsetLimits {
		for seed := range campaign.Seeds(t, 100) {
			rng := rand.New(rand.NewPCG(seed, 1))
			ops := make([]byte, 600)
			for i := range ops {
				ops[i] = byte(rng.Uint32())
			}
			newZSetModel(t, l).run(ops)
		}
	}
}

func FuzzZSet(f *testing.F) {
	f.Add(uint8(0), []byte{0, 1, 2, 0, 121, 200, 170, 1, 3, 200, 1, 0, 250, 0, 4})
	f.Add(uint8(0), []byte("0\x01\xfa0\x010")) // replaces a long score with a short score
	f.Fuzz(func(t *testing.T, limits uint8, ops []byte) {
		newZSetModel(t, zsetLimits[int(limits)%len(zsetLimits)]).run(ops)
	})
}

// fill adds n members with random scores.
func (m *zsetModel) fill(rng *rand.Rand, n int) {
	for i := range n {
		m.add(fmt.Sprintf("member:%d", i), float64(rng.IntN(n)), 0)
	}
}

// These sorted sets are large enough for their trees to have inner nodes.
func TestLargeZSet(t *testing.T) {
	m := newZSetModel(t, ZSetLimits{128, 64})
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+7, 8))
	m.fill(rng, 3000)
	m.check()
	for range 2000 {
		m.add(fmt.Sprintf("member:%d", rng.IntN(3000)), float64(rng.IntN(7)-3), ZAddIncr)
	}
	m.check()
	m.removeRange(100, 700)
	m.check()
	for len(m.want) > 10 {
		m.removeRange(0, 1)
		m.removeRange(len(m.want)-1, len(m.want))
		m.remove(m.want[rng.IntN(len(m.want))].member)
	}
	m.check()
	m.removeRange(0, len(m.want))
	m.check()
	m.free()
}

func TestZSetFreedInSteps(t *testing.T) {
	m := newZSetModel(t, ZSetLimits{0, 64})
	m.fill(rand.New(rand.NewPCG(1, 2)), 5000)
	d := Detach(m.z.e)
	steps := 1
	for ; !FreeStep(m.a, &d, 512); steps++ {
	}
	if steps < 5 || m.a.Used() != m.empty {
		t.Errorf("freed in %d steps, leaked %d bytes", steps, m.a.Used()-m.empty)
	}
}

func TestZSetIsCopied(t *testing.T) {
	for _, n := range []int{5, 2000} {
		m := newZSetModel(t, ZSetLimits{128, 64})
		m.fill(rand.New(rand.NewPCG(1, 2)), n)
		into := newZSetModel(t, m.limits)
		into.a.Free(into.z.e.Root())
		into.z.e.SetEncoding(m.z.e.Encoding())
		Copy(into.a, into.z.e, m.a, m.z.e)
		m.free()
		into.want, into.big = m.want, m.big
		into.check()
		into.free()
	}
}

// Scores and members in a listpack must match Redis byte for byte, because DUMP exposes them.
func TestPackedScores(t *testing.T) {
	m := newZSetModel(t, ZSetLimits{128, 64})
	for i, score := range []float64{3, math.Copysign(0, -1), 0.1, 1e17, 1e19, math.Inf(1), math.Inf(-1), 1 << 62, 1 << 63, -1.5} {
		m.z.Add(fmt.Append(nil, "m", i), score, 0, m.limits)
	}
	want := "m6 -inf m9 -1.5 m1 0 m2 0.1 m0 3 m3 100000000000000000 " +
		"m7 4611686018427387904 m8 9223372036854776000 m4 1e+19 m5 inf"
	var got []string
	lp := m.z.pack()
	for pos := listpack.First(lp); pos != listpack.End; pos = listpack.Next(lp, pos) {
		got = append(got, string(listpack.GetBytes(lp, pos, make([]byte, 20))))
	}
	if text := strings.Join(got, " "); text != want {
		t.Errorf("the listpack is %s\nwant %s", text, want)
	}
}
