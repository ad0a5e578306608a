package filter

import (
	"strings"
	"testing"
)

// TestFieldIsCopiedOnce checks that a list field is copied only once, however often the program refers to it.
func TestFieldIsCopiedOnce(t *testing.T) {
	p, err := Compile([]byte("3 in .b" + strings.Repeat(" and 2 in .a", 100)))
	if err != nil {
		t.Fatal(err)
	}
	m := p.Matcher()
	if !m.Match([]byte(`{"a":[1,2],"b":[3]}`)) || len(m.lists) != 5 {
		t.Errorf("no match, or %d elements were copied", len(m.lists))
	}
	if m.Match([]byte(`{"a":[1],"b":[3]}`)) {
		t.Error("the previous element's list was used")
	}
}
