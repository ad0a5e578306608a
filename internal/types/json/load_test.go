package json

import (
	"fmt"
	"testing"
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
		v, err := Type.Load(&c.in, c.version)
		if (err == nil) != (c.want != "") || err == nil && text(v) != c.want {
			t.Errorf("version %d, %v: %s, %v", c.version, c.in, v, err)
		}
	}
}
