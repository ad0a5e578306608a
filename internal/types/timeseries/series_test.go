package timeseries

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/object"
)

func newArena(t testing.TB) *arena.Arena {
	a, err := arena.New(256 << 20)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = a.Release() })
	return a
}

func free(a *arena.Arena, r arena.Ref) {
	for !(blocks{}).FreeStep(a, r, 3) {
	}
	a.Free(r)
}

// fieldBuffer is an object.Writer with a simple encoding that is easy to fuzz.
type fieldBuffer struct{ bytes.Buffer }

func (b *fieldBuffer) Uint(n uint64)   { b.Write(binary.AppendUvarint(nil, n)) }
func (b *fieldBuffer) Float(f float64) { b.Uint(math.Float64bits(f)) }

func (b *fieldBuffer) Text(text []byte) {
	b.Uint(uint64(len(text)))
	b.Write(text)
}

// fieldSource reads what a fieldBuffer has written.
type fieldSource struct{ *bytes.Buffer }

func (s fieldSource) Uint() (uint64, error) { return binary.ReadUvarint(s) }
func (s fieldSource) Int() (int64, error)   { return binary.ReadVarint(s) }
func (s fieldSource) Uints([]uint64) error  { return io.ErrUnexpectedEOF }

func (s fieldSource) Float() (float64, error) {
	n, err := s.Uint()
	return math.Float64frombits(n), err
}

func (s fieldSource) Text() ([]byte, error) {
	n, err := s.Uint()
	if err != nil || n > uint64(s.Len()) {
		return nil, io.ErrUnexpectedEOF
	}
	return s.Next(int(n)), nil
}

func serialize(a *arena.Arena, r arena.Ref) []byte {
	var b fieldBuffer
	b.Text(nil)
	blocks{}.Save(a, r, &b)
	return b.Bytes()
}

func deserialize(a *arena.Arena, fields []byte, version int) (arena.Ref, error) {
	limits := object.LoadLimits{Reserve: func(int) error { return nil }}
	return blocks{}.Load(a, fieldSource{bytes.NewBuffer(fields)}, version, limits)
}

// run completes a query in steps of the given size.
func run(q *Query, limit int) (rows Rows) {
	for !q.Step(&rows, limit) {
	}
	return rows
}

func allSamples(s Series) (samples []Sample) {
	rows := run(s.Query(&Range{To: math.MaxInt64}, nil), 1000)
	for i, t := range rows.Times {
		samples = append(samples, Sample{t, rows.Values[i]})
	}
	return samples
}

func sameValue(a, b float64) bool { return a == b || (math.IsNaN(a) && math.IsNaN(b)) }

func sameSamples(a, b []Sample) bool {
	return slices.EqualFunc(a, b, func(x, y Sample) bool { return x.Time == y.Time && sameValue(x.Value, y.Value) })
}

var (
	anyTime = rapid.OneOf(rapid.Int64Range(0, 300), rapid.Int64Range(0, 300), rapid.Int64Range(0, math.MaxInt64))
	// anyValue includes repeated values, which take one bit, and values that differ in all 64 bits.
	anyValue = rapid.OneOf(rapid.SampledFrom([]float64{0, 1, 1, 2.5, -1.0000000000000002, math.NaN()}), rapid.Float64())
)

func drawSettings(t *rapid.T) Settings {
	return Settings{
		ChunkSize: rapid.SampledFrom([]int{48, 56, 128, 4096}).Draw(t, "size"), Duplicates: KeepLast,
		Uncompressed: rapid.Bool().Draw(t, "uncompressed"),
	}
}

// change adds or deletes samples in each of the series, and returns their expected contents.
func change(t *rapid.T, want []Sample, series ...Series) []Sample {
	from := anyTime.Draw(t, "time")
	if rapid.IntRange(0, 15).Draw(t, "kind") == 0 {
		to := anyTime.Draw(t, "to")
		for _, s := range series {
			s.Delete(from, to)
		}
		return slices.DeleteFunc(want, func(s Sample) bool { return from <= s.Time && s.Time <= to })
	}
	if len(want) > 0 && rapid.Bool().Draw(t, "at the end") {
		last := want[len(want)-1].Time
		from = last + min(from%3, math.MaxInt64-last)
	}
	sample := Sample{from, anyValue.Draw(t, "value")}
	for _, s := range series {
		s.Add(sample, KeepLast)
	}
	i, found := searchTime(want, from)
	if !found {
		return slices.Insert(want, i, sample)
	}
	if !math.IsNaN(sample.Value) {
		want[i] = sample
	}
	return want
}

