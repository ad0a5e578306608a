package json

import (
	"fmt"
	"testing"
)

// parts are what a file has of a value, one after the other.
type parts []any

func next[T any](p *parts) (part T, err error) {
	if len(*p) == 0 {
		return part, fmt.Errorf("the value ends early")
	}
	part, ok := (*p)[0].(T)
	if !ok {
		return part, fmt.Errorf("%v is something else", (*p)[0])
	}
	*p = (*p)[1:]
	return part, nil
}

func (p *parts) Uint() (uint64, error) {
	n, err := next[int](p)
	return uint64(n), err
}
func (p *parts) Int() (int64, error)     { return next[int64](p) }
func (p *parts) Float() (float64, error) { return next[float64](p) }
func (p *parts) Text() ([]byte, error) {
	text, err := next[string](p)
	return []byte(text), err
}

// TestLoad: documents of all versions of RedisJSON are read, and what is none is an error.
func TestLoad(t *testing.T) {
	old := parts{
		nodeObject, 2, nodeMember, "a", nodeArray, 4, nodeInteger, int64(-7), nodeNumber, 2.5, nodeBool, "1", nodeNull,
		nodeMember, "b\n", nodeString, "x",
	}
	for _, c := range []struct {
		version int
		in      parts
		want    string
	}{
		{3, parts{`{"a":1}`}, `{"a":1}`}, {2, parts{"[2.0]", 0}, "[2.0]"},
		{0, old, `{"a":[-7,2.5,true,null],"b\n":"x"}`},
		{0, old[:9], ""}, {0, parts{99}, ""}, {0, parts{nodeObject, 1, nodeNull}, ""},
		{3, parts{"{"}, ""}, {3, parts{"\"\xff\""}, ""},
	} {
		v, err := Type.Load(&c.in, c.version)
		if (err == nil) != (c.want != "") || err == nil && text(v) != c.want {
			t.Errorf("version %d, %v: %s, %v", c.version, c.in, v, err)
		}
	}
}
