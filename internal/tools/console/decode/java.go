package decode

import (
	"math"
	"strings"
)

// The parts of a stream that Java's ObjectOutputStream has written.
const (
	javaNull = iota + 0x70
	javaReference
	javaClassDesc
	javaObject
	javaString
	javaArray
	javaClass
	javaBlock
	javaEndBlock
	javaReset
	javaLongBlock
	javaException
	javaLongString
	javaProxyClass
	javaEnum
)

// javaClassOf describes the objects of a class.
type javaClassOf struct {
	name   string
	flags  byte
	fields []javaField
	super  *javaClassOf
}

func (c *javaClassOf) shown() any { return c.name }

type javaField struct {
	kind byte // as in names of types: I, J, L ...
	name string
}

// javaThing is an object while it is read: others may already refer to it.
type javaThing struct{ value any }

func (t *javaThing) shown() any { return t.value }

// javaReader keeps what the stream may refer to.
type javaReader struct {
	*input
	handles []any
}

// java reads such a stream. No class is loaded and no code is run.
func (in *input) java() any {
	if len(in.rest) < 5 || string(in.take(4)) != "\xac\xed\x00\x05" {
		return in.fail()
	}
	r := &javaReader{input: in}
	return r.content()
}

func (r *javaReader) utf() string { return string(r.take(int(r.number(2)))) }

func (r *javaReader) keep(v any) any {
	r.handles = append(r.handles, v)
	return v
}

func (r *javaReader) content() any { return r.below(r.part) }

func (r *javaReader) part() any {
	switch kind := byte(r.number(1)); kind {
	case javaNull:
		return nil
	case javaReference:
		at := int(r.number(4)) - 0x7e0000
		if at < 0 || at >= len(r.handles) {
			return r.fail()
		}
		return r.handles[at]
	case javaClassDesc:
		return r.classDesc()
	case javaString:
		return r.keep(r.utf())
	case javaLongString:
		return r.keep(string(r.take(int(r.number(8)))))
	case javaBlock:
		return r.take(int(r.number(1)))
	case javaLongBlock:
		return r.take(int(r.number(4)))
	case javaClass:
		return r.keep(r.class())
	case javaObject, javaArray, javaEnum:
		class := r.class()
		if class == nil {
			return r.fail()
		}
		thing := &javaThing{}
		r.keep(thing)
		switch kind {
		case javaObject:
			thing.value = r.object(class)
		case javaArray:
			thing.value = r.array(class)
		default:
			thing.value = r.content()
		}
		return thing
	}
	return r.fail()
}

// class reads a description, or a reference to one.
func (r *javaReader) class() *javaClassOf {
	class, _ := r.content().(*javaClassOf)
	return class
}

func (r *javaReader) classDesc() any {
	class := &javaClassOf{name: r.utf()}
	r.take(8) // the version
	r.keep(class)
	class.flags = byte(r.number(1))
	for range r.number(2) {
		f := javaField{kind: byte(r.number(1)), name: r.utf()}
		if f.kind == 'L' || f.kind == '[' {
			r.content() // the name of its type
		}
		if r.err != nil {
			return nil
		}
		class.fields = append(class.fields, f)
	}
	r.annotations()
	class.super = r.class()
	return class
}

// annotations are what a class has written in its own way.
func (r *javaReader) annotations() (all []any) {
	for r.err == nil {
		if len(r.rest) > 0 && r.rest[0] == javaEndBlock {
			r.take(1)
			return all
		}
		all = append(all, r.content())
	}
	return nil
}

const (
	javaWrites       = 1 // the class has a method of its own for writing
	javaSerializable = 2
)

// object reads the fields of all classes, the most general first.
func (r *javaReader) object(class *javaClassOf) any {
	var all []*javaClassOf
	for c := class; c != nil && len(all) < depthMax; c = c.super { // a class that is its own parent has no end
		all = append([]*javaClassOf{c}, all...)
	}
	found := object{{"class", class.name}}
	if strings.HasPrefix(class.name, "java.lang.") && len(class.fields) == 1 { // a number as an object
		return r.value(class.fields[0].kind)
	}
	for _, c := range all {
		if r.err != nil {
			return nil
		}
		if c.flags&javaSerializable != 0 {
			for _, f := range c.fields {
				found = append(found, field{f.name, r.value(f.kind)})
			}
		}
		if c.flags&javaSerializable == 0 || c.flags&javaWrites != 0 {
			var own []any
			for _, part := range r.annotations() {
				if _, isBlock := part.([]byte); !isBlock { // sizes, mostly
					own = append(own, part)
				}
			}
			if len(own) > 0 {
				found = append(found, field{"elements", own})
			}
		}
	}
	return found
}

func (r *javaReader) array(class *javaClassOf) any {
	if len(class.name) < 2 {
		return r.fail()
	}
	kind, n := class.name[1], int(r.number(4))
	if kind == 'B' {
		return r.take(n)
	}
	return r.many(n, func() any { return r.value(kind) })
}

func (r *javaReader) value(kind byte) any {
	switch kind {
	case 'B':
		return int8(r.number(1))
	case 'C':
		return string(rune(r.number(2)))
	case 'D':
		return math.Float64frombits(r.number(8))
	case 'F':
		return math.Float32frombits(uint32(r.number(4)))
	case 'I':
		return int32(r.number(4))
	case 'J':
		return int64(r.number(8))
	case 'S':
		return int16(r.number(2))
	case 'Z':
		return r.number(1) != 0
	case 'L', '[':
		return r.content()
	}
	return r.fail()
}
