package probabilistic

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"

	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/object"
)

// TopKType is the data type of Top-K sketches. Its RDB encoding is compatible with RedisBloom:
//
//	k  width  depth  decay  all buckets  all heap slots  k items, each with a terminating NUL
//
// RedisBloom writes the heap slots as they are in its memory, in 24 bytes each:
//
//	fingerprint (4)  length (4)  address of the item (8)  count (4)  padding (4)
//
// It ignores the addresses when it loads a value. The address in the first slot is therefore free to hold the state of
// the random number generator. For a value from Redis, the address serves as a seed.
var TopKType = object.Type{Save: saveTopK, SaveLarge: saveLargeTopK, Load: loadTopK}

// The layout of a saved heap slot.
const (
	savedSlotLength  = 4
	savedSlotAddress = 8
	savedSlotCount   = 16
	savedSlotSize    = 24
)

func saveTopK(value []byte, to object.Writer) {
	t := TopK(value)
	h := t.header()
	h.saveParams(to)
	to.Text(t[topKHeaderSize:h.heapOffset()])
	to.Text(h.appendSlots(nil, t.heap(), true))
	var text []byte
	for _, s := range t.heap() {
		text = append(append(text[:0], t.text(s)...), 0)
		to.Text(text)
	}
}

func (p TopKParams) saveParams(to object.Writer) {
	to.Uint(uint64(p.K))
	to.Uint(uint64(p.Width))
	to.Uint(uint64(p.Depth))
	to.Float(p.Decay)
}

// appendSlots appends the saved form of slots to dst. isFirst tells whether the slots begin at the top of the heap.
func (h *topKHeader) appendSlots(dst []byte, slots []topKSlot, isFirst bool) []byte {
	for i, s := range slots {
		var saved [savedSlotSize]byte
		binary.LittleEndian.PutUint32(saved[:], s.fingerprint)
		binary.LittleEndian.PutUint32(saved[savedSlotLength:], s.length)
		binary.LittleEndian.PutUint32(saved[savedSlotCount:], s.count)
		if isFirst && i == 0 {
			binary.LittleEndian.PutUint64(saved[savedSlotAddress:], h.random)
		}
		dst = append(dst, saved[:]...)
	}
	return dst
}

func saveLargeTopK(value *io.SectionReader, to object.LongWriter) error {
	header := make(TopK, topKHeaderSize)
	if _, err := value.ReadAt(header, 0); err != nil {
		return err
	}
	h := header.header()
	h.saveParams(to)
	buckets := object.Section(value, int64(topKHeaderSize), int64(h.heapOffset()-topKHeaderSize))
	if err := to.LongText(buckets); err != nil {
		return err
	}
	slots := object.LongText{Size: int64(h.K) * savedSlotSize, Produce: func(w io.Writer) error {
		return h.readHeap(value, func(slots []topKSlot, isFirst bool) error {
			_, err := w.Write(h.appendSlots(nil, slots, isFirst))
			return err
		})
	}}
	if err := to.LongText(slots); err != nil {
		return err
	}
	return h.readHeap(value, func(slots []topKSlot, _ bool) error {
		for _, s := range slots {
			if err := saveLargeTopKItem(value, s, to); err != nil {
				return err
			}
		}
		return nil
	})
}

// topKSavePart is the number of bytes that saveLargeTopK reads at a time.
const topKSavePart = 16 << 10

// readHeap reads the heap of value in parts and calls visit for each. It returns the first error.
func (h *topKHeader) readHeap(value io.ReaderAt, visit func(slots []topKSlot, isFirst bool) error) error {
	buf := make([]byte, topKSavePart)
	for at, end := h.heapOffset(), h.textOffset(); at < end; at += len(buf) {
		part := buf[:min(len(buf), end-at)]
		if _, err := value.ReadAt(part, int64(at)); err != nil {
			return err
		}
		if err := visit(slotsIn(part), at == h.heapOffset()); err != nil {
			return err
		}
	}
	return nil
}

func saveLargeTopKItem(value io.ReaderAt, s topKSlot, to object.LongWriter) error {
	if s.length > topKSavePart {
		text := object.Section(value, int64(s.offset), int64(s.length))
		return to.LongText(object.LongText{Size: text.Size + 1, Produce: func(w io.Writer) error {
			if err := text.Produce(w); err != nil {
				return err
			}
			_, err := w.Write([]byte{0})
			return err
		}})
	}
	text := make([]byte, s.length+1)
	if s.length > 0 {
		if _, err := value.ReadAt(text[:s.length], int64(s.offset)); err != nil {
			return err
		}
	}
	to.Text(text)
	return nil
}

var errTopK = errors.New("corrupt Top-K sketch")

func loadTopK(from object.Reader, _ int, buf *offheap.Buffer) ([]byte, error) {
	p, err := loadTopKParams(from)
	if err != nil {
		return nil, err
	}
	buckets, err := from.Text()
	if err != nil {
		return nil, err
	}
	if len(buckets) != p.heapOffset()-topKHeaderSize {
		return nil, errTopK
	}
	t := TopK(buf.Append(make([]byte, topKHeaderSize), buckets))
	slots, err := from.Text()
	if err != nil {
		return nil, err
	}
	if int64(len(slots)) != int64(p.K)*savedSlotSize {
		return nil, errTopK
	}
	t = offheap.Grow(buf, t, p.textOffset()-len(t))[:p.textOffset()]
	MakeTopK(t, p)
	t.header().random = binary.LittleEndian.Uint64(slots[savedSlotAddress:])
	const slotsPerDiscard = 1 << 16
	heap := t.heap()
	for i := range heap {
		saved := slots[i*savedSlotSize:]
		heap[i].fingerprint = binary.LittleEndian.Uint32(saved)
		heap[i].count = binary.LittleEndian.Uint32(saved[savedSlotCount:])
		if i > 0 && i%slotsPerDiscard == 0 {
			offheap.Discard(slots[(i-slotsPerDiscard)*savedSlotSize : i*savedSlotSize])
		}
	}
	return loadTopKItems(t, from, buf)
}

func loadTopKParams(from object.Reader) (p TopKParams, err error) {
	for _, field := range []*uint32{&p.K, &p.Width, &p.Depth} {
		n, err := from.Uint()
		if err != nil {
			return p, err
		}
		if n == 0 || n > math.MaxUint32 {
			return p, errTopK
		}
		*field = uint32(n)
	}
	if p.Decay, err = from.Float(); err != nil {
		return p, err
	}
	if _, ok := p.Size(); !ok || !(p.Decay > 0 && p.Decay <= 1) {
		return p, errTopK
	}
	return p, nil
}

// loadTopKItems appends the texts of the items to t. It ignores the lengths in the saved slots, because RedisBloom
// saves an item only up to its first NUL.
func loadTopKItems(t TopK, from object.Reader, buf *offheap.Buffer) ([]byte, error) {
	for i := range t.header().K {
		saved, err := from.Text()
		if err != nil {
			return nil, err
		}
		text, terminated := bytes.CutSuffix(saved, []byte{0})
		if !terminated || len(text) > MaxTopKSize-len(t) {
			return nil, errTopK
		}
		slot := &t.heap()[i]
		slot.offset, slot.length = uint32(len(t)), uint32(len(text))
		t = buf.Append(t, text)
	}
	h := t.header()
	h.textEnd, h.textBytes = int64(len(t)), int64(len(t)-h.textOffset())
	return t, nil
}
