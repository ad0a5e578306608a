package schema

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"github.com/zeebo/xxh3"
)

func TestSynonymsAgainstMap(t *testing.T) {
	var all, early Synonyms
	model := map[string][]string{}
	for i := range 2000 {
		group, word := strconv.Itoa(i%7), strconv.Itoa(i*i%601)
		all = all.With(group, []string{"W" + word, "w" + word})
		if !slices.Contains(model["w"+word], group) {
			model["w"+word] = append(model["w"+word], group)
		}
		if i == 0 {
			early = all
		}
	}
	var sum uint64
	for word, groups := range model {
		hash := xxh3.HashString(word)
		for _, group := range groups {
			hash = xxh3.HashStringSeed(group, hash)
		}
		sum += hash
	}
	if !reflect.DeepEqual(maps.Collect(all.All()), model) || all.Len() != len(model) || all.Fingerprint() != sum {
		t.Errorf("%d words with sum %x differ from the model's %d with %x", all.Len(), all.Fingerprint(), len(model), sum)
	}
	if !early.Equal(Synonyms{}.With("0", []string{"w0"})) || early.Equal(all) {
		t.Error("With modified an earlier Synonyms value")
	}
}

func TestSmallUpdateDoesNotCopyAllSynonyms(t *testing.T) {
	var words []string
	for i := range 1000 {
		words = append(words, strconv.Itoa(i))
	}
	before := Synonyms{}.With("numbers", words)
	after := before.With("other", []string{"a"}).With("other", []string{"b"})
	if reflect.ValueOf(after[0].groups).Pointer() != reflect.ValueOf(before[0].groups).Pointer() {
		t.Error("With copied the first layer, want it shared")
	}
}
