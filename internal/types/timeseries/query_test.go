package timeseries

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/storage/arena"
)

func parseRange(t *testing.T, text string) *Range {
	r, err := ParseRange(bytes.Fields([]byte(text)))
	if err != nil {
		t.Fatal(err)
	}
	return &r
}

func drawRange(t *rapid.T) *Range {
	r := &Range{
		From: anyTime.Draw(t, "from") % 200, To: anyTime.Draw(t, "to"), Reverse: rapid.Bool().Draw(t, "reverse"),
		Count: rapid.Int64Range(1, 400).Draw(t, "count"), empty: rapid.Bool().Draw(t, "empty"),
		filtersValues: rapid.Bool().Draw(t, "filter"), maxValue: 2,
	}
	if rapid.Bool().Draw(t, "aggregate") {
		r.Aggregators = []Aggregator{Aggregator(rapid.IntRange(int(Min), int(CountAll)).Draw(t, "aggregator")), TWA}
		r.Aggregators = r.Aggregators[:rapid.IntRange(1, 2).Draw(t, "width")]
		r.Bucket, r.alignment = max(anyTime.Draw(t, "bucket"), 1), anyTime.Draw(t, "alignment")
	}
	return r
}

// The result of a query is in order, and depends neither on the chunks, nor on the steps, nor on changes after Detach.
func TestDetachedQuery(t *testing.T) {
	a := newArena(t)
	rapid.Check(t, func(t *rapid.T) {
		oneChunk, chunked := New(a, Settings{ChunkSize: 4096}, nil), New(a, drawSettings(t), nil)
		defer free(a, oneChunk)
		defer free(a, chunked)
		s := Open(a, chunked, nil)
		var model []Sample
		for range 80 {
			model = change(t, model, Open(a, oneChunk, nil), s)
		}
		r := drawRange(t)
		want := run(Open(a, oneChunk, nil).Query(r, nil), math.MaxInt)
		var got Rows
		q := s.Query(r, nil)
		q.Step(&got, rapid.IntRange(0, 20).Draw(t, "locked work"))
		q.Detach()
		s.Delete(0, math.MaxInt64)
		for !q.Step(&got, 1) {
		}
		if !slices.Equal(got.Times, want.Times) || !slices.EqualFunc(got.Values, want.Values, sameValue) {
			t.Fatalf("got %v, want %v", got, want)
		}
		if r.Reverse {
			slices.Reverse(got.Times)
		}
		if !slices.IsSorted(got.Times) || len(got.Values) != len(got.Times)*r.Width() {
			t.Fatalf("malformed rows: %v", got)
		}
	})
}

