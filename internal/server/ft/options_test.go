package ft

import (
	"reflect"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/search/schema"
)

// A background search must not read the command buffer, which the next client reuses.
func TestRequestOutlivesItsCommandLine(t *testing.T) {
	s, err := schema.Parse([][]byte{[]byte("SCHEMA"), []byte("t"), []byte("TEXT")})
	if err != nil {
		t.Fatal(err)
	}
	read := func() (*request, [][]byte) {
		var args [][]byte
		for _, word := range strings.Fields("$q PARAMS 4 q word v vector PAYLOAD text INKEYS 2 a b INFIELDS 1 t " +
			"RETURN 3 t AS u HIGHLIGHT TAGS < > SORTBY t LANGUAGE french SCORER HAMMING") {
			args = append(args, []byte(word))
		}
		r, err := parseRequest(args, s, config.Defaults())
		if err != nil {
			t.Fatal(err)
		}
		r.text = nil
		return r, args
	}
	want, _ := read()
	got, args := read()
	for _, arg := range args {
		clear(arg)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}
