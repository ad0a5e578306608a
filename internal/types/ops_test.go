package types

import (
	"reflect"
	"testing"

	"vermilion/internal/storage/entry"
)

// A data type whose row lacks something would fail only when a value of it is large, or copied, or freed in the
// background.
func TestEveryTypeHasItsRow(t *testing.T) {
	for typ := range entry.NumTypes {
		if objects[typ] != nil {
			continue
		}
		row := reflect.ValueOf(builtinOps[typ])
		for i := range row.NumField() {
			name := row.Type().Field(i).Name
			if name == "features" {
				continue
			}
			inBlocks := name != "visit" && name != "numItems" && name != "freeze"
			if row.Field(i).IsNil() != (typ == entry.String && inBlocks) { // a string is one block
				t.Errorf("%s: %s", typ, name)
			}
		}
	}
}
