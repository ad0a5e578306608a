// Package decode detects the format of a binary value and converts it to readable text. It decompresses gzip, zlib,
// zstd and lz4, and deserializes MessagePack, PHP's serialize format, Python pickle, Java object streams and Protocol
// Buffers.
//
//	bytes ──▶ gzip, zlib, zstd, lz4 ──▶ msgpack, php, pickle, java, protobuf ──▶ JSON
//
// The input is untrusted, because any client that can write to the server controls it. The decoders therefore execute
// no code, allocate memory only for bytes that are present, and limit the nesting depth and the output size.
//
// The package has its own decoders rather than using libraries. The existing pickle libraries either allocate whatever
// length the input claims or do not support objects, and none preserves the order of fields.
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
	maxDecompressed = 4 << 20 // in bytes
	maxLayers       = 3       // nested layers of compression
	maxDepth        = 100     // nesting depth of a value
	maxOutput       = 1 << 20 // approximate limit of the text, in bytes
)

// Result is a decoded value.
type Result struct {
	Steps []string `json:"steps"` // formats from the outside in, such as gzip, msgpack; empty for plain text
	Text  string   `json:"text"`  // JSON for a serialization format, otherwise the plain text or a hex dump
}

// compressions lists the compression formats and their magic numbers.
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

// formats lists the serialization formats in the order in which they are tried. Protocol Buffers come last, because
// almost any byte string parses as a message.
var formats = []struct {
	name string
	read func(*input) any
}{
	{"java", (*input).java}, {"pickle", (*input).pickle}, {"php", (*input).php}, {"msgpack", (*input).msgpack},
	{"protobuf", (*input).protobuf},
}

// Decode detects the format of data and decodes it. Binary data in an unknown format yields a hex dump.
func Decode(data []byte) Result {
	r := Result{Steps: []string{}}
	for range maxLayers {
		name, plain := decompress(data)
		if name == "" {
			break
		}
		r.Steps, data = append(r.Steps, name), plain
	}
	for _, f := range formats {
		if f.name == "msgpack" && utf8.Valid(data) {
			break // data is plain text; skip msgpack and protobuf, which have no signature and could match by accident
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
	r.Text = hex.Dump(data[:min(len(data), maxOutput/4)])
	return r
}

// decompress removes one layer of compression and returns the format's name, or "" if data is not compressed.
func decompress(data []byte) (name string, plain []byte) {
	for _, c := range compressions {
		if !bytes.HasPrefix(data, []byte(c.magic)) {
			continue
		}
		r, err := c.open(bytes.NewReader(data))
		if err != nil {
			return "", nil
		}
		plain, err := io.ReadAll(io.LimitReader(r, maxDecompressed))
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

// input is the unread remainder of a value. Errors are sticky: after the first, all reads return zero values.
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
	data := in.rest[:n]
	in.rest = in.rest[n:]
	return data
}

// bigEndian reads a big-endian unsigned integer of size bytes.
func (in *input) bigEndian(size int) (n uint64) {
	for _, b := range in.take(size) {
		n = n<<8 | uint64(b)
	}
	return n
}

// nested increments the nesting depth and calls readValue. It fails if the depth exceeds maxDepth.
func (in *input) nested(readValue func() any) any {
	in.depth++
	if in.depth > maxDepth {
		return in.fail()
	}
	defer func() { in.depth-- }()
	return readValue()
}

// elements reads n elements. Each element takes at least one byte, so n cannot exceed the remaining input.
func (in *input) elements(n int, read func() any) []any {
	if n < 0 || n > len(in.rest) {
		in.fail()
	}
	all := []any{} // not preallocated, because n is untrusted
	for i := 0; i < n && in.err == nil; i++ {
		all = append(all, in.nested(read))
	}
	return all
}

// object is an ordered list of fields.
type object []field

type field struct {
	name  any
	value any
}

// fields reads n pairs of a name and a value.
func (in *input) fields(n int, read func() any) object {
	if n < 0 || n > len(in.rest)/2 {
		in.fail()
	}
	all := object{}
	for i := 0; i < n && in.err == nil; i++ {
		name := in.nested(read)
		all = append(all, field{name, in.nested(read)})
	}
	return all
}

// output accumulates JSON. Its depth and size are limited, because shared or cyclic references in a decoded value could
// otherwise expand to huge or endless text.
type output struct {
	bytes.Buffer
	err error
}

func (out *output) add(value any, depth int) {
	if depth > maxDepth || out.Len() > maxOutput {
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
	case interface{ jsonValue() any }:
		out.add(v.jsonValue(), depth+1)
	default:
		text, err := json.Marshal(v)
		if err != nil { // NaN or infinity
			text, _ = json.Marshal(nonFiniteText(v))
		}
		out.Write(text)
	}
}

// name writes a field name. JSON requires a string, so other types are converted.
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
