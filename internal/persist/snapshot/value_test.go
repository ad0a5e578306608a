package snapshot

import (
	"testing"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/entry"
)

// Each data type has a format of its own, and what a file calls it leads back to it. In every version of the format
// there is a way to write plain values.
func TestEveryTypeHasItsFormat(t *testing.T) {
	for typ := range entry.NumTypes {
		f := formatOf(typ)
		if f != &objectFormat && entryTypes[f.kind] != typ {
			t.Errorf("%s: kind %s", typ, f.kind)
		}
		for _, y := range f.encodings {
			if y.rdbType.Kind() != f.kind {
				t.Errorf("%s is written as %s", typ, y.rdbType)
			}
		}
		if _, version := oldestEncoding(typ, entry.Raw, 0, rdb.VersionMin); version > max(sinceVersion[typ], rdb.VersionMin) {
			t.Errorf("%s: plain values need version %d", typ, version)
		}
	}
}

// sinceVersion is the first version of the format that has values of a data type, where that is not the oldest.
var sinceVersion = [entry.NumTypes]int{
	entry.String: rdb.VersionMin, entry.List: rdb.VersionMin, entry.Set: rdb.VersionMin,
	entry.ZSet: rdb.VersionMin, entry.Hash: rdb.VersionMin, entry.Stream: rdb.VersionMin,
	entry.Array: 14,
}
