package json

import (
	"bytes"
	"fmt"
	"testing"

	"vermilion/internal/base/offheap"
)

// fields is the sequence of fields of a serialized value.
type fields []any

func next[T any](p *fields) (field T, err error) {
	if len(*p) == 0 {
		return field, fmt.Errorf("the value ends early")
	}
	field, ok := (*p)[0].(T)
	if !ok {
		return field, fmt.Errorf("field %v has an unexpected type", (*p)[0])
	}
	*p = (*p)[1:]
	return field, nil
}

func (p *fields) Uint() (uint64, error) {
	n, err := next[int](p)
	return uint64(n), err
}
func (p *fields) Int() (int64, error)     { return next[int64](p) }
func (p *fields) Float() (float64, error) { return next[float64](p) }
func (p *fields) Text() ([]byte, error) {
	text, err := next[string](p)
	return []byte(text), err
}

// Documents of all RedisJSON versions are loaded, and invalid data is rejected.
func TestLoad(t *testing.T) {
	old := fields{
		nodeObject, 2, nodeMember, "a", nodeArray, 4, nodeInteger, int64(-7), nodeNumber, 2.5, nodeBool, "1", nodeNull,
		nodeMember, "b\n", nodeString, "x",
	}
	for _, c := range []struct {
		version int
		in      fields
		want    string
	}{
		{3, fields{`{"a":1}`}, `{"a":1}`}, {2, fields{"[2.0]", 0}, "[2.0]"},
		{0, old, `{"a":[-7,2.5,true,null],"b\n":"x"}`},
		{0, old[:9], ""}, {0, fields{99}, ""}, {0, fields{nodeObject, 1, nodeNull}, ""},
		{3, fields{"{"}, ""}, {3, fields{"\"\xff\""}, ""},
	} {
		v, err := Type.Load(&c.in, c.version, new(offheap.Buffer))
		if (err == nil) != (c.want != "") || (err == nil && text(v) != c.want) {
			t.Errorf("version %d, %v: %s, %v", c.version, c.in, v, err)
		}
	}
}

// parts is an object.PartReader that returns a text in parts of a fixed size.
type parts struct {
	fields
	text []byte
	size int
}

func (p *parts) TextPart() (part []byte, more bool, err error) {
	n := min(p.size, len(p.text))
	part, p.text = p.text[:n], p.text[n:]
	return part, len(p.text) > 0, nil
}

// The result of loading does not depend on where the text is split.
func TestLoadInParts(t *testing.T) {
	for _, document := range []string{
		`{"a,":[1,-2.5e3 , true,null,"\\",",\",\u00e9\ud83d\ude00é\n"],"b":{"c":1,"d":{},"c":[]}} `,
		`"a,b"`, `[1,]`, `[1,,2]`, `[,1]`, `{"a":1,}`, `{"a",1}`, `[1],`, `[1],2`, `[1,2`, `[1,`, `["a,`, `[tr,ue]`,
		"[1,\"\xff\",2]", "[1,2]\xff",
	} {
		want, wantErr := Parse(nil, []byte(document), MaxStoredDepth)
		for size := 1; size <= len(document); size++ {
			got, err := Type.Load(&parts{text: []byte(document), size: size}, Type.Version, new(offheap.Buffer))
			if (err == nil) != (wantErr == nil) || (err == nil && !bytes.Equal(got, want)) {
				t.Errorf("%s in parts of %d: got %q, %v; want %q, %v", document, size, got, err, want, wantErr)
			}
		}
	}
}

// Duplicate keys are found in objects of any size.
func TestDuplicateKeysInHugeObject(t *testing.T) {
	const n = 300_000
	var members []byte
	for i := range n {
		members = appendInt(appendText(members, fmt.Append(nil, i)), 0)
	}
	if mayHaveDuplicates(members, n) {
		t.Error("distinct keys are reported as duplicates")
	}
	for i := range 6 {
		if !mayHaveDuplicates(appendInt(appendText(members, fmt.Append(nil, i)), 0), n+1) {
			t.Errorf("the duplicate key %d is not found", i)
		}
	}
}
