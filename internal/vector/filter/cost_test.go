package filter

import (
	"strings"
	"testing"
)

// TestFieldIsCopiedOnce: a program that names a list many times takes memory for one copy.
func TestFieldIsCopiedOnce(t *testing.T) {
	p, err := Compile([]byte("3 in .b" + strings.Repeat(" and 2 in .a", 100)))
	if err != nil {
		t.Fatal(err)
	}
	m := p.Matcher()
	if !m.Match([]byte(`{"a":[1,2],"b":[3]}`)) || len(m.lists) != 3 {
		t.Errorf("no match, or %d elements were copied", len(m.lists))
	}
	if m.Match([]byte(`{"a":[1],"b":[3]}`)) {
		t.Error("the list of the element before was used")
	}
}
