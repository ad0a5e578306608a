package probabilistic

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"

	"vermilion/internal/storage/object"
)

// tape stores the fields of a serialized value as plain bytes, which a fuzzer can mutate.
type tape struct{ bytes.Buffer }

func recordTape(save func([]byte, object.Writer), value []byte) []byte {
	var t tape
	save(value, &t)
	return t.Bytes()
}

func playTape(fields []byte) *tapeReader { return &tapeReader{fields} }

func (t *tape) Uint(n uint64)   { t.Write(binary.AppendUvarint(nil, n)) }
func (t *tape) Float(f float64) { t.Uint(math.Float64bits(f)) }

func (t *tape) Text(b []byte) {
	t.Uint(uint64(len(b)))
	t.Write(b)
}

func (t *tape) LongText(text object.LongText) error {
	t.Uint(uint64(text.Size))
	return text.Produce(t)
}

type tapeReader struct{ rest []byte }

func (r *tapeReader) Uint() (uint64, error) {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		return 0, io.ErrUnexpectedEOF
	}
	r.rest = r.rest[size:]
	return n, nil
}

func (r *tapeReader) Int() (int64, error) {
	n, err := r.Uint()
	return int64(n), err
}

func (r *tapeReader) Float() (float64, error) {
	n, err := r.Uint()
	return math.Float64frombits(n), err
}

func (r *tapeReader) Text() (text []byte, err error) {
	n, err := r.Uint()
	if err != nil || n > uint64(len(r.rest)) {
		return nil, io.ErrUnexpectedEOF
	}
	text, r.rest = r.rest[:n], r.rest[n:]
	return text, nil
}

// frozenCopy imitates a snapshot, which preserves the bytes of a value when a write to them is announced.
type frozenCopy struct {
	current   func() []byte
	size      int
	preserved map[int]byte
}

func freezeValue(current func() []byte) *frozenCopy {
	return &frozenCopy{current, len(current()), map[int]byte{}}
}

func (f *frozenCopy) beforeWrite(from, to int) {
	for i := from; i < min(to, f.size); i++ {
		if _, ok := f.preserved[i]; !ok {
			f.preserved[i] = f.current()[i]
		}
	}
}

// value returns the bytes that the snapshot would read now.
func (f *frozenCopy) value() []byte {
	value := bytes.Clone(f.current()[:f.size])
	for i, b := range f.preserved {
		value[i] = b
	}
	return value
}

func noSnapshot(int, int) {}