// A series behaves like a sorted slice. A second series, which is saved and loaded after every change, must keep the
// same bytes, as a replica must after a restart.
func TestSeriesMatchesModel(t *testing.T) {
	a := newArena(t)
	rapid.Check(t, func(t *rapid.T) {
		used, settings := a.Used(), drawSettings(t)
		r, reloaded := New(a, settings, nil), New(a, settings, nil)
		var want []Sample
		for range rapid.IntRange(1, 150).Draw(t, "changes") {
			want = change(t, want, Open(a, r, nil), Open(a, reloaded, nil))
			saved := serialize(a, reloaded)
			if !bytes.Equal(saved, serialize(a, r)) {
				t.Fatal("the reloaded series differs")
			}
			free(a, reloaded)
			var err error
			if reloaded, err = deserialize(a, saved, currentVersion); err != nil {
				t.Fatal(err)
			}
		}
		s := Open(a, r, nil)
		if got := allSamples(s); !sameSamples(got, want) || s.samples != int64(len(want)) {
			t.Fatalf("got %v, counted as %d, want %v", got, s.samples, want)
		}
		free(a, r)
		free(a, reloaded)
		if a.Used() != used {
			t.Fatalf("%d bytes were not freed", a.Used()-used)
		}
	})
}

func TestSnapshotIgnoresLaterChanges(t *testing.T) {
	a := newArena(t)
	rapid.Check(t, func(t *rapid.T) {
		r := New(a, drawSettings(t), Labels(nil).Append([]byte("a"), []byte("b")))
		defer free(a, r)
		var model []Sample
		for range 60 {
			model = change(t, model, Open(a, r, nil))
		}
		want, wantLen := serialize(a, r), blocks{}.Len(a, r)
		sn := blocks{}.Freeze(a, r)
		s := Open(a, r, sn)
		s.SetLabels(nil)
		var got fieldBuffer
		got.Text(nil)
		for done := false; !done; {
			model = change(t, change(t, model, s), s)
			var n int
			n, done = sn.SaveStep(a, r, 1, func(save func(object.Writer)) { save(&got) })
			wantLen -= n
		}
		if !bytes.Equal(got.Bytes(), want) || wantLen != 0 {
			t.Fatal("the snapshot differs from the series at its start")
		}
	})
}

// withAllRules returns a series that has a source, labels, several chunks, and an open bucket of each aggregator.
func withAllRules(a *arena.Arena, uncompressed bool) arena.Ref {
	r := New(a, Settings{ChunkSize: 48, Uncompressed: uncompressed}, Labels(nil).Append([]byte("a"), []byte("b")))
	s := Open(a, r, nil)
	s.SetSource([]byte("source"))
	for kind := Min; kind <= CountAll; kind++ {
		s.AddRule([]byte(kind.String()), RuleSettings{kind, 1000, 0})
	}
	for i := range 20 {
		sample := Sample{int64(i * i), float64(i) / 3}
		change := s.Add(sample, Block)
		for i := range s.NumRules() {
			s.Rule(i).Added(change, Series{})
		}
	}
	return r
}

func TestCopyInSteps(t *testing.T) {
	from, into := newArena(t), newArena(t)
	r := withAllRules(from, false)
	step := object.CopyStep{Into: into, From: from, Src: r, Dst: blocks{}.BeginCopy(into, from, r)}
	more := false
	step.More = func() bool {
		more = !more
		return more
	}
	for !(blocks{}).ContinueCopy(step) {
	}
	if !bytes.Equal(serialize(into, step.Dst), serialize(from, r)) {
		t.Error("the copy differs")
	}
	if got := (blocks{}).MemoryUsage(into, step.Dst, math.MaxInt) + into.Size(step.Dst); int64(got) != into.Used() {
		t.Errorf("MemoryUsage is %d, but the arena has %d bytes", got, into.Used())
	}
}

// FuzzLoad checks that a series that loads can be queried, changed, saved and loaded again.
func FuzzLoad(f *testing.F) {
	a := newArena(f)
	for _, uncompressed := range []bool{false, true} {
		r := withAllRules(a, uncompressed)
		f.Add(serialize(a, r), uint8(currentVersion))
		free(a, r)
	}
	f.Add([]byte{0, 0, 4, 0, 0, 2, 1, 7, 2, 9}, uint8(0))
	f.Fuzz(func(t *testing.T, fields []byte, version uint8) {
		used := a.Used()
		if r, err := deserialize(a, fields, int(version%(currentVersion+1))); err == nil {
			exercise(a, Open(a, r, nil))
			again, err := deserialize(a, serialize(a, r), currentVersion)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(serialize(a, again), serialize(a, r)) {
				t.Error("the series changes when it is saved and loaded")
			}
			free(a, r)
			free(a, again)
		}
		if a.Used() != used {
			t.Fatalf("%d bytes were not freed", a.Used()-used)
		}
	})
}

