package types

import (
	"bytes"
	"math/rand/v2"
	"strconv"
	"testing"

	"vermilion/internal/storage/arena"
	"vermilion/internal/testutil/campaign"
)

// TestExpiryBatch applies the same changes to two hashes, in batches and one by one, and compares their listpacks.
func TestExpiryBatch(t *testing.T) {
	r := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	a, err := arena.New(arena.MaxSize)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Release()
	batched, plain := NewTempHash(a), NewTempHash(a)
	defer batched.Free()
	defer plain.Free()
	name := func(i int) []byte { return []byte([]string{"", "field"}[i%2] + strconv.Itoa(i*37)) }
	for _, h := range []TempHash{batched, plain} {
		for i := range 40 {
			h.Set(name(i), name(i/3), HashLimits{Entries: 128, Value: 64})
		}
		h.AllowExpiry()
	}
	for step := range 500 {
		ms := []int64{0, 5, 1000, 1 << 40, 1<<40 + 1}[r.IntN(5)]
		b := BeginExpiryBatch(a, batched.e, minBatchFields)
		for range r.IntN(60) {
			field := name(r.IntN(45))
			want, wantOK := ElementExpiry(a, plain.e, field, 0)
			if got, ok := b.Expiry(field, 0); got != want || ok != wantOK {
				t.Fatalf("step %d: expiry of %s is %d, %v, want %d, %v", step, field, got, ok, want, wantOK)
			}
			if !wantOK {
				continue
			}
			if f, _ := plain.Find(field); !bytes.Equal(b.Value(field), f.Value()) {
				t.Fatalf("step %d: value of %s is %q, want %q", step, field, b.Value(field), f.Value())
			}
			if want != ms {
				b.SetExpiry(field, ms)
				plain.SetExpiry(field, ms)
			}
		}
		b.Commit()
		if !bytes.Equal(batched.pack(), plain.pack()) {
			t.Fatalf("step %d: listpack\n%q, want\n%q", step, batched.pack(), plain.pack())
		}
	}
}
