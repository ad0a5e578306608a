package intset

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Validate returns an error if b, which may be arbitrary bytes, is not a valid intset. It checks the header, and also
// the order of the values if deep is set. Like Redis it rejects an empty set, because no key may hold one.
func Validate(b []byte, deep bool) error {
	if len(b) < headerSize {
		return fmt.Errorf("intset of %d bytes is too short", len(b))
	}
	w := binary.LittleEndian.Uint32(b)
	if w != 2 && w != 4 && w != 8 {
		return fmt.Errorf("intset has values of %d bytes", w)
	}
	size := binary.LittleEndian.Uint32(b[4:])
	if uint64(len(b)) != headerSize+uint64(size)*uint64(w) {
		return fmt.Errorf("intset of %d bytes states %d values of %d bytes", len(b), size, w)
	}
	if size == 0 {
		return errors.New("intset is empty")
	}
	if !deep {
		return nil
	}
	for i := 1; i < int(size); i++ {
		if Get(b, i-1) >= Get(b, i) {
			return fmt.Errorf("intset value %d is not greater than the previous value", i)
		}
	}
	return nil
}
