package decode

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// nonFiniteText formats NaN or infinity, which JSON cannot represent as numbers.
func nonFiniteText(v any) string { return fmt.Sprint(v) }

// msgpack reads MessagePack. Only a map or an array is accepted at the top level, because scalars would match too many
// inputs.
func (in *input) msgpack() any {
	if len(in.rest) == 0 || (in.rest[0]&0xe0 != 0x80 && (in.rest[0] < 0xdc || in.rest[0] > 0xdf)) {
		return in.fail()
	}
	return in.msgpackValue()
}

func (in *input) msgpackValue() any {
	switch b := byte(in.bigEndian(1)); {
	case b < 0x80:
		return b
	case b < 0x90:
		return in.fields(int(b&15), in.msgpackValue)
	case b < 0xa0:
		return in.elements(int(b&15), in.msgpackValue)
	case b < 0xc0:
		return in.take(int(b & 31))
	case b >= 0xe0:
		return int8(b)
	case b == 0xc0:
		return nil
	case b == 0xc2 || b == 0xc3:
		return b == 0xc3
	case b >= 0xc4 && b <= 0xc6: // bin
		return in.take(int(in.bigEndian(1 << (b - 0xc4))))
	case b >= 0xc7 && b <= 0xc9: // ext: an application-defined type
		size := int(in.bigEndian(1 << (b - 0xc7)))
		return object{{"type", int8(in.bigEndian(1))}, {"data", in.take(size)}}
	case b == 0xca:
		return math.Float32frombits(uint32(in.bigEndian(4)))
	case b == 0xcb:
		return math.Float64frombits(in.bigEndian(8))
	case b >= 0xcc && b <= 0xcf:
		return in.bigEndian(1 << (b - 0xcc))
	case b >= 0xd0 && b <= 0xd3:
		bits := 8 << (b - 0xd0)
		return int64(in.bigEndian(bits/8)<<(64-bits)) >> (64 - bits)
	case b >= 0xd4 && b <= 0xd8:
		return object{{"type", int8(in.bigEndian(1))}, {"data", in.take(1 << (b - 0xd4))}}
	case b >= 0xd9 && b <= 0xdb:
		return in.take(int(in.bigEndian(1 << (b - 0xd9))))
	case b == 0xdc || b == 0xdd:
		return in.elements(int(in.bigEndian(2<<(b-0xdc))), in.msgpackValue)
	case b == 0xde || b == 0xdf:
		return in.fields(int(in.bigEndian(2<<(b-0xde))), in.msgpackValue)
	}
	return in.fail()
}

// until consumes the input up to and including the byte delim, and returns the text before delim.
func (in *input) until(delim byte) string {
	i := strings.IndexByte(string(in.rest[:min(len(in.rest), 1000)]), delim)
	text := string(in.take(i))
	in.take(1)
	return text
}

// decimal reads a decimal integer that is terminated by delim.
func (in *input) decimal(delim byte) int {
	n, err := strconv.Atoi(in.until(delim))
	if err != nil {
		in.fail()
	}
	return n
}

// php reads the output of PHP's serialize, such as a:1:{s:4:"name";s:3:"Ada";}.
func (in *input) php() any {
	kind := string(in.take(2))
	switch kind {
	case "N;":
		return nil
	case "b:":
		return in.until(';') == "1"
	case "i:":
		return in.decimal(';')
	case "d:":
		text := in.until(';')
		n, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return in.fail()
		}
		return n
	case "s:":
		text := in.quoted()
		in.expect(";")
		return text
	case "a:":
		n := in.decimal(':')
		in.expect("{")
		all := in.fields(n, in.php)
		in.expect("}")
		return asList(all)
	case "O:":
		class := in.quoted()
		in.expect(":")
		n := in.decimal(':')
		in.expect("{")
		all := in.fields(n, in.php)
		in.expect("}")
		for i, f := range all { // strip the \0Class\0 prefix that PHP adds to the names of private fields
			if name, ok := f.name.([]byte); ok {
				all[i].name = string(name[strings.LastIndexByte(string(name), 0)+1:])
			}
		}
		return append(object{{"class", class}}, all...)
	case "E:":
		text := in.quoted()
		in.expect(";")
		return text
	case "r:", "R:":
		return fmt.Sprintf("the same as value %d", in.decimal(';'))
	}
	return in.fail()
}

// quoted reads a length-prefixed string such as 5:"hello".
func (in *input) quoted() []byte {
	n := in.decimal(':')
	in.expect(`"`)
	text := in.take(n)
	in.expect(`"`)
	return text
}

func (in *input) expect(text string) {
	if string(in.take(len(text))) != text {
		in.fail()
	}
}

// asList converts a PHP array whose keys are 0, 1, 2 ... to a list. It returns other arrays unchanged.
func asList(all object) any {
	list := make([]any, 0, len(all))
	for i, f := range all {
		if f.name != i {
			return all
		}
		list = append(list, f.value)
	}
	return list
}

// protobuf reads a Protocol Buffers message without its schema. Fields are named by their numbers.
func (in *input) protobuf() any {
	if len(in.rest) == 0 {
		return in.fail()
	}
	var all object
	for len(in.rest) > 0 && in.err == nil {
		number, kind, n := protowire.ConsumeTag(in.rest)
		in.take(n)
		var value any
		switch kind {
		case protowire.VarintType:
			v, n := protowire.ConsumeVarint(in.rest)
			in.take(n)
			value = int64(v)
		case protowire.Fixed32Type:
			v, n := protowire.ConsumeFixed32(in.rest)
			in.take(n)
			value = v
		case protowire.Fixed64Type:
			v, n := protowire.ConsumeFixed64(in.rest)
			in.take(n)
			value = v
		case protowire.BytesType:
			v, n := protowire.ConsumeBytes(in.rest)
			in.take(n)
			value = lengthDelimited(v, in.depth+1)
		default: // includes the deprecated group wire types, which are not supported
			return in.fail()
		}
		all = append(all, field{strconv.Itoa(int(number)), value})
	}
	return all
}

// lengthDelimited interprets a length-delimited field as text, as a nested message, or else as bytes.
func lengthDelimited(data []byte, depth int) any {
	if utf8.Valid(data) && !strings.ContainsFunc(string(data), func(r rune) bool { return r < ' ' && r != '\n' }) {
		return string(data)
	}
	in := &input{rest: data, depth: depth}
	if message := in.nested(in.protobuf); in.err == nil {
		return message
	}
	return data
}
