package snapshot

import (
	"testing"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/entry"
)

// Every data type has a format whose RDB kind maps back to that type, and has an encoding for plain values in every
// format version that includes the type.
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

// sinceVersion holds the format version that introduced each data type, if that is not the oldest version.
var sinceVersion = [entry.NumTypes]int{
	entry.String: rdb.VersionMin, entry.List: rdb.VersionMin, entry.Set: rdb.VersionMin,
	entry.ZSet: rdb.VersionMin, entry.Hash: rdb.VersionMin, entry.Stream: rdb.VersionMin,
	entry.Array: 14,
}
