package labelindex

import (
	"bytes"
	"fmt"
	"iter"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// pairs returns the labels that text lists as "name value name value ...".
func pairs(text string) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for pair := range slices.Chunk(bytes.Fields([]byte(text)), 2) {
			if !yield(pair[0], pair[1]) {
				return
			}
		}
	}
}

// search returns the sorted keys that match the filter, or the text of the filter's error.
func search(ix *Index, filter string) string {
	f, err := ParseFilter(bytes.Fields([]byte(filter)))
	if err != nil {
		return err.Error()
	}
	var keys []string
	ix.Search(f, nil, func(key string) { keys = append(keys, key) })
	slices.Sort(keys)
	return strings.Join(slices.Compact(keys), " ")
}

func TestFilters(t *testing.T) {
	var ix Index
	ix.Put([]byte("a"), pairs("kind cpu host x"))
	ix.Put([]byte("b"), pairs("kind cpu host y"))
	ix.Put([]byte("c"), pairs("kind cpu"))
	ix.Put([]byte("d"), pairs("kind disk host x host z"))
	for filter, want := range map[string]string{
		"kind=cpu":                    "a b c",
		"kind=cpu host=x":             "a",
		"kind=cpu host!=x":            "b c",
		"kind=cpu host=":              "c",
		"kind=cpu host!=":             "a b",
		"host=(z,x,x)":                "a d",
		"kind=(cpu,disk) host!=(y,z)": "a c",
		"kind=()":                     "",
		"kind=cpu host!=()":           "a b c",
		"kind==disk=more":             "",
		"kind=CPU":                    "",
		"kind":                        errSyntax.Error(),
		"=":                           errSyntax.Error(),
		"kind=(":                      errSyntax.Error(),
		"kind=(cpu":                   errSyntax.Error(),
		"kind=(cpu,)":                 errSyntax.Error(),
		"kind!=cpu host!= x=":         errNotSelective.Error(),
	} {
		if got := search(&ix, filter); got != want {
			t.Errorf("%s: got %q, want %q", filter, got, want)
		}
	}
}

// TestRandomChanges compares the posting lists with a map while series are added, relabeled and removed.
func TestRandomChanges(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	var ix Index
	model := map[string]string{}
	for range 5000 {
		key, labels := fmt.Sprint(rng.IntN(40)), ""
		for range rng.IntN(4) {
			labels += fmt.Sprintf(" n%d v%d ", rng.IntN(2), rng.IntN(3))
		}
		ix.Put([]byte(key), pairs(labels))
		model[key] = labels

		name, value := rng.IntN(2), rng.IntN(3)
		var want []string
		for key, labels := range model {
			if strings.Contains(labels, fmt.Sprintf("n%d v%d", name, value)) {
				want = append(want, key)
			}
		}
		slices.Sort(want)
		if got := search(&ix, fmt.Sprintf("n%d=v%d", name, value)); got != strings.Join(want, " ") {
			t.Fatalf("n%d=v%d: got %q, want %q", name, value, got, want)
		}
	}
	ix.Put([]byte("last"), pairs("a b"))
	for key := range model {
		ix.Remove([]byte(key))
	}
	var fresh Index
	fresh.Put([]byte("last"), pairs("a b"))
	if ix.bytes != fresh.bytes || len(ix.postings) != 1 {
		t.Errorf("one series takes %d bytes in %d lists, want %d bytes", ix.bytes, len(ix.postings), fresh.bytes)
	}
}

// Bytes is close to the real size of the index, also after most series have been removed.
func TestBytesMatchesHeap(t *testing.T) {
	const n = 8000
	liveHeap := func() int {
		runtime.GC()
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	for _, labels := range []string{"id #", "a 1 b 2 c 3 d 4 e 5", "id # host h# zone a path /a/long/path/number/#"} {
		before := liveHeap()
		var ix Index
		check := func(when string, maxRatio float64) {
			if ratio := float64(liveHeap()-before) / float64(ix.Bytes()); ratio < 0.7 || ratio > maxRatio {
				t.Errorf("%s, %s: the heap is %.2f times the estimate", labels, when, ratio)
			}
		}
		key := func(i int) []byte { return fmt.Appendf(nil, "series:%d", i) }
		for i := range n {
			ix.Put(key(i), pairs(strings.ReplaceAll(labels, "#", fmt.Sprint(i))))
		}
		check("when full", 1.25)
		for i := range n * 9 / 10 {
			ix.Remove(key(i))
		}
		check("after removals", 2) // a posting list may be three quarters empty
	}
}
