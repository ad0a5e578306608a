package ft

import (
	"testing"

	"vermilion/internal/search/schema"
)

func TestOnlyNewWordsExceedTheSynonymLimit(t *testing.T) {
	all := schema.Synonyms{}.With("g", []string{"a", "b"})
	if exceedsSynonymLimit(all, "h", line("A", "c", "c"), 3) || exceedsSynonymLimit(all, "h", line("a"), 1) {
		t.Error("known words were counted")
	}
	if !exceedsSynonymLimit(all, "h", line("c", "d"), 3) {
		t.Error("four words were accepted")
	}
}
