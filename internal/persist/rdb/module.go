package rdb

import (
	"cmp"
	"encoding/binary"
	"math"
	"strings"

	"vermilion/internal/storage/object"
)

// moduleDigits is the alphabet of module type names.
const moduleDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

// ModuleName returns the nine-character name stored in the upper 54 bits of a module type ID.
func ModuleName(id uint64) string {
	var name [9]byte
	id >>= 10
	for i := len(name) - 1; i >= 0; i-- {
		name[i] = moduleDigits[id&63]
		id >>= 6
	}
	return string(name[:])
}

// moduleID returns the 64-bit ID of a module type. The name occupies the upper 54 bits, and the encoding version the
// lower 10 bits.
func moduleID(name string, version int) (id uint64) {
	for _, c := range []byte(name) {
		id = id<<6 | uint64(strings.IndexByte(moduleDigits, c))
	}
	return id<<10 | uint64(version)
}

// Module writes a value in the format of a Redis module type. It calls writeFields to write the value's fields.
func (w *Writer) Module(name string, version int, writeFields func(to object.Writer)) {
	w.BeginModule(name, version)
	w.ModulePart(writeFields)
	w.EndModule()
}

// BeginModule starts a module value that is written incrementally. It must be followed by calls to ModulePart and then
// EndModule.
func (w *Writer) BeginModule(name string, version int) { w.Len(moduleID(name, version)) }

// ModulePart writes the next fields of a module value.
func (w *Writer) ModulePart(writeFields func(to object.Writer)) { writeFields(moduleWriter{w}) }

// LongModulePart is like ModulePart for fields that may include long strings. An error from writeFields is sticky, like
// an output error.
func (w *Writer) LongModulePart(writeFields func(to object.LongWriter) error) {
	err := writeFields(moduleWriter{w})
	w.err = cmp.Or(w.err, err)
}

// EndModule ends a module value.
func (w *Writer) EndModule() { w.Len(moduleEOF) }

// moduleWriter writes the fields of a module value, each preceded by its opcode.
type moduleWriter struct{ w *Writer }

// Uint implements object.Writer.
func (m moduleWriter) Uint(n uint64) {
	m.w.Len(moduleUint)
	m.w.Len(n)
}

// Float implements object.Writer.
func (m moduleWriter) Float(f float64) {
	m.w.Len(moduleDouble)
	m.w.Score(f)
}

// Text implements object.Writer.
func (m moduleWriter) Text(b []byte) {
	m.w.Len(moduleString)
	m.w.String(b)
}

// LongText implements object.LongWriter.
func (m moduleWriter) LongText(text object.LongText) error {
	m.w.Len(moduleString)
	return m.w.LongString(text)
}

// Module reads the fields of a module value. It implements object.BulkReader and object.PartReader.
type Module struct {
	id      uint64
	d       *Decoder
	text    []byte // the last string read
	inParts bool   // TextPart is in the middle of a string
	ended   bool
}

// Type returns the name and the encoding version of the value's module type.
func (m *Module) Type() (name string, version int) { return ModuleName(m.id), int(m.id & 1023) }

// Uint implements object.Reader.
func (m *Module) Uint() (uint64, error) {
	var n [1]uint64
	err := m.Uints(n[:])
	return n[0], err
}

// Uints fills dst with the next unsigned integers.
func (m *Module) Uints(dst []uint64) (err error) {
	for i := 0; i < len(dst) && err == nil; i++ {
		if !m.ended {
			i += m.d.src.shortUints(dst[i:])
		}
		if i < len(dst) {
			dst[i], err = m.expect(moduleUint)
		}
	}
	return err
}

// shortUints is the fast path of Uints. It reads module fields into dst, and stops at the first field that is not
// already buffered or is not an unsigned integer of at most 32 bits. Nearly all fields of a vector set are such
// integers. It returns the number of fields read.
func (s *source) shortUints(dst []uint64) (n int) {
	rest := s.buf[s.pos:]
	for ; n < len(dst) && len(rest) >= 6 && rest[0] == moduleUint && rest[1] <= len32Bit; n++ {
		switch first := rest[1]; {
		case first == len32Bit:
			dst[n], rest = uint64(binary.BigEndian.Uint32(rest[2:])), rest[6:]
		case first < len14Bit:
			dst[n], rest = uint64(first), rest[2:]
		default:
			dst[n], rest = uint64(first&^lenMask)<<8|uint64(rest[2]), rest[3:]
		}
	}
	s.pos = len(s.buf) - len(rest)
	return n
}

