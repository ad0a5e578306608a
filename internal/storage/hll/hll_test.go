package hll

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"strconv"
	"testing"

	"vermilion/internal/testutil/campaign"
)

func TestSelf(t *testing.T) {
	if err := SelfTest(); err != nil {
		t.Error(err)
	}
}

// TestAgainstArray raises random registers of a sparse sketch under various size limits, and compares all registers
// with an array.
func TestAgainstArray(t *testing.T) {
	for seed := range campaign.Seeds(t, 300) {
		r := rand.New(rand.NewPCG(seed, 1))
		b, sparseMax := New(), int([]uint{0, 20, 300, 3000, 1 << 20}[seed%5])
		var want Set
		for step := range 400 {
			i, rank := r.IntN(1+r.IntN(registers)), uint8(1+r.IntN(1+r.IntN(8)))
			if seed%7 == 6 && step == 390 {
				rank = 40 // too high for the sparse encoding
			}
			was := bytes.Clone(b)
			var changed bool
			var err error
			b, changed, err = raise(b, i, rank, sparseMax)
			if err != nil || changed != (rank > want[i]) || (!changed && !bytes.Equal(was, b)) {
				t.Fatalf("seed %d, step %d: register %d from %d to %d: changed %v, %v", seed, step, i, want[i], rank, changed, err)
			}
			want[i] = max(want[i], rank)
			if !Check(b) || (!Dense(b) && len(b) > max(sparseMax, len(was))) {
				t.Fatalf("seed %d, step %d: %d bytes, dense %v", seed, step, len(b), Dense(b))
			}
		}
		var got Set
		if err := got.Merge(b); err != nil || got != want {
			t.Fatalf("seed %d: registers differ, %v", seed, err)
		}
		d, err := ToDense(b)
		if err != nil {
			t.Fatal(err)
		}
		n, _ := Count(b)
		if m, _ := Count(d); n != m || n != want.Count() {
			t.Errorf("seed %d: estimates %d, %d, %d", seed, n, m, want.Count())
		}
		if c, err := want.MergeInto(New(), sparseMax); err != nil {
			t.Error(err)
		} else if m, _ := Count(c); n != m {
			t.Errorf("seed %d: %d after merging, want %d", seed, m, n)
		}
	}
}

// FuzzValue checks that any stored string is either accepted or rejected, without a panic.
func FuzzValue(f *testing.F) {
	f.Add(New(), []byte("a"))
	f.Add(append(New()[:headerSize], 0x7f), []byte("a"))
	f.Add(append(New()[:headerSize], 0x84, 0x7f, 0xfe), []byte("b"))
	f.Add(append(New()[:headerSize], 0x40, 0xfe, 0x7f), []byte("c")) // the last run is truncated
	f.Fuzz(func(t *testing.T, b, element []byte) {
		if !Check(b) {
			return
		}
		_, countErr := Count(b)
		AppendRuns(nil, b)
		if _, err := ToDense(b); (err == nil) != (countErr == nil) {
			t.Errorf("counted with %v, converted with %v", countErr, err)
		}
		out, _, err := Add(bytes.Clone(b), element, 3000)
		if countErr != nil || err != nil {
			return
		}
		// As in Redis, a truncated last run stays truncated when it is split. The registers of its last byte are then
		// missing.
		if _, err := Count(append(bytes.Clone(b), 0)); err == nil && !Dense(b) {
			return
		}
		if _, err := Count(out); err != nil {
			t.Errorf("after one more element: %v", err)
		}
	})
}

// FuzzCountSparse compares countSparse with a walk over the decoded runs. Equal histograms give equal estimates.
func FuzzCountSparse(f *testing.F) {
	b := New()
	for i := range 1500 {
		b, _, _ = Add(b, []byte(strconv.Itoa(i)), 3000)
		if i%100 == 0 {
			runs := bytes.Clone(b[headerSize:])
			f.Add(runs)
			f.Add(runs[1:])           // too few registers
			f.Add(append(runs, 0x00)) // too many
		}
	}
	f.Add([]byte{0xff, 0x7f, 0xfb}) // the highest value
	f.Add([]byte{0x40, 0xfe, 0x7f}) // the last run is truncated
	f.Fuzz(func(t *testing.T, runs []byte) {
		var got, want histogram
		wantErr := eachRun(append(New()[:headerSize], runs...), func(_ int, r run) { want[r.value] += r.n })
		err := countSparse(&got, runs)
		if (err == nil) != (wantErr == nil) || (err == nil && got != want) {
			t.Errorf("got %v, %v, want %v, %v", got, err, want, wantErr)
		}
	})
}

func BenchmarkAdd(b *testing.B) {
	for name, sparseMax := range map[string]int{"sparse": 3000, "dense": 0} {
		b.Run(name, func(b *testing.B) {
			v := New()
			if sparseMax == 0 {
				v, _ = ToDense(v)
			}
			var element [8]byte
			n := uint64(0)
			for b.Loop() {
				n++
				binary.LittleEndian.PutUint64(element[:], n%1000)
				v, _, _ = Add(v, element[:], sparseMax)
			}
		})
	}
}

func BenchmarkCount(b *testing.B) {
	for _, elements := range []int{100, 1500, 20_000, 1_000_000} { // the first two sketches are sparse
		b.Run(strconv.Itoa(elements), func(b *testing.B) {
			v := New()
			for i := range elements {
				v, _, _ = Add(v, []byte(strconv.Itoa(i)), 3000)
			}
			for b.Loop() {
				Count(v)
			}
		})
	}
}

// TestFindRun compares findRun with a walk over all runs, for each register of sketches of various densities.
func TestFindRun(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{0, 5, 100, 400} {
		b := New()
		for range n {
			b, _, _ = raise(b, r.IntN(registers), uint8(1+r.IntN(3)), 3000)
		}
		wantPrev, wantAt := headerSize, headerSize
		for wantFirst, run := range runs(b) {
			for i := wantFirst; i < wantFirst+run.n; i++ {
				if prev, at, first := findRun(b, firstRun, i); prev != wantPrev || at != wantAt || first != wantFirst {
					t.Fatalf("%d elements, register %d: %d, %d, %d, want %d, %d, %d",
						n, i, prev, at, first, wantPrev, wantAt, wantFirst)
				}
			}
			wantPrev, wantAt = wantAt, wantAt+run.size
		}
	}
}

// TestMergeIntoSparse checks that MergeInto produces the same bytes as raising one register at a time. The registers
// are close together and have few values, so that many runs are split and joined.
func TestMergeIntoSparse(t *testing.T) {
	for seed := range campaign.Seeds(t, 500) {
		r := rand.New(rand.NewPCG(seed, 2))
		span, sparseMax := 1+r.IntN(400), 20+r.IntN(400)
		b := New()
		var s Set
		for range r.IntN(200) {
			b, _, _ = raise(b, r.IntN(span), uint8(1+r.IntN(2)), sparseMax)
			s[r.IntN(span)] = uint8(1 + r.IntN(3))
		}
		want := bytes.Clone(b)
		for i, rank := range s[:span] {
			want, _, _ = raise(want, i, rank, sparseMax)
		}
		if got, err := s.MergeInto(b, sparseMax); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("seed %d: got %s, %v, want %s", seed, AppendRuns(nil, got), err, AppendRuns(nil, want))
		}
	}
}
