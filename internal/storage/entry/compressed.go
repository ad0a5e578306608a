package entry

import (
	"encoding/binary"
	"slices"

	"vermilion/internal/storage/arena"
)

// A Payload is a view of a compressed value. That of a string is inside its entry, which keeps the string's encoding
// and length. That of a hash or a JSON document is its root block, so the entry need not move.
type Payload []byte

const (
	dictionaryOff = 0
	heatOff       = 1
	frameLenOff   = 2
	frameOff      = 4

	// MaxFrameLen is the maximum length in bytes of a compressed value's frame.
	MaxFrameLen = 1<<16 - 1
)

// PayloadSize returns the bytes of a payload whose frame has the given length.
func PayloadSize(frameLen int) int { return frameOff + frameLen }

func (p Payload) init() {
	binary.LittleEndian.PutUint16(p[frameLenOff:], uint16(len(p.Frame())))
	p.SetHeat(0)
}

// Frame returns the compressed bytes.
func (p Payload) Frame() []byte { return p[frameOff:] }

// Dictionary returns the number of the frame's dictionary. Package types numbers them in each arena.
func (p Payload) Dictionary() uint8 { return p[dictionaryOff] }

// SetDictionary sets the number of the frame's dictionary.
func (p Payload) SetDictionary(n uint8) { p[dictionaryOff] = n }

// Heat returns the byte in which package keyspace counts the recent reads of the value. It starts as 0.
func (p Payload) Heat() uint8 { return p[heatOff] }

// SetHeat sets the byte that Heat returns.
func (p Payload) SetHeat(heat uint8) { p[heatOff] = heat }

// PayloadAt returns the payload in a compressed root block.
func PayloadAt(a *arena.Arena, root arena.Ref) Payload { return At(a, root).payloadAt(0) }

func (e Entry) payloadAt(off int) Payload { return e.bytes(off, frameOff+int(e.u16(off+frameLenOff))) }

// Payload returns the payload of e, a compressed entry in a.
func (e Entry) Payload(a *arena.Arena) Payload {
	if e.CompressedRoot() {
		return PayloadAt(a, e.Root())
	}
	return e.inlinePayload()
}

func (e Entry) inlinePayload() Payload { return e.payloadAt(e.payloadOff()) }

// Compressed reports whether the value is compressed as a whole, and so has a Payload.
func (e Entry) Compressed() bool { return e.CompressedString() || e.CompressedRoot() }

// CompressedString reports whether the value is a compressed string.
func (e Entry) CompressedString() bool { return e.flags()&flagsCompressed == flagsCompressed }

// CompressedRoot reports whether the value is a compressed hash or JSON document.
func (e Entry) CompressedRoot() bool { return e.IsMarkedCollection() && *e.u8(0)&compressedRoot != 0 }

func (e Entry) initCompressed(s *Shape) {
	vlen := e.bytes(e.vlenOff(), 3)
	binary.LittleEndian.PutUint16(vlen, uint16(s.StrLen))
	vlen[2] = uint8(s.StrLen >> 16)
	Payload(e.bytes(e.payloadOff(), PayloadSize(s.FrameLen))).init()
}

// AllocCompressedRoot gives a marked collection a new payload for a frame of the given length. The caller must have
// freed the previous value.
func (e Entry) AllocCompressedRoot(a *arena.Arena, frameLen int) {
	size := PayloadSize(frameLen)
	e.SetRoot(a.Alloc(size))
	Payload(a.View(e.Root(), size)).init()
	*e.u8(0) |= compressedRoot
}

// A Mark records with which dictionary the compression of a value was last tried, whatever the result. Marks take no
// space: they are values of the type byte that nothing else uses. Writing a value removes its mark.
type Mark uint8

// NoMark is the mark of a value that has not been tried.
const NoMark Mark = 0

const (
	firstMark Mark = 3
	lastMark  Mark = 15
)

// markable lists the collections that are compressed as a whole. Each has markedRange type bytes from firstMarked on,
// which hold the mark and the bit compressedRoot.
var markable = [...]typeByte{
	typeByteOf(Hash, Listpack), typeByteOf(Hash, HashTable), typeByteOf(Hash, ListpackEx),
	typeByteOf(Hash, HashTableEx), typeByteOf(JSON, Native),
}

const (
	firstMarked    = typeByte(0x60)
	markedRange    = 0x20
	compressedRoot = 0x10

	_ = firstMarked - firstNative - typeByte(NumTypes-Stream) // overflows if there are too many types
)

// marked returns the meaning of f, one of the marked type bytes of the collection m.
func (m meaning) marked(f typeByte) meaning {
	m.mark = Mark(f) & lastMark
	switch {
	case f&compressedRoot == 0:
	case m.encoding == HashTable:
		m.encoding = Listpack
	case m.encoding == HashTableEx:
		m.encoding = ListpackEx
	}
	return m
}

// Next returns the mark after m, which is never NoMark. The marks repeat after a dozen or so.
func (m Mark) Next() Mark {
	if m == NoMark || m == lastMark {
		return firstMark
	}
	return m + 1
}

// Mark returns the entry's mark.
func (e Entry) Mark() Mark { return meanings[*e.u8(0)].mark }

// IsMarkedCollection reports whether the value is a hash or a JSON document with a mark. All compressed ones have one.
func (e Entry) IsMarkedCollection() bool { return typeByte(*e.u8(0)) >= firstMarked }

// SetMark sets the mark of a hash, a JSON document, or a string with the encoding Raw.
func (e Entry) SetMark(m Mark) {
	f := typeByte(*e.u8(0))
	if i := slices.Index(markable[:], f); i >= 0 {
		f = firstMarked + markedRange*typeByte(i)
	}
	*e.u8(0) = uint8(f)&^uint8(lastMark) | uint8(m)
}