// exercise queries and changes a series in several ways.
func exercise(a *arena.Arena, s Series) {
	r := New(a, Settings{ChunkSize: 48}, nil)
	defer free(a, r)
	destination := Open(a, r, nil)
	s.Retained()
	run(s.Query(&Range{To: math.MaxInt64, Count: 50, Aggregators: []Aggregator{TWA}, Bucket: 7, empty: true}, nil), 9)
	for _, t := range []int64{s.lastTime(), s.lastTime() / 2, min(s.lastTime(), math.MaxInt64-5000) + 5000} {
		sample := Sample{t, 1.5}
		if change := s.Add(sample, KeepLast); change.Outcome <= Upserted {
			for i := range s.NumRules() {
				s.Rule(i).Added(change, destination)
			}
		}
	}
	last := s.lastTime()
	s.Delete(last/3, last/2)
	for i := range s.NumRules() {
		s.Rule(i).Deleted(last/3, last/2, last, destination)
	}
}

func TestTruncatedSeriesIsRefused(t *testing.T) {
	a := newArena(t)
	fields := serialize(a, withAllRules(a, false))
	used := a.Used()
	for n := range len(fields) {
		if _, err := deserialize(a, fields[:n], currentVersion); err == nil || a.Used() != used {
			t.Fatalf("%d bytes: error %v, %d bytes not freed", n, err, a.Used()-used)
		}
	}
}

// A split can leave a chunk with the smallest size. It must keep that size if it is emptied, saved and loaded.
func TestEmptyChunkKeepsItsSize(t *testing.T) {
	a := newArena(t)
	r := New(a, Settings{ChunkSize: 48}, nil)
	headerAt(a, Open(a, r, nil).tail).trim()
	saved := serialize(a, r)
	loaded, err := deserialize(a, saved, currentVersion)
	if err != nil || !bytes.Equal(serialize(a, loaded), saved) {
		t.Errorf("the loaded series differs; the error is %v", err)
	}
}

func TestRetentionDropsChunks(t *testing.T) {
	a := newArena(t)
	s := Open(a, New(a, Settings{ChunkSize: 64, Retention: 10, Uncompressed: true}, nil), nil)
	for i := range int64(1000) {
		s.Add(Sample{i, 1}, Block)
	}
	if n, first := s.Retained(); n != 11 || first != 989 || s.NumChunks() > 4 {
		t.Errorf("%d samples from %d in %d chunks", n, first, s.NumChunks())
	}
	if got := s.Add(Sample{988, 1}, KeepLast).Outcome; got != TooOld {
		t.Errorf("an old sample has the outcome %d", got)
	}
}

// sensor returns a series of n readings, one per second, that change by a half about once in four times.
func sensor(a *arena.Arena, n int) Series {
	s := Open(a, New(a, Settings{ChunkSize: 4096}, nil), nil)
	rng, value := rand.New(rand.NewPCG(1, 2)), 20.0
	for i := range int64(n) {
		if rng.IntN(4) == 0 {
			value += float64(rng.IntN(2)) - 0.5
		}
		s.Add(Sample{1_700_000_000_000 + 1000*i, value}, Block)
	}
	return s
}

func TestBytesPerSample(t *testing.T) {
	const n = 200_000
	a := newArena(t)
	sensor(a, n)
	if perSample := float64(a.Used()) / n; perSample > 2 {
		t.Errorf("%.2f bytes per sample", perSample)
	}
}

func BenchmarkAppend(b *testing.B) { sensor(newArena(b), b.N) }

func BenchmarkAggregate(b *testing.B) {
	const n = 1_000_000
	s := sensor(newArena(b), n)
	for _, kind := range []Aggregator{Avg, Max, StdP, TWA} {
		b.Run(kind.String(), func(b *testing.B) {
			for b.Loop() {
				run(s.Query(&Range{To: math.MaxInt64, Aggregators: []Aggregator{kind}, Bucket: 60_000}, nil), 1024)
			}
			b.ReportMetric(float64(b.N)*n/b.Elapsed().Seconds()/1e6, "Msamples/s")
		})
	}
}
