package timeseries

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// This file implements the encoding from "Gorilla: A Fast, Scalable, In-Memory Time Series Database" (Pelkonen et al.,
// 2015), with the field widths of RedisTimeSeries. Bits fill each byte from the least significant end. The first sample
// of a chunk is not part of the stream. Every other sample is a timestamp followed by a value.
//
// A timestamp is stored as the change in the interval between samples (the delta of deltas): n one bits, a zero bit
// unless n is 6, and a signed integer of deltaWidths[n] bits.
//
// A value is stored as the XOR with the previous value, of which only a window of bits can be nonzero:
//
//	0                                              the value is unchanged
//	1 0 bits                                       the window is the same as before
//	1 1 leading zeros (5) width-1 (6) bits         a new window

var deltaWidths = [...]uint{0, 5, 8, 11, 15, 32, 64}

const (
	longestDeltaTag = len(deltaWidths) - 1

	leadingBits = 5
	widthBits   = 6
	windowBits  = leadingBits + widthBits

	// noWindow is the number of leading and of trailing zeros before the first window.
	noWindow = 32
)

// coderState is what the encoder and the decoder remember of the previous sample.
type coderState struct {
	time, delta       int64
	value             uint64 // IEEE 754 bits
	leading, trailing uint8  // the zero bits on either side of the window
}

func initialState(first Sample) coderState {
	return coderState{time: first.Time, value: math.Float64bits(first.Value), leading: noWindow, trailing: noWindow}
}

// bitField is an integer of up to 64 bits.
type bitField struct {
	value uint64
	width uint
}

// code is an encoded sample.
type code struct{ timeTag, time, valueTag, value bitField }

func (c *code) width() uint {
	return c.timeTag.width + c.time.width + c.valueTag.width + c.value.width
}

// encode sets c to the code of the next sample, and advances the state.
func (st *coderState) encode(s Sample, c *code) {
	c.timeTag, c.time = st.encodeTime(s.Time)
	c.valueTag, c.value = st.encodeValue(math.Float64bits(s.Value))
}

func (st *coderState) encodeTime(t int64) (tag, payload bitField) {
	change := t - st.time - st.delta
	st.time, st.delta = t, t-st.time
	if change == 0 {
		return bitField{0, 1}, bitField{}
	}
	needed := uint(bits.Len64(uint64(change^change>>63))) + 1
	n := 1
	for deltaWidths[n] < needed {
		n++
	}
	width := deltaWidths[n]
	return bitField{1<<n - 1, uint(min(n+1, longestDeltaTag))}, bitField{lowBits(uint64(change), width), width}
}

func (st *coderState) encodeValue(value uint64) (tag, payload bitField) {
	xor := value ^ st.value
	st.value = value
	if xor == 0 {
		return bitField{0, 1}, bitField{}
	}
	leading := uint8(min(bits.LeadingZeros64(xor), 1<<leadingBits-1))
	trailing := uint8(bits.TrailingZeros64(xor))
	width, oldWidth := uint(64-leading-trailing), uint(64-st.leading-st.trailing)
	if leading >= st.leading && trailing >= st.trailing && oldWidth < windowBits+width {
		return bitField{0b01, 2}, bitField{xor >> st.trailing, oldWidth}
	}
	st.leading, st.trailing = leading, trailing
	window := uint64(leading) | uint64(width-1)<<leadingBits
	return bitField{0b11 | window<<2, 2 + windowBits}, bitField{xor >> trailing, width}
}

// write stores the code at bit position pos of data, whose bits from there on must be zero.
func (c *code) write(data []byte, pos uint) {
	pos = c.timeTag.write(data, pos)
	pos = c.time.write(data, pos)
	pos = c.valueTag.write(data, pos)
	c.value.write(data, pos)
}

// write stores the field at bit position pos of data, and returns the position after it.
func (f bitField) write(data []byte, pos uint) uint {
	if f.value != 0 {
		orBits(data, pos, f.value)
	}
	if f.width > peekWidth {
		orBits(data, pos+32, f.value>>32)
	}
	return pos + f.width
}

// peekWidth is the number of bits that one 8-byte access covers at any bit position.
const peekWidth = 57

// orBits sets the one bits among the low peekWidth bits of v at bit position pos. data must have at least 8 bytes.
func orBits(data []byte, pos uint, v uint64) {
	i := min(pos/8, uint(len(data))-8)
	binary.LittleEndian.PutUint64(data[i:], binary.LittleEndian.Uint64(data[i:])|v<<(pos-8*i))
}

// peek returns at least peekWidth bits from bit position pos. Bits beyond the end of data are zero. data must have at
// least 8 bytes.
func peek(data []byte, pos uint) uint64 {
	i := min(pos/8, uint(len(data))-8)
	return binary.LittleEndian.Uint64(data[i:]) >> (pos - 8*i)
}

// readBits returns up to 64 bits from bit position pos.
func readBits(data []byte, pos, width uint) uint64 {
	v := peek(data, pos)
	if width > peekWidth {
		v |= peek(data, pos+32) << 32
	}
	return lowBits(v, width)
}

func lowBits(v uint64, width uint) uint64 { return v & (1<<width - 1) }

// decoder reads a bit stream. It tolerates any input, but a damaged stream yields meaningless samples.
type decoder struct {
	coderState
	data    []byte
	pos     uint // in bits
	damaged bool // a window extends beyond 64 bits
}

// decode fills dst with the next samples.
func (d *decoder) decode(dst []Sample) {
	data := d.data
	pos := d.pos
	time := d.time
	delta := d.delta
	value := d.value
	trailing, width := uint(d.trailing), uint(64-d.leading-d.trailing)
	for i := range dst {
		next := peek(data, pos)
		if next&1 == 0 {
			pos++
			next >>= 1
		} else {
			n := min(bits.TrailingZeros64(^next), longestDeltaTag)
			pos += uint(min(n+1, longestDeltaTag))
			unused := 64 - deltaWidths[n]
			delta += int64(readBits(data, pos, deltaWidths[n])<<unused) >> unused
			pos += deltaWidths[n]
			next = peek(data, pos)
		}
		time += delta
		pos++
		if next&1 != 0 {
			pos++
			if next&2 != 0 {
				leading := uint(lowBits(next>>2, leadingBits))
				width = uint(lowBits(next>>(2+leadingBits), widthBits)) + 1
				if leading+width > 64 {
					d.damaged, width = true, 1
				}
				trailing = 64 - leading - width
				pos += windowBits
			}
			value ^= readBits(data, pos, width) << trailing
			pos += width
		}
		dst[i] = Sample{time, math.Float64frombits(value)}
	}
	d.pos = pos
	d.coderState = coderState{time, delta, value, uint8(64 - width - trailing), uint8(trailing)}
}
