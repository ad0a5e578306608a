package compress

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// A kind makes random values that resemble each other.
type kind func(r *rand.Rand) []byte

func noise(r *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

// records returns a kind of JSON objects with field names of its own, which hardly shrink without a dictionary.
func records(seed uint64) kind {
	names := noise(rand.New(rand.NewPCG(seed, 0)), 20*8)
	return func(r *rand.Rand) []byte {
		b := []byte{'{'}
		for name := range slices.Chunk(names, 8) {
			b = fmt.Appendf(b, `"%x":%d,`, name, r.IntN(1000))
		}
		return append(b, `"end":true}`...)
	}
}

func incompressible(r *rand.Rand) []byte { return noise(r, 500) }

// A user drives a Trainer as a server does.
type user struct {
	Trainer
	r       *rand.Rand
	current *Dictionary
	older   []*Dictionary
	rounds  int
}

func newUser() *user {
	return &user{r: rand.New(rand.NewPCG(1, 2)), current: Untrained()}
}

// feed compresses values of the kinds in turn, and returns the ratio of the last hundred.
func (u *user) feed(total int, kinds ...kind) float64 {
	var pool [][]byte
	for i := range 600 {
		pool = append(pool, kinds[i%len(kinds)](u.r))
	}
	// Compressing each value would only make the test slow.
	ratio := func() float64 { return float64(u.current.storedSize(pool[:100])) / float64(100*len(pool[0])) }
	last := ratio()
	for i := 0; total > 0; i++ {
		value := pool[i%len(pool)]
		if u.skip <= 0 {
			value = kinds[i%len(kinds)](u.r)
		}
		total -= len(value)
		if u.Observe(value, int(last*float64(len(value)))) {
			u.train()
			last = ratio()
		}
	}
	return last
}

func (u *user) train() {
	u.rounds++
	u.current = u.Train(u.current, u.older...)
	if u.current.Trained() && !slices.Contains(u.older, u.current) {
		u.older = append(u.older, u.current)
	}
}

var trained = sync.OnceValue(func() *Dictionary {
	u := newUser()
	u.feed(1100<<10, records(1))
	return u.current
})

func roundTrip(t *testing.T, d *Dictionary, value []byte) (compressed bool) {
	t.Helper()
	const prefix = "prefix"
	frame, ok := d.Compress([]byte(prefix), value)
	frame, kept := bytes.CutPrefix(frame, []byte(prefix))
	if !kept || ok != (len(frame) > 0) || len(frame) > len(value)-len(value)/8 {
		t.Errorf("a value of %d bytes has a frame of %d; ok is %v, prefix kept is %v", len(value), len(frame), ok, kept)
	}
	if !ok {
		return false
	}
	exact := append(make([]byte, 0, len(prefix)+Len(frame)), prefix...)
	got := d.Decompress(exact, frame)
	if string(got) != prefix+string(value) || &got[0] != &exact[0] {
		t.Errorf("got %q at %p, want %q at %p", got, got, value, exact)
	}
	return true
}

func FuzzRoundTrip(f *testing.F) {
	f.Add(records(1)(rand.New(rand.NewPCG(1, 1))), uint16(1))
	f.Add([]byte("ab"), uint16(MaxLen/2))
	f.Add([]byte{0}, uint16(300))
	plain := Untrained()
	f.Fuzz(func(t *testing.T, part []byte, times uint16) {
		value := bytes.Repeat(part, min(int(times), 2*MaxLen/(len(part)+1)))
		roundTrip(t, plain, value)
		roundTrip(t, trained(), value)
	})
}

func TestLengths(t *testing.T) {
	for _, d := range []*Dictionary{Untrained(), trained()} {
		for _, n := range []int{0, MinLen - 1, MinLen, 127, 128, 255, 256, 1024, 1025, 16384, MaxLen, MaxLen + 1} {
			for _, pattern := range []string{"\x00", "abc"} {
				value := bytes.Repeat([]byte(pattern), n)[:n]
				if got := roundTrip(t, d, value); got != (n >= MinLen && n <= MaxLen) {
					t.Errorf("%d bytes of %q: compressed is %v", n, pattern, got)
				}
			}
		}
	}
}

func TestLongValues(t *testing.T) {
	d, random := Untrained(), make([]byte, MaxLen+100)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	text := bytes.Repeat([]byte("abc"), MaxLen)
	for i, value := range [][]byte{
		text[:MaxLen], text[:MaxLen+1], text, slices.Concat(random, text), slices.Concat(text, random),
	} {
		frame, ok := d.CompressLong([]byte("x"), value)
		if !ok || Len(frame[1:]) != len(value) || string(d.Decompress([]byte("y"), frame[1:])) != "y"+string(value) {
			t.Errorf("value %d: compressed is %v, or it has changed", i, ok)
		}
	}
	if frame, ok := d.CompressLong([]byte("x"), random); ok || string(frame) != "x" {
		t.Errorf("random bytes have a frame of %d bytes", len(frame))
	}
}

// Whatever the samples are, training ends with a dictionary of bounded size that can be used on any value.
func TestTrainingOnAnything(t *testing.T) {
	for seed := range campaign.Seeds(t, 100) {
		r := rand.New(rand.NewPCG(seed, 0))
		alphabet := 1 << r.IntN(9)
		shared := noise(r, MinLen<<r.IntN(8))
		changes := r.IntN(3) * r.IntN(len(shared))
		value := func() []byte {
			b := bytes.Clone(shared)
			for range changes {
				b[r.IntN(len(b))] = byte(r.Uint32())
			}
			for i := range b {
				b[i] = byte(int(b[i]) % alphabet)
			}
			return b
		}
		u := newUser()
		for range r.IntN(4 * minSamples) {
			u.Observe(value(), len(shared))
		}
		u.train()
		if n := len(u.current.data); n > 32<<10 {
			t.Errorf("seed %d: the dictionary has %d bytes", seed, n)
		}
		for _, v := range [][]byte{value(), shared, records(seed)(r), bytes.Repeat(noise(r, 1+r.IntN(999)), 64)} {
			roundTrip(t, u.current, v)
		}
	}
}

func TestIdenticalValues(t *testing.T) {
	u := newUser()
	same := noise(u.r, 200)
	if ratio := u.feed(1<<20, func(*rand.Rand) []byte { return same }); ratio > 0.1 {
		t.Errorf("the ratio is %.2f", ratio)
	}
}

func TestTooFewSamples(t *testing.T) {
	u := newUser()
	for i := range minSamples {
		u.train()
		if u.Ready() || u.current.Trained() {
			t.Fatalf("trained on %d samples", i)
		}
		value := records(1)(u.r)
		u.Observe(value, len(value))
	}
	u.train()
	if !u.current.Trained() || u.Memory() != 0 {
		t.Errorf("trained is %v, and the samples take %d bytes", u.current.Trained(), u.Memory())
	}
}

func TestSamplesAreBounded(t *testing.T) {
	for _, n := range []int{MinLen, 1000, MaxLen} {
		var trainer Trainer
		value := make([]byte, n)
		for range 3 * maxSamples {
			trainer.Observe(value, n)
		}
		if got := trainer.Memory(); got < 100<<10 || got > 1100<<10 {
			t.Errorf("samples of %d bytes take %d", n, got)
		}
	}
}

func TestRetraining(t *testing.T) {
	u := newUser()
	first, second := records(1), records(2)
	for _, step := range []struct {
		name         string
		megabytes    int
		kinds        []kind
		ratio        float64 // at most
		dictionaries int
		rounds       int // at most
	}{
		{"random data", 10, []kind{incompressible}, 1, 0, 4},
		{"a change ends the pause", 2, []kind{first}, 0.3, 1, 1},
		{"more of the same", 20, []kind{first}, 0.3, 1, 4},
		{"another kind", 2, []kind{second}, 0.3, 2, 1},
		{"the first kind again", 3, []kind{first}, 0.3, 2, 2},
		{"four kinds in turn", 6, []kind{first, second, records(3), records(4)}, 0.3, 3, 3},
	} {
		u.rounds = 0
		ratio := u.feed(step.megabytes<<20, step.kinds...)
		if ratio > step.ratio || len(u.older) != step.dictionaries || u.rounds > step.rounds {
			t.Errorf("%s: ratio %.2f with %d dictionaries after %d rounds", step.name, ratio, len(u.older), u.rounds)
		}
	}
}

// Two goroutines may train one right after the other. The second round must not hide a later change of the values.
func TestRoundWithoutNewValues(t *testing.T) {
	u := newUser()
	first := records(1)
	for u.rounds < 4 {
		u.feed(maxSampleBytes/2, first)
	}
	for range 2 {
		var sample Trainer
		for !sample.full() {
			value := first(u.r)
			sample.Observe(value, len(value))
		}
		u.TakeSamples(&sample)
		u.train()
	}
	if ratio := u.feed(2<<20, records(2)); ratio > 0.3 {
		t.Errorf("the ratio of another kind stays at %.2f", ratio)
	}
}

func TestConcurrentUse(t *testing.T) {
	d := newDictionary(trained().data)
	var group sync.WaitGroup
	for i := range 2*len(d.decoders.slots) + 1 {
		group.Go(func() {
			r := rand.New(rand.NewPCG(uint64(i), 0))
			for j := range 200 {
				if !roundTrip(t, d, records(1)(r)) {
					t.Error("a record was not compressed")
				}
				if j%50 == 0 {
					d.Trim()
				}
			}
		})
	}
	group.Wait()
}

func TestAllocatesNothing(t *testing.T) {
	d := trained()
	value := records(1)(rand.New(rand.NewPCG(1, 1)))
	frame, _ := d.Compress(nil, value)
	dst := make([]byte, 0, len(value))
	if n := testing.AllocsPerRun(100, func() { d.Decompress(dst, frame) }); n != 0 {
		t.Errorf("Decompress allocates %v times", n)
	}
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // empties the library's pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestMemory(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	small := records(1)(r)
	var large []byte
	for len(large) < MaxLen-1000 {
		large = append(large, records(r.Uint64())(r)...)
	}
	for _, data := range [][]byte{nil, trained().data} {
		for _, value := range [][]byte{small, large} {
			frame, _ := newDictionary(data).Compress(nil, value)
			all := make([]*Dictionary, 8)
			before := liveHeap()
			for i := range all {
				all[i] = newDictionary(bytes.Clone(data))
			}
			check := func(state string, action func(*Dictionary)) {
				for _, d := range all {
					action(d)
				}
				heap, counted := (liveHeap()-before)/int64(len(all)), all[0].Memory()
				slots := int64(len(all[0].decoders.slots)) << 9
				if max(heap-counted, counted-heap) > heap/5+slots+(8<<10) {
					t.Errorf("%s, with a dictionary of %d bytes and a value of %d: %d bytes are counted, but %d in use",
						state, len(data), len(value), counted, heap)
				}
			}
			check("reading", func(d *Dictionary) { d.Decompress(nil, frame) })
			check("writing", func(d *Dictionary) { d.Compress(nil, value) })
			check("idle", func(d *Dictionary) { d.Trim(); d.Trim() })
			if got := all[0].Memory(); got > 32<<10 {
				t.Errorf("an idle dictionary takes %d bytes", got)
			}
		}
	}
}
