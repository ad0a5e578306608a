package probabilistic

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/base/offheap"
)

func reloadTDigest(t rapid.TB, d TDigest) TDigest {
	t.Helper()
	loaded, err := loadTDigest(playTape(recordTape(saveTDigest, d)), 0, new(offheap.Buffer))
	if err != nil {
		t.Fatal(err)
	}
	return loaded
}

// A replica continues exactly like its master, whenever it is reloaded and whichever of them is queried. A snapshot is
// not affected by writes or queries.
func TestTDigestReplicaAndSnapshot(t *testing.T) {
	value := rapid.OneOf(rapid.Float64(), rapid.SampledFrom([]float64{0, 1, 2, math.MaxFloat64, -math.MaxFloat64}))
	rapid.Check(t, func(t *rapid.T) {
		compression := rapid.Int64Range(1, 20).Draw(t, "compression")
		master, replica := newTDigest(compression), newTDigest(compression)
		var snapshot *frozenCopy
		var saved []byte
		beginSnapshot := func(*rapid.T) {
			block := master
			snapshot, saved = freezeValue(func() []byte { return block }), recordTape(saveTDigest, master)
		}
		beginSnapshot(t)
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				values := rapid.SliceOfN(value, 1, 40).Draw(t, "values")
				if master.CompressIfDue(false, snapshot.beforeWrite) {
					replica.OrderCompression()
				}
				master.Add(values, snapshot.beforeWrite)
				replica.CompressIfDue(true, noSnapshot)
				replica.Add(values, noSnapshot)
			},
			"merge": func(t *rapid.T) {
				if master.Observations() > 1<<40 {
					t.Skip("another merge could overflow the weights") // rapid then chooses another action
				}
				master, _ = MergeTDigests(compression, []TDigest{master, master})
				replica, _ = MergeTDigests(compression, []TDigest{replica, replica})
				beginSnapshot(t)
			},
			"query master":  func(*rapid.T) { master.Distribution() },
			"query replica": func(*rapid.T) { replica.Distribution() },
			"reload master": func(t *rapid.T) {
				master = reloadTDigest(t, master)
				beginSnapshot(t)
			},
			"reload replica": func(t *rapid.T) { replica = reloadTDigest(t, replica) },
			"snapshot":       beginSnapshot,
			"": func(t *rapid.T) {
				if master.header().digestState != replica.header().digestState ||
					!slices.Equal(master.centroids(), replica.centroids()) {
					t.Fatalf("the master has %v, the replica %v", master.centroids(), replica.centroids())
				}
				if !bytes.Equal(recordTape(saveTDigest, snapshot.value()), saved) {
					t.Fatal("the snapshot has changed")
				}
			},
		})
	})
}

func TestTDigestAccuracy(t *testing.T) {
	d, rng := newTDigest(100), rand.New(rand.NewPCG(1, 2))
	for range 100_000 {
		d.Add([]float64{rng.Float64()}, noSnapshot)
	}
	for _, q := range []float64{0.001, 0.01, 0.25, 0.5, 0.99, 0.999} {
		value, fraction := d.Distribution().Quantile(q), d.Distribution().CDF(q)
		if tolerance := 0.2 * min(q, 1-q, 0.05); math.Abs(value-q) > tolerance || math.Abs(fraction-q) > tolerance {
			t.Errorf("uniform distribution at %v: quantile %v, CDF %v", q, value, fraction)
		}
	}
}

// Equal values would make the quicksort take minutes at the highest compression.
func TestTDigestSortIsBounded(t *testing.T) {
	centroids := make([]centroid, digestCapacity(MaxCompression))
	allowance := 10 * len(centroids)
	sortCentroids(centroids, &allowance)
	if allowance < -len(centroids) {
		t.Errorf("the allowance was exceeded by %d comparisons", -allowance)
	}
}

