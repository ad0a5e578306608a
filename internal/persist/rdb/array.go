package rdb

import (
	"encoding/binary"
	"math"

	"vermilion/internal/base/num"
)

// NoIndex is the sentinel for "no index" in a value of the Redis array type (the AR* commands).
const NoIndex = math.MaxUint64

// Encodings of array values.
const (
	arrayText = iota
	arrayInteger
	arrayFloat
	arrayShort // a string of at most arrayShortMax bytes

	arrayShortMax = 7
)

// ArrayVisitor receives an array: one call to ArrayLast, followed by the values.
type ArrayVisitor interface {
	// ArrayLast receives the index of the most recently inserted element, or NoIndex.
	ArrayLast(i uint64) error
	ArrayValue(i uint64, value []byte) error
}

// ArrayLast does nothing.
func (Ignore) ArrayLast(uint64) error { return nil }

// ArrayValue does nothing.
func (Ignore) ArrayValue(uint64, []byte) error { return nil }

// ArrayLast writes the index of the most recently inserted element, or NoIndex. An array is written as the number of
// its values, then this index, and then the values.
func (w *Writer) ArrayLast(i uint64) {
	if i == NoIndex {
		w.Len(0)
		return
	}
	w.Len(1)
	w.Len(i)
}

// ArrayInteger writes the integer n at array index i.
func (w *Writer) ArrayInteger(i uint64, n int64) {
	w.Len(i)
	w.Len(arrayInteger)
	w.buf = binary.LittleEndian.AppendUint64(w.buf, uint64(n))
}

// ArrayFloat writes the floating-point number f at array index i.
func (w *Writer) ArrayFloat(i uint64, f float64) {
	w.Len(i)
	w.Len(arrayFloat)
	w.Score(f)
}

// ArrayText writes a string at array index i.
func (w *Writer) ArrayText(i uint64, text []byte) {
	w.Len(i)
	if len(text) <= arrayShortMax {
		w.Len(arrayShort)
	} else {
		w.Len(arrayText)
	}
	w.String(text)
}

// array decodes a TypeArray value: the number of values, the last insertion index, and (index, value) pairs.
func (d *Decoder) array(v Visitor) error {
	n, err := d.src.count()
	if err != nil {
		return err
	}
	last, err := d.arrayLast()
	if err != nil {
		return err
	}
	if n == 0 {
		return d.src.fail(ReasonArray)
	}
	if err := v.ArrayLast(last); err != nil {
		return err
	}
	for ; n > 0; n-- {
		i, err := d.src.number()
		if err != nil {
			return err
		}
		if i == NoIndex {
			return d.src.fail(ReasonArray)
		}
		value, err := d.arrayValue()
		if err != nil {
			return err
		}
		if err := v.ArrayValue(i, value); err != nil {
			return err
		}
	}
	return nil
}

func (d *Decoder) arrayLast() (uint64, error) {
	hasLast, err := d.src.number()
	switch {
	case err != nil || hasLast == 0:
		return NoIndex, err
	case hasLast > 1:
		return 0, d.src.fail(ReasonArray)
	}
	return d.src.number()
}

// arrayValue reads an array value and returns its text form, which is valid until the next call.
func (d *Decoder) arrayValue() ([]byte, error) {
	kind, err := d.src.number()
	if err != nil {
		return nil, err
	}
	switch kind {
	case arrayText, arrayShort:
		return d.str()
	case arrayInteger, arrayFloat:
		u, err := d.src.uint64()
		if err != nil {
			return nil, err
		}
		if kind == arrayInteger {
			return num.AppendInt(d.texts[0].Reserve(maxIntegerLen), int64(u)), nil
		}
		if f := math.Float64frombits(u); f-f == 0 {
			const maxDecimalLen = 400 // enough for any float64 without an exponent
			return num.AppendDecimal(d.texts[0].Reserve(maxDecimalLen), f), nil
		}
	}
	return nil, d.src.fail(ReasonArray)
}

func (s *source) skipArray() error {
	n, err := s.count()
	if err != nil {
		return err
	}
	hasLast, err := s.number()
	if err == nil && hasLast != 0 {
		_, err = s.number()
	}
	for ; err == nil && n > 0; n-- {
		err = s.skipArrayValue()
	}
	return err
}

func (s *source) skipArrayValue() error {
	if _, err := s.number(); err != nil {
		return err
	}
	kind, err := s.number()
	switch {
	case err != nil:
		return err
	case kind == arrayInteger || kind == arrayFloat:
		return s.skip(8)
	}
	return s.skipString()
}