// However samples are added and deleted, the destination and the open bucket of a rule match a query on the source.
func TestRuleMatchesQuery(t *testing.T) {
	a := newArena(t)
	rapid.Check(t, func(t *rapid.T) {
		sourceRoot, destinationRoot := New(a, drawSettings(t), nil), New(a, drawSettings(t), nil)
		defer free(a, sourceRoot)
		defer free(a, destinationRoot)
		s, destination := Open(a, sourceRoot, nil), Open(a, destinationRoot, nil)
		kind := rapid.SampledFrom([]Aggregator{Min, Sum, Avg, Count, First, Last, VarS, CountNaN}).Draw(t, "aggregator")
		settings := RuleSettings{kind, rapid.Int64Range(1, 30).Draw(t, "bucket"), rapid.Int64Range(0, 9).Draw(t, "align")}
		s.AddRule(nil, settings)
		for range 50 {
			sample := Sample{rapid.Int64Range(0, 100).Draw(t, "time"), float64(rapid.IntRange(0, 9).Draw(t, "value"))}
			if sample.Value == 0 {
				sample.Value = math.NaN()
			}
			if rapid.IntRange(0, 7).Draw(t, "kind") == 7 {
				last, to := s.lastTime(), sample.Time+rapid.Int64Range(0, 50).Draw(t, "length")
				s.Delete(sample.Time, to)
				s.Rule(0).Deleted(sample.Time, to, last, destination)
			} else if change := s.Add(sample, KeepLast); change.Outcome != Ignored {
				s.Rule(0).Added(change, destination)
			}
		}
		var open *Sample
		if sample, ok := s.OpenBucket(nil); ok {
			open = &sample
		}
		got := run(destination.Query(&Range{To: 1000, Latest: true}, open), 100)
		r := &Range{To: 1000, Aggregators: []Aggregator{kind}, Bucket: settings.Bucket, alignment: settings.Alignment}
		if want := run(s.Query(r, nil), 100); !slices.Equal(got.Times, want.Times) || !slices.Equal(got.Values, want.Values) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

// A source that is saved and loaded before every write, as a replica may be, keeps the same state as one that is not.
func TestRulesDependOnlyOnSavedState(t *testing.T) {
	a := newArena(t)
	rapid.Check(t, func(t *rapid.T) {
		settings := drawSettings(t)
		settings.Retention = rapid.SampledFrom([]int64{0, 5, 30}).Draw(t, "retention")
		kind := Aggregator(rapid.IntRange(int(Min), int(CountAll)).Draw(t, "aggregator"))
		factor := rapid.SampledFrom([]float64{1, 1, 1e-300, 1e307}).Draw(t, "factor")
		var sources, destinations [2]arena.Ref
		for i := range sources {
			sources[i], destinations[i] = New(a, settings, nil), New(a, Settings{ChunkSize: 48}, nil)
			Open(a, sources[i], nil).AddRule(nil, RuleSettings{kind, 20, 0})
		}
		for range 60 {
			loaded, err := deserialize(a, serialize(a, sources[1]), currentVersion)
			if err != nil {
				t.Fatal(err)
			}
			free(a, sources[1])
			sources[1] = loaded
			step := rapid.SampledFrom([]int64{0, 0, 0, 1, 1, 3, 3, -1, -9}).Draw(t, "step")
			value := factor * rapid.OneOf(rapid.Float64Range(-9, 9), rapid.Just(math.NaN())).Draw(t, "value")
			for i := range sources {
				s := Open(a, sources[i], nil)
				if change := s.Add(Sample{max(0, s.lastTime()+step), value}, KeepLast); change.Outcome <= Upserted {
					s.Rule(0).Added(change, Open(a, destinations[i], nil))
				}
			}
			for _, pair := range [][2]arena.Ref{sources, destinations} {
				if !bytes.Equal(serialize(a, pair[0]), serialize(a, pair[1])) {
					t.Fatal("the series differ")
				}
			}
		}
		for i := range sources {
			free(a, sources[i])
			free(a, destinations[i])
		}
	})
}

func TestEmptyBucketsAreLimited(t *testing.T) {
	a := newArena(t)
	s := Open(a, New(a, Settings{ChunkSize: 4096}, nil), nil)
	s.Add(Sample{0, 1}, Block)
	s.Add(Sample{math.MaxInt64, 1}, Block)
	q := s.Query(parseRange(t, "- + AGGREGATION sum 1 EMPTY"), nil)
	if rows := run(q, 10); !errors.Is(q.Err(), errManyEmptyBuckets) || len(rows.Times) > 1 {
		t.Errorf("got %d rows and the error %v", len(rows.Times), q.Err())
	}
	q = s.Query(parseRange(t, "- + COUNT 3 AGGREGATION sum 1 EMPTY"), nil)
	if rows := run(q, 10); q.Err() != nil || !slices.Equal(rows.Values, []float64{1, 0, 0}) {
		t.Errorf("with COUNT: got %v and the error %v", rows, q.Err())
	}
}

// An open bucket that RedisTimeSeries has saved lacks the refinement, and its mean may be in the form for overflow.
func TestLoadPlainAccumulators(t *testing.T) {
	for _, test := range []struct {
		kind       Aggregator
		floats     [2]float64
		last       uint64
		next, want float64
	}{
		{Avg, [2]float64{6, 2}, 0, 6, 4},
		{Avg, [2]float64{0x1p1023, 3}, 1, -0x1p1023, 0x1p1022},
		{VarS, [2]float64{4, 10}, 2, 5, 4}, // the values 1 and 3
	} {
		var fields fieldBuffer
		for _, n := range []uint64{10, 0, uint64(test.kind), 0, 1} {
			fields.Uint(n)
		}
		fields.Float(test.floats[0])
		fields.Float(test.floats[1])
		fields.Uint(test.last)
		l := loader{src: fieldSource{&fields.Buffer}, version: currentVersion}
		a := l.rule().accumulator
		a.Add(Sample{Value: test.next})
		if got := a.Value(); got != test.want || l.err != nil {
			t.Errorf("%v of %v: got %v and the error %v, want %v", test.kind, test.floats, got, l.err, test.want)
		}
	}
}

// The texts were recorded from RedisTimeSeries 8.8.0.
func TestValueText(t *testing.T) {
	for _, text := range []string{
		"0", "-0", "1", "-12.5", "1000000000000000", "1E16", "1.2345678901234568E17", "5E-1", "-4E-2", "1E-7", "5E-324",
		"3.0000000000000004E-1", "1.7976931348623157E308", "NaN",
	} {
		if v, ok := ParseValue([]byte(text)); !ok || string(appendValue(nil, v)) != text {
			t.Errorf("%s: got %s, %v", text, appendValue(nil, v), ok)
		}
	}
	for _, text := range []string{"", "-", "+1", ".5", "1.", "01", "0x10", "1_0", "1e", "1e400", "inf", "-inf", "1 "} {
		if _, ok := ParseValue([]byte(text)); ok {
			t.Errorf("%q is accepted", text)
		}
	}
}
