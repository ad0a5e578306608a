package entry

import "encoding/binary"

// The payload of a compressed string. It is always inline, and the entry keeps the string's encoding and length.
const (
	dictionaryOff = 0
	heatOff       = 1
	frameLenOff   = 2
	frameOff      = 4

	// MaxFrameLen is the maximum length in bytes of a compressed string's frame.
	MaxFrameLen = 1<<16 - 1
)

// Compressed reports whether the value is a compressed string.
func (e Entry) Compressed() bool { return e.flags()&flagsCompressed == flagsCompressed }

func (e Entry) initCompressed(s *Shape) {
	vlen := e.bytes(e.vlenOff(), 3)
	binary.LittleEndian.PutUint16(vlen, uint16(s.StrLen))
	vlen[2] = uint8(s.StrLen >> 16)
	binary.LittleEndian.PutUint16(e.bytes(e.payloadOff()+frameLenOff, 2), uint16(s.FrameLen))
	e.SetHeat(0)
}

// Frame returns a view of the bytes that a compressed string is stored as.
func (e Entry) Frame() []byte {
	off := e.payloadOff()
	return e.bytes(off+frameOff, int(e.u16(off+frameLenOff)))
}

// Dictionary returns the number of a compressed string's dictionary. Package types numbers them in each arena.
func (e Entry) Dictionary() uint8 { return *e.u8(e.payloadOff() + dictionaryOff) }

// SetDictionary sets the number of a compressed string's dictionary.
func (e Entry) SetDictionary(n uint8) { *e.u8(e.payloadOff() + dictionaryOff) = n }

// Heat returns the byte in which package keyspace counts the recent reads of a compressed string. It starts as 0.
func (e Entry) Heat() uint8 { return *e.u8(e.payloadOff() + heatOff) }

// SetHeat sets the byte that Heat returns.
func (e Entry) SetHeat(heat uint8) { *e.u8(e.payloadOff() + heatOff) = heat }

// A Mark records with which dictionary the compression of a raw string was last tried, whatever the result. Marks take
// no space: they are the encoding numbers that strings do not use. Writing a string removes its mark.
type Mark uint8

// NoMark is the mark of a string that has not been tried, and of all other values.
const NoMark Mark = 0

const (
	firstMark Mark = 3
	lastMark  Mark = 15
)

// Next returns the mark after m, which is never NoMark. The marks repeat after a dozen or so.
func (m Mark) Next() Mark {
	if m == NoMark || m == lastMark {
		return firstMark
	}
	return m + 1
}

func (f typeByte) isMark() bool { return Mark(f) >= firstMark && Mark(f) <= lastMark }

// Mark returns the entry's mark.
func (e Entry) Mark() Mark {
	if f := typeByte(*e.u8(0)); f.isMark() {
		return Mark(f)
	}
	return NoMark
}

// SetMark sets the mark of a string with the encoding Raw.
func (e Entry) SetMark(m Mark) { *e.u8(0) = uint8(m) }
