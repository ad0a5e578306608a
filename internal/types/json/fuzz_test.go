package json

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"
	"unicode/utf8"

	"vermilion/internal/base/offheap"
)

// FuzzEdit checks that any edit at any path leaves a valid document. Values are repeated often enough that some
// containers become chunked.
func FuzzEdit(f *testing.F) {
	f.Add([]byte(`{"a":[1,{"b":2}],"c":"d"}`), "$..*", []byte(`[1,"x"]`), uint8(0), uint16(300))
	f.Add([]byte(`[[1],[2,[3]],{"a":[]}]`), "$..[0]", []byte(`{"a":1}`), uint8(9), uint16(5000))
	f.Add([]byte(`{"a":{"b":1},"c":{"b":[]}}`), `$[?@.b]`, []byte(`{"b":null,"d":{}}`), uint8(4), uint16(6000))
	f.Fuzz(func(t *testing.T, doc []byte, path string, with []byte, change uint8, times uint16) {
		part, err := Parse(nil, doc, MaxDepth)
		v, err2 := Parse(nil, with, MaxDepth)
		p, err3 := ParsePath(path)
		if errors.Join(err, err2, err3) != nil || p.IsComputed() || int(times)*len(part) > 100_000 {
			return
		}
		many := append([]byte{0, 0}, bytes.Repeat(part, int(times))...)
		m := &memory{closeContainer(many, 0, tagArray8, int(times))}
		e := p.Edit(m.b, nil, func(size int) []byte {
			m.b = append(m.b, make([]byte, size-len(m.b))...)
			return m.b
		}, func(int, int) {})
		order := e.Outermost()
		for _, i := range order[:min(len(order), 100)] {
			editNode(e, i, change, v)
		}
		e.Done()
		if err := check(m.b); err != nil {
			t.Fatal(err)
		}
		if again := parse(t, m.text()); !again.Equal(m.b) {
			t.Fatal("document differs after being parsed again")
		}
	})
}

// editNode applies an edit that is valid for the type of node i.
func editNode(e *Editor, i int, change uint8, v Value) {
	part := e.Node(i)
	switch n := part; {
	case change%5 == 0 || e.IsDocument(i):
		e.Replace(i, v)
	case change%5 == 1:
		e.Remove(i)
	case change%5 == 2:
		e.Merge(i, v)
	case n.Kind() == Array && change%5 == 3:
		e.Insert(i, int(change)%(n.Len()+1), v, 1)
	case n.Kind() == Array:
		e.RemoveRange(i, n.Len()/2, n.Len())
	case n.Kind() == Object:
		if _, there := n.Member([]byte("new")); !there {
			e.Add(i, []byte("new"), v)
		}
	}
}

// bytesReader decodes arbitrary bytes as the fields of a serialized value.
type bytesReader struct{ bytes.Reader }

func (r *bytesReader) Uint() (uint64, error) { return binary.ReadUvarint(&r.Reader) }
func (r *bytesReader) Int() (int64, error)   { return binary.ReadVarint(&r.Reader) }
func (r *bytesReader) Float() (f float64, err error) {
	err = binary.Read(&r.Reader, binary.LittleEndian, &f)
	return f, err
}
func (r *bytesReader) Text() ([]byte, error) {
	n, err := r.Uint()
	if err != nil || n > uint64(r.Len()) {
		return nil, errors.Join(err, errors.New("too short"))
	}
	text := make([]byte, n)
	_, err = r.Read(text)
	if n == 0 {
		err = nil
	}
	return text, err
}

// FuzzLoad checks that loading arbitrary data yields a valid document or an error.
func FuzzLoad(f *testing.F) {
	f.Add([]byte("\x0a[1,{\"a\":2}]"), uint8(3))
	f.Add([]byte{nodeArray, 2, nodeInteger, 8, nodeObject, 1, nodeMember, 1, 'a', nodeNull}, uint8(0))
	f.Fuzz(func(t *testing.T, file []byte, version uint8) {
		v, err := Type.Load(&bytesReader{*bytes.NewReader(file)}, int(version%4), new(offheap.Buffer))
		if err != nil {
			return
		}
		if err := check(v); err != nil {
			t.Fatal(err)
		}
		if text := Value(v).AppendText(nil, &Layout{}); !utf8.Valid(text) {
			t.Fatalf("%q is not valid UTF-8", text)
		}
	})
}
