package decode

import (
	"math"
	"strings"
)

// Type codes (TC_*) from the Java Object Serialization Specification, chapter 6.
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

// javaDescriptor is a class descriptor.
type javaDescriptor struct {
	name   string
	flags  byte
	fields []javaField
	super  *javaDescriptor
}

func (c *javaDescriptor) jsonValue() any { return c.name }

type javaField struct {
	kind byte // JVM type code: I, J, L ...
	name string
}

// javaRef is a placeholder for an object, so that back references can point to it while it is still being read.
type javaRef struct{ value any }

func (t *javaRef) jsonValue() any { return t.value }

// javaReader reads a stream and keeps the table of handles for back references.
type javaReader struct {
	*input
	handles []any
}

// java reads a stream written by ObjectOutputStream, without loading classes or running code.
func (in *input) java() any {
	if len(in.rest) < 5 || string(in.take(4)) != "\xac\xed\x00\x05" {
		return in.fail()
	}
	r := &javaReader{input: in}
	return r.content()
}

func (r *javaReader) utf() string { return string(r.take(int(r.bigEndian(2)))) }

func (r *javaReader) addHandle(v any) any {
	r.handles = append(r.handles, v)
	return v
}

func (r *javaReader) content() any { return r.nested(r.item) }

// item reads a type code and the stream item that it introduces.
func (r *javaReader) item() any {
	switch kind := byte(r.bigEndian(1)); kind {
	case javaNull:
		return nil
	case javaReference:
		at := int(r.bigEndian(4)) - 0x7e0000
		if at < 0 || at >= len(r.handles) {
			return r.fail()
		}
		return r.handles[at]
	case javaClassDesc:
		return r.classDesc()
	case javaString:
		return r.addHandle(r.utf())
	case javaLongString:
		return r.addHandle(string(r.take(int(r.bigEndian(8)))))
	case javaBlock:
		return r.take(int(r.bigEndian(1)))
	case javaLongBlock:
		return r.take(int(r.bigEndian(4)))
	case javaClass:
		return r.addHandle(r.class())
	case javaObject, javaArray, javaEnum:
		class := r.class()
		if class == nil {
			return r.fail()
		}
		ref := &javaRef{}
		r.addHandle(ref)
		switch kind {
		case javaObject:
			ref.value = r.object(class)
		case javaArray:
			ref.value = r.array(class)
		default:
			ref.value = r.content()
		}
		return ref
	}
	return r.fail()
}

// class reads a class descriptor or a back reference to one.
func (r *javaReader) class() *javaDescriptor {
	class, _ := r.content().(*javaDescriptor)
	return class
}

func (r *javaReader) classDesc() any {
	class := &javaDescriptor{name: r.utf()}
	r.take(8) // serialVersionUID
	r.addHandle(class)
	class.flags = byte(r.bigEndian(1))
	for range r.bigEndian(2) {
		f := javaField{kind: byte(r.bigEndian(1)), name: r.utf()}
		if f.kind == 'L' || f.kind == '[' {
			r.content() // class name of the field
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

// annotations reads the custom data that a class wrote, up to the end-of-block marker.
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
	javaWriteMethod  = 1 // SC_WRITE_METHOD: the class has a writeObject method
	javaSerializable = 2
)

// object reads the fields of an object, starting with those of its topmost superclass.
func (r *javaReader) object(class *javaDescriptor) any {
	var hierarchy []*javaDescriptor
	// The loop is bounded because the chain of superclasses may be cyclic.
	for c := class; c != nil && len(hierarchy) < maxDepth; c = c.super {
		hierarchy = append([]*javaDescriptor{c}, hierarchy...)
	}
	result := object{{"class", class.name}}
	if strings.HasPrefix(class.name, "java.lang.") && len(class.fields) == 1 { // boxed primitive
		return r.value(class.fields[0].kind)
	}
	for _, c := range hierarchy {
		if r.err != nil {
			return nil
		}
		if c.flags&javaSerializable != 0 {
			for _, f := range c.fields {
				result = append(result, field{f.name, r.value(f.kind)})
			}
		}
		if c.flags&javaSerializable == 0 || c.flags&javaWriteMethod != 0 {
			var custom []any
			for _, item := range r.annotations() {
				// omit raw block data, which mostly holds the sizes of collections
				if _, isBlock := item.([]byte); !isBlock {
					custom = append(custom, item)
				}
			}
			if len(custom) > 0 {
				result = append(result, field{"elements", custom})
			}
		}
	}
	return result
}

func (r *javaReader) array(class *javaDescriptor) any {
	if len(class.name) < 2 {
		return r.fail()
	}
	kind, n := class.name[1], int(r.bigEndian(4))
	if kind == 'B' {
		return r.take(n)
	}
	return r.elements(n, func() any { return r.value(kind) })
}

// value reads a field value with the given JVM type code.
func (r *javaReader) value(kind byte) any {
	switch kind {
	case 'B':
		return int8(r.bigEndian(1))
	case 'C':
		return string(rune(r.bigEndian(2)))
	case 'D':
		return math.Float64frombits(r.bigEndian(8))
	case 'F':
		return math.Float32frombits(uint32(r.bigEndian(4)))
	case 'I':
		return int32(r.bigEndian(4))
	case 'J':
		return int64(r.bigEndian(8))
	case 'S':
		return int16(r.bigEndian(2))
	case 'Z':
		return r.bigEndian(1) != 0
	case 'L', '[':
		return r.content()
	}
	return r.fail()
}
