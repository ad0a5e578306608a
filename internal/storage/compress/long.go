package compress

import (
	"encoding/binary"
	"slices"
)

// A value of more than MaxLen bytes is compressed in parts of that length. Its frame is the length of the value as a
// uvarint, followed by the parts. Each is the length of its own frame and that frame, or 0 and its plain bytes.
const partHeaderLen = 2

// CompressLong is like [Dictionary.Compress], but also accepts values of more than MaxLen bytes.
func (d *Dictionary) CompressLong(dst, value []byte) ([]byte, bool) {
	if len(value) <= MaxLen {
		return d.Compress(dst, value)
	}
	start := len(dst)
	dst = binary.AppendUvarint(dst, uint64(len(value)))
	for part := range slices.Chunk(value, MaxLen) {
		header := len(dst)
		var shrinks bool
		dst, shrinks = d.Compress(binary.LittleEndian.AppendUint16(dst, 0), part)
		if shrinks {
			binary.LittleEndian.PutUint16(dst[header:], uint16(len(dst)-header-partHeaderLen))
		} else {
			dst = append(dst, part...)
		}
	}
	if len(dst)-start > len(value)-len(value)/8 {
		return dst[:start], false
	}
	return dst, true
}

func (d *Dictionary) decompressLong(dst, frame []byte) []byte {
	length, width := binary.Uvarint(frame)
	dst, frame = slices.Grow(dst, int(length)), frame[width:]
	for len(frame) > 0 {
		n := int(binary.LittleEndian.Uint16(frame))
		frame = frame[partHeaderLen:]
		if n == 0 {
			n = min(len(frame), MaxLen)
			dst = append(dst, frame[:n]...)
		} else {
			dst = d.Decompress(dst, frame[:n])
		}
		frame = frame[n:]
	}
	return dst
}
