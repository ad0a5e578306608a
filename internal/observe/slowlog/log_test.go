package slowlog

import (
	"slices"
	"strings"
	"testing"

	"vermilion/internal/cmdtable"
)

func TestLogKeepsTheNewest(t *testing.T) {
	var l Log
	ids := func(n int) (list []int64) {
		for _, e := range l.Latest(n) {
			list = append(list, e.ID)
		}
		return list
	}
	for range 5 {
		l.Add(Entry{}, 3)
	}
	if got := ids(10); !slices.Equal(got, []int64{4, 3, 2}) {
		t.Errorf("got IDs %v, want [4 3 2]", got)
	}
	l.Resize(2)
	if got := ids(1); !slices.Equal(got, []int64{4}) || l.Len() != 2 {
		t.Errorf("got newest ID %v and length %d, want [4] and 2", got, l.Len())
	}
	l.Resize(0)
	l.Add(Entry{}, 3)
	if got := ids(1); !slices.Equal(got, []int64{5}) {
		t.Errorf("got IDs %v after a reset, want [5]", got)
	}
}

func TestCopyArgs(t *testing.T) {
	args := slices.Repeat([][]byte{[]byte("x")}, 33)
	args[1] = slices.Repeat([]byte("y"), 130)
	got := CopyArgs(cmdtable.Lookup([]byte("del")), args, 32, 128)
	if len(got) != 32 || got[1] != strings.Repeat("y", 128)+"... (2 more bytes)" || got[31] != "... (2 more arguments)" {
		t.Errorf("got %q", got)
	}
	if got := CopyArgs(cmdtable.Lookup([]byte("del")), args[1:], 32, 128); len(got) != 32 || got[31] != "x" {
		t.Errorf("got %q", got)
	}
}
