package types

import (
	"reflect"
	"testing"

	"vermilion/internal/storage/entry"
)

// A missing function in a type's row would otherwise fail only when a value is large, copied or freed lazily.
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
			multiBlockOnly := name != "visit" && name != "numItems" && name != "freeze"
			if row.Field(i).IsNil() != (typ == entry.String && multiBlockOnly) { // a string is a single block
				t.Errorf("%s: %s", typ, name)
			}
		}
	}
}