// Int implements object.Reader. Redis modules store signed integers with the unsigned opcode.
func (m *Module) Int() (int64, error) {
	n, err := m.expect(moduleUint)
	return int64(n), err
}

// Float implements object.Reader.
func (m *Module) Float() (float64, error) {
	bits, err := m.expect(moduleDouble)
	return math.Float64frombits(bits), err
}

// Text implements object.Reader.
func (m *Module) Text() ([]byte, error) {
	_, err := m.expect(moduleString)
	return m.text, err
}

// TextPart implements object.PartReader.
func (m *Module) TextPart() (part []byte, more bool, err error) {
	s := &m.d.src
	if m.inParts {
		part, err = s.nextPart()
		err = truncatedModule(err, ReasonModuleString, m.id)
	} else {
		var op uint64
		op, _, err = m.field(func() (err error) {
			part, err = s.firstPart(&m.d.texts[0])
			return err
		})
		if err == nil && op != moduleString {
			err = s.failText(ReasonModuleOpcode, ModuleName(m.id))
		}
	}
	m.inParts = err == nil && s.parts.stored > 0
	return part, m.inParts, err
}

func (m *Module) expect(wantOp uint64) (n uint64, err error) {
	op, n, err := m.next()
	if err == nil && op != wantOp {
		err = m.d.src.failText(ReasonModuleOpcode, ModuleName(m.id))
	}
	return n, err
}

// Next returns the next field of any type: either a string, or a number as eight little-endian bytes. The result is
// valid until the next call. ok is false after the last field.
func (m *Module) Next() (part []byte, ok bool, err error) {
	op, n, err := m.next()
	if err == nil && op != moduleString {
		m.text = binary.LittleEndian.AppendUint64(nil, n)
	}
	return m.text, err == nil && op != moduleEOF, err
}

func (m *Module) next() (op, n uint64, err error) {
	return m.field(func() (err error) {
		m.text, err = m.d.str()
		return err
	})
}

// field is like source.moduleField, but does not read past the last field.
func (m *Module) field(readString func() error) (op, n uint64, err error) {
	if m.ended {
		return moduleEOF, 0, nil
	}
	op, n, err = m.d.src.moduleField(m.id, readString)
	m.ended = op == moduleEOF
	return op, n, err
}

func (d *Decoder) module(t Type, v Visitor) error {
	if t == TypeModule {
		return d.src.fail(ReasonModulePreGA)
	}
	id, err := d.src.number()
	if err != nil {
		return d.truncated(err, ReasonModuleID)
	}
	m := &Module{id: id, d: d}
	if err := v.Module(m); err != nil || m.ended {
		return err
	}
	return d.src.skipModule(id)
}

// skipModule skips the remaining fields of a module value.
func (s *source) skipModule(id uint64) error {
	for {
		if op, _, err := s.moduleField(id, s.skipString); err != nil || op == moduleEOF {
			return err
		}
	}
}

// moduleField reads the next field of a module value and returns its opcode. If the field is a number, n holds its raw
// bits. If it is a string, moduleField calls readString to consume it.
func (s *source) moduleField(id uint64, readString func() error) (op, n uint64, err error) {
	op, err = s.number()
	if err != nil {
		return op, 0, err
	}
	var reason Reason
	switch op {
	case moduleEOF:
	case moduleSint, moduleUint:
		reason = ReasonModuleInteger
		n, err = s.number()
	case moduleFloat:
		reason = ReasonModuleFloat
		var b []byte
		if b, err = s.take(4); err == nil {
			n = uint64(binary.LittleEndian.Uint32(b))
		}
	case moduleDouble:
		reason = ReasonModuleDouble
		n, err = s.uint64()
	case moduleString:
		reason = ReasonModuleString
		err = readString()
	default:
		return op, 0, s.failText(ReasonModuleOpcode, ModuleName(id))
	}
	return op, n, truncatedModule(err, reason, id)
}

// truncatedModule is like Decoder.truncated for a field of the module type with the given ID.
func truncatedModule(err error, r Reason, id uint64) error {
	if e, ok := err.(*Error); ok && e.Reason == ReasonEOF {
		e.Reason, e.Detail = r, ModuleName(id)
	}
	return err
}
