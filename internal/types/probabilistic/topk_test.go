package probabilistic

import (
	"bytes"
	"io"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/base/offheap"
)

// editTopK returns an editor whose block never shrinks, as during a snapshot.
func editTopK(t TopK) *TopKEditor {
	e := &TopKEditor{TopK: t, BeforeWrite: noSnapshot}
	e.Resize = func(size int) []byte {
		block := make([]byte, max(size, len(e.TopK)))
		copy(block, e.TopK)
		return block
	}
	return e
}

func newTopK(p TopKParams) *TopKEditor {
	size, _ := p.Size()
	block := make([]byte, size)
	MakeTopK(block, p)
	return editTopK(block)
}

func ignoreExpelled([]byte) {}

// A replica that is loaded at any time continues exactly like its master, and a snapshot is not affected by writes.
func TestTopKReplicaAndSnapshot(t *testing.T) {
	items := rapid.SampledFrom([]string{"", "a", "b", "c", "d\x00e", "fff", strings.Repeat("g", 100)})
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.Uint32Range(1, 4)
		master := newTopK(TopKParams{
			size.Draw(t, "k"), size.Draw(t, "width"), size.Draw(t, "depth"),
			rapid.SampledFrom([]float64{0.5, 0.9, 1}).Draw(t, "decay"),
		})
		for range rapid.IntRange(1, 5).Draw(t, "rounds") {
			saved := recordTape(saveTopK, master.TopK)
			loaded, err := loadTopK(playTape(saved), 0, new(offheap.Buffer))
			if err != nil {
				t.Fatal(err)
			}
			replica, snapshot := editTopK(loaded), freezeValue(func() []byte { return master.TopK })
			master.BeforeWrite = snapshot.beforeWrite
			for range rapid.IntRange(0, 30).Draw(t, "adds") {
				item, n := []byte(items.Draw(t, "item")), rapid.Uint32Range(0, 9).Draw(t, "increment")
				master.Add(item, n, ignoreExpelled)
				replica.Add(item, n, ignoreExpelled)
			}
			if !bytes.Equal(recordTape(saveTopK, master.TopK), recordTape(saveTopK, replica.TopK)) {
				t.Fatalf("the master has %v, the replica %v", master.List(), replica.List())
			}
			if !bytes.Equal(recordTape(saveTopK, snapshot.value()), saved) {
				t.Fatal("the snapshot has changed")
			}
		}
	})
}

func TestTopKFindsHeavyHitters(t *testing.T) {
	e := newTopK(TopKParams{10, 200, 4, 0.9})
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.2, 1, 1e6)
	for range 100_000 {
		e.Add(strconv.AppendUint(nil, zipf.Uint64(), 10), 1, ignoreExpelled)
	}
	for i, item := range e.List()[:8] {
		if string(item.Text) != strconv.Itoa(i) {
			t.Errorf("item %d is %s, with count %d", i, item.Text, item.Count)
		}
	}
	if size, _ := e.Params().Size(); len(e.TopK) > size+size/8 {
		t.Errorf("the block has grown from %d to %d bytes", size, len(e.TopK))
	}
}

// One large increment decays a bucket as much as many small ones.
func TestTopKDecayOfIncrements(t *testing.T) {
	const trials, start, attempts = 2000, 40, 500
	h := topKHeader{TopKParams: TopKParams{Decay: 0.9}}
	var atOnce, oneByOne float64
	for range trials {
		count, _ := h.decay(start, attempts)
		atOnce += float64(count) / trials
		count = start
		for i := 0; i < attempts && count > 0; i++ {
			count, _ = h.decay(count, 1)
		}
		oneByOne += float64(count) / trials
	}
	if math.Abs(atOnce-oneByOne) > 1 || atOnce > start-5 {
		t.Errorf("mean count after one increment: %v; after many: %v", atOnce, oneByOne)
	}
}

func TestTopKSaturates(t *testing.T) {
	e := newTopK(TopKParams{1, 1, 1, 0.9})
	for range 3 {
		e.Add([]byte("a"), math.MaxInt32, ignoreExpelled)
	}
	if got := e.Count([]byte("a")); got != math.MaxUint32 {
		t.Errorf("Count = %d, want the maximum", got)
	}
}

func TestTopKSaveLarge(t *testing.T) {
	e := newTopK(TopKParams{3000, 1000, 2, 0.9})
	for i := range 2500 {
		e.Add([]byte(strconv.Itoa(i)), 1, ignoreExpelled)
	}
	e.Add(bytes.Repeat([]byte("long"), topKSavePart), 50, ignoreExpelled)
	var got tape
	err := saveLargeTopK(io.NewSectionReader(bytes.NewReader(e.TopK), 0, int64(len(e.TopK))), &got)
	if err != nil || !bytes.Equal(got.Bytes(), recordTape(saveTopK, e.TopK)) {
		t.Errorf("saving in parts gives another result; error %v", err)
	}
}

// FuzzLoadTopK checks that a sketch that loads can be used, saved and loaded again.
func FuzzLoadTopK(f *testing.F) {
	e := newTopK(TopKParams{3, 2, 2, 0.9})
	e.Add([]byte("item"), 2, ignoreExpelled)
	f.Add(recordTape(saveTopK, e.TopK))
	f.Fuzz(func(t *testing.T, fields []byte) {
		loaded, err := loadTopK(playTape(fields), 0, new(offheap.Buffer))
		if err != nil {
			return
		}
		e := editTopK(loaded)
		for _, item := range []string{"item", "", "another", "item"} {
			e.Add([]byte(item), 1000, ignoreExpelled)
			e.Count([]byte(item))
			e.List()
		}
		if _, err := loadTopK(playTape(recordTape(saveTopK, e.TopK)), 0, new(offheap.Buffer)); err != nil {
			t.Error(err)
		}
	})
}
