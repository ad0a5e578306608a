package changelog

import (
	"bytes"
	"strings"
	"testing"

	"vermilion/internal/persist/aof"
)

// readingFile stands in for an append-only file, and reads the lineage from what is appended.
type readingFile struct {
	LineageReader
	size        int64
	annotations int
}

func (f *readingFile) Append(pieces ...[]byte) int64 {
	units := bytes.Join(pieces, nil)
	if units[0] == '#' {
		f.annotations++
		f.Annotation(units)
	}
	r := aof.NewReader(bytes.NewReader(units), 0)
	for args, err := r.Next(); err == nil; args, err = r.Next() {
		f.Command(args, false)
	}
	f.size += int64(len(units))
	return f.size
}

func TestFileRecordsTheLineage(t *testing.T) {
	l, w, read := begin(t)
	defer read()
	var file readingFile
	l.Attach(&l.File, &file)
	l.AnnotateLineage()
	for i, step := range []struct {
		before      func()
		annotations int // so far
	}{
		{func() {}, 1},
		{func() {}, 1},
		{func() { l.Replicate(-1, []byte("PING")) }, 2},
		{l.ResetHistory, 3},
		{func() {}, 3},
	} {
		step.before()
		w.Enter()
		logUnder(w, "SET k v"+strings.Repeat("x", 33*i), "k")
		w.Leave()
		if got, want := file.Lineage().String(), l.Lineage().String(); got != want {
			t.Errorf("step %d: the file has %s, want %s", i, got, want)
		}
		if file.annotations != step.annotations {
			t.Errorf("step %d: %d annotations, want %d", i, file.annotations, step.annotations)
		}
	}
}

func TestUnfinishedTransactionIsNotInTheLineage(t *testing.T) {
	var r LineageReader
	text := "5," + strings.Repeat("a", 40) + ":5"
	r.Annotation([]byte(lineagePrefix + text + "\r\n"))
	r.Command([][]byte{[]byte("MULTI")}, true)
	if got := r.Lineage().String(); got != text {
		t.Errorf("got %s, want %s", got, text)
	}
	r.Annotation([]byte(offsetPrefix + "-7\r\n"))
	if r.Lineage().Known() {
		t.Errorf("a damaged offset gives %s", r.Lineage())
	}
}
