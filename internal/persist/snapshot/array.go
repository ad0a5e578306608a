package snapshot

import (
	"vermilion/internal/types"
)

// ArrayLast writes the index of the element that was most recently inserted into a Redis array.
func (v valueWriter) ArrayLast(i uint64) { v.w.ArrayLast(i) }

// ArrayValue writes an array element.
func (v valueWriter) ArrayValue(i uint64, value types.ArrayValue) {
	if n, ok := value.Integer(); ok {
		v.w.ArrayInteger(i, n)
	} else if f, ok := value.Float(); ok {
		v.w.ArrayFloat(i, f)
	} else {
		var buf [32]byte
		v.w.ArrayText(i, value.Text(&buf))
	}
}

// ArrayLast records the index of the most recently inserted element, so that the generated commands can restore it with
// ARSEEK.
func (v valueCommands) ArrayLast(i uint64) { v.Last(i) }

// ArrayValue adds an array element.
func (v valueCommands) ArrayValue(i uint64, value types.ArrayValue) {
	var buf [32]byte
	v.Item(i, value.Text(&buf))
}

func (b *builder) arrayLimits() types.ArrayLimits {
	return types.ArrayLimits{
		Slice: int(b.cfg.ArraySliceSize), Sparse: int(b.cfg.ArraySparseKmax), Dense: int(b.cfg.ArraySparseKmin),
	}
}

// ArrayLast implements rdb.Visitor.
func (b *builder) ArrayLast(i uint64) error {
	b.storage.array = types.NewTempArray(b.a, b.arrayLimits())
	b.array = &b.storage.array
	b.array.SetLast(i)
	return nil
}

// ArrayValue implements rdb.Visitor.
func (b *builder) ArrayValue(i uint64, value []byte) error {
	if err := b.checkCapacity(len(value)); err != nil {
		return err
	}
	b.array.Set(i, value, b.arrayLimits())
	return nil
}