// Merging a digest with itself doubles the weights until they overflow. Every state on the way can be saved exactly.
func TestTDigestHugeWeights(t *testing.T) {
	d := newTDigest(1)
	d.Add([]float64{1, 2, 3, 4, 5}, noSnapshot)
	for merges := 0; ; merges++ {
		if loaded := reloadTDigest(t, d); !slices.Equal(loaded.centroids(), d.centroids()) {
			t.Fatalf("%v was loaded as %v", d.centroids(), loaded.centroids())
		}
		doubled, ok := MergeTDigests(1, []TDigest{d, d})
		if !ok {
			if merges != 50 {
				t.Errorf("overflow after %d merges, want 50", merges)
			}
			return
		}
		d = doubled
	}
}

func TestTDigestCorrupt(t *testing.T) {
	valid := digestState{compression: 1, min: 1, max: 2, merged: 2, mergedWeight: 2}
	for name, damage := range map[string]func(s *digestState, c []centroid){
		"no compression":   func(s *digestState, _ []centroid) { s.compression = 0 },
		"huge compression": func(s *digestState, _ []centroid) { s.compression = 1 << 40 },
		"too many":         func(s *digestState, _ []centroid) { s.merged = 17 },
		"negative count":   func(s *digestState, _ []centroid) { s.merged = -1 },
		"unmerged":         func(s *digestState, _ []centroid) { s.unmerged = 2 },
		"wrong total":      func(s *digestState, _ []centroid) { s.mergedWeight = 9 },
		"reversed range":   func(s *digestState, _ []centroid) { s.min = 3 },
		"NaN mean":         func(_ *digestState, c []centroid) { c[0].mean = math.NaN() },
		"negative weight":  func(_ *digestState, c []centroid) { c[0].weight, c[1].weight = -1, 3 },
		"missing position": func(_ *digestState, c []centroid) { c[0].weight += 2 * positionUnit },
	} {
		state, centroids := valid, []centroid{{1, 1}, {2, 1}}
		damage(&state, centroids)
		var saved tape
		state.save(centroids, &saved)
		if _, err := loadTDigest(playTape(saved.Bytes()), 0, new(offheap.Buffer)); !errors.Is(err, errTDigest) {
			t.Errorf("%s: error %v, want %v", name, err, errTDigest)
		}
	}
}

// FuzzLoadTDigest checks that a digest that loads can be used, saved and loaded again.
func FuzzLoadTDigest(f *testing.F) {
	d := newTDigest(1)
	for i := range 20 {
		d.Add([]float64{float64(i % 7)}, noSnapshot)
		if i%19 == 0 {
			f.Add(recordTape(saveTDigest, d))
			f.Add(recordTape(saveCompressedTDigest, d))
		}
	}
	f.Fuzz(func(t *testing.T, fields []byte) {
		loaded, err := loadTDigest(playTape(fields), 0, new(offheap.Buffer))
		if err != nil {
			return
		}
		d := TDigest(loaded)
		for i := 0; i < 20 && d.CanCount(1); i++ {
			d.Distribution().TrimmedMean(0.1, 0.9)
			d.Rank(float64(i), false)
			d.ByRank(int64(i), true)
			d.Add([]float64{float64(i)}, noSnapshot)
		}
		if merged, ok := MergeTDigests(1, []TDigest{d, reloadTDigest(t, d)}); ok {
			reloadTDigest(t, merged)
		}
	})
}

// A client that replays a master's commands on a loaded copy, as redis-migrate does, must get the master's digest.
func TestTDigestLoadingIsNoQuery(t *testing.T) {
	d := newTDigest(10)
	d.Add([]float64{3, 1, 2}, noSnapshot)
	loaded := reloadTDigest(t, d)
	if info := loaded.Info(); info.MergedWeight != 3 {
		t.Errorf("after loading: %+v, want all weight merged", info)
	}
	if loaded.CompressIfDue(false, noSnapshot) {
		t.Error("the first write after loading compresses the digest")
	}
}
