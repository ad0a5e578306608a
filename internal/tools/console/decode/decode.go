// Package decode makes text of values that programs have packed: compressed ones, and those of MessagePack, PHP,
// Python's pickle, Java and Protocol Buffers.
//
//	bytes ──▶ gzip, zlib, zstd, lz4 ──▶ msgpack, php, pickle, java, protobuf ──▶ JSON
//
// Values come from whoever may write to the server. So nothing of them is run, a length that they claim gets no memory
// before its bytes were seen, and depth and output are bounded. That is why the formats are read here: libraries for
// pickle either allocate what the input claims, or know no objects, and none keeps the order of fields.
package decode

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"unicode/utf8"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

const (
	plainMax  = 4 << 20 // bytes of a value that was compressed
	layersMax = 3       // of compression
	depthMax  = 100     // levels of a value
	outputMax = 1 << 20 // bytes of the text, roughly
)

// Result is what a value turned out to be.
type Result struct {
	Steps []string `json:"steps"` // such as gzip, msgpack; none if the value is text
	Text  string   `json:"text"`  // JSON if the last step is a format of objects, else as it is, or a dump of the bytes
}

// compressions are known by how they begin.
var compressions = []struct {
	name  string
	magic string
	open  func(io.Reader) (io.Reader, error)
}{
	{"gzip", "\x1f\x8b\x08", func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) }},
	{"zstd", "\x28\xb5\x2f\xfd", func(r io.Reader) (io.Reader, error) {
		return zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(8<<20))
	}},
	{"lz4", "\x04\x22\x4d\x18", func(r io.Reader) (io.Reader, error) { return lz4.NewReader(r), nil }},
	{"zlib", "\x78\x01", openZlib}, {"zlib", "\x78\x9c", openZlib}, {"zlib", "\x78\xda", openZlib},
}

func openZlib(r io.Reader) (io.Reader, error) { return zlib.NewReader(r) }

// formats are tried in this order: those that are easily recognised first. Almost any bytes are a Protocol Buffer.
var formats = []struct {
	name string
	read func(*input) any
}{
	{"java", (*input).java}, {"pickle", (*input).pickle}, {"php", (*input).php}, {"msgpack", (*input).msgpack},
	{"protobuf", (*input).protobuf},
}

// Decode finds out what a value is.
func Decode(data []byte) Result {
	r := Result{Steps: []string{}}
	for range layersMax {
		name, plain := unpack(data)
		if name == "" {
			break
		}
		r.Steps, data = append(r.Steps, name), plain
	}
	for _, f := range formats {
		if f.name == "msgpack" && utf8.Valid(data) {
			break // it is text
		}
		in := &input{rest: data}
		value := f.read(in)
		if in.err != nil || len(in.rest) > 0 {
			continue
		}
		out := output{}
		out.add(value, 0)
		if out.err == nil {
			r.Steps, r.Text = append(r.Steps, f.name), out.String()
			return r
		}
	}
	if utf8.Valid(data) {
		r.Text = string(data)
		return r
	}
	r.Steps = append(r.Steps, "hex")
	r.Text = hex.Dump(data[:min(len(data), outputMax/4)])
	return r
}

// unpack returns what was compressed, and the name of the way; "" if it was not.
func unpack(data []byte) (name string, plain []byte) {
	for _, c := range compressions {
		if !bytes.HasPrefix(data, []byte(c.magic)) {
			continue
		}
		r, err := c.open(bytes.NewReader(data))
		if err != nil {
			return "", nil
		}
		plain, err := io.ReadAll(io.LimitReader(r, plainMax))
		if z, ok := r.(*zstd.Decoder); ok {
			z.Close()
		}
		if err == nil {
			return c.name, plain
		}
	}
	return "", nil
}

var errMalformed = errors.New("malformed")

// input is what is left of a value. After an error everything that is read is zero.
type input struct {
	rest  []byte
	err   error
	depth int
}

func (in *input) fail() any {
	in.rest, in.err = nil, errMalformed
	return nil
}

// take returns the next n bytes.
func (in *input) take(n int) []byte {
	if n < 0 || n > len(in.rest) {
		in.fail()
		return nil
	}
	part := in.rest[:n]
	in.rest = in.rest[n:]
	return part
}

// number reads an unsigned number of so many bytes, the most significant first.
func (in *input) number(size int) (n uint64) {
	for _, b := range in.take(size) {
		n = n<<8 | uint64(b)
	}
	return n
}

// below reads a value within another one.
func (in *input) below(read func() any) any {
	in.depth++
	if in.depth > depthMax {
		return in.fail()
	}
	defer func() { in.depth-- }()
	return read()
}

// many reads elements; each has a byte at least.
func (in *input) many(n int, read func() any) []any {
	if n < 0 || n > len(in.rest) {
		in.fail()
	}
	all := []any{} // grows with what is there
	for i := 0; i < n && in.err == nil; i++ {
		all = append(all, in.below(read))
	}
	return all
}

// object has its fields in their order.
type object []field

type field struct {
	name  any
	value any
}

// fields reads names and values in turn.
func (in *input) fields(n int, read func() any) object {
	if n < 0 || n > len(in.rest)/2 {
		in.fail()
	}
	all := object{}
	for i := 0; i < n && in.err == nil; i++ {
		name := in.below(read)
		all = append(all, field{name, in.below(read)})
	}
	return all
}

// output is JSON. A value may have one part many times, or itself.
type output struct {
	bytes.Buffer
	err error
}

func (out *output) add(value any, depth int) {
	if depth > depthMax || out.Len() > outputMax {
		out.err = errMalformed
	}
	if out.err != nil {
		return
	}
	switch v := value.(type) {
	case object:
		out.WriteByte('{')
		for i, f := range v {
			if i > 0 {
				out.WriteByte(',')
			}
			out.name(f.name, depth)
			out.WriteByte(':')
			out.add(f.value, depth+1)
		}
		out.WriteByte('}')
	case []any:
		out.WriteByte('[')
		for i, inner := range v {
			if i > 0 {
				out.WriteByte(',')
			}
			out.add(inner, depth+1)
		}
		out.WriteByte(']')
	case []byte:
		if utf8.Valid(v) {
			out.add(string(v), depth)
		} else {
			out.add("hex "+hex.EncodeToString(v), depth)
		}
	case interface{ shown() any }:
		out.add(v.shown(), depth+1)
	default:
		text, err := json.Marshal(v)
		if err != nil { // numbers that JSON lacks
			text, _ = json.Marshal(errorText(v))
		}
		out.Write(text)
	}
}

// name writes the name of a field, which is text in JSON.
func (out *output) name(name any, depth int) {
	if text, ok := name.(string); ok {
		out.add(text, depth)
		return
	}
	inner := output{}
	inner.add(name, depth+1)
	if out.err = inner.err; inner.err != nil {
		return
	}
	if inner.Len() > 0 && inner.Bytes()[0] == '"' {
		out.Write(inner.Bytes())
	} else {
		out.add(inner.String(), depth)
	}
}
