package hll

import (
	"encoding/binary"
	"errors"
	"math/bits"

	"vermilion/internal/base/murmur"
)

const (
	registerBits = 14
	registers    = 1 << registerBits
	rankMax      = 64 - registerBits + 1 // highest possible rank

	headerSize = 16
	denseSize  = headerSize + registers*6/8
	magic      = "HYLL"
)

// The values of the encoding byte in the header.
const (
	dense  = 0
	sparse = 1
)

// ErrCorrupt reports a sparse sketch whose runs do not cover exactly all registers.
var ErrCorrupt = errors.New("corrupted HyperLogLog")

// New returns an empty sketch.
func New() []byte {
	b := make([]byte, headerSize, headerSize+32)
	copy(b, magic)
	b[4] = sparse
	return appendZeros(b, registers)
}

// Check reports whether b has a valid header and, if it is dense, the right length.
func Check(b []byte) bool {
	return len(b) >= headerSize && string(b[:4]) == magic && (b[4] == sparse || (b[4] == dense && len(b) == denseSize))
}

// Dense reports whether a sketch has the dense encoding.
func Dense(b []byte) bool { return b[4] == dense }

// Cached returns the cached estimate. ok is false if it is stale.
func Cached(b []byte) (n uint64, ok bool) {
	return binary.LittleEndian.Uint64(b[8:]), b[15]&0x80 == 0
}

// SetCached stores n as the cached estimate.
func SetCached(b []byte, n uint64) { binary.LittleEndian.PutUint64(b[8:], n) }

// InvalidateCache marks the cached estimate as stale.
func InvalidateCache(b []byte) { b[15] |= 0x80 }

// Add adds an element to the sketch b, and returns the sketch and whether it changed. The sketch is reallocated if it
// outgrows its capacity. A sparse sketch becomes dense if it would exceed sparseMax bytes.
func Add(b, element []byte, sparseMax int) (out []byte, changed bool, err error) {
	i, rank := registerAndRank(element)
	return raise(b, i, rank, sparseMax)
}

// Seen reports whether adding element would leave the sparse sketch b unchanged.
func Seen(b, element []byte) bool {
	i, rank := registerAndRank(element)
	_, at, _ := findRun(b, firstRun, i)
	return at < len(b) && runAt(b[at:]).value >= rank
}

// raise sets register i to rank, if that is higher than its current value.
func raise(b []byte, i int, rank uint8, sparseMax int) (out []byte, changed bool, err error) {
	if !Dense(b) {
		from := firstRun
		return raiseSparse(b, &from, i, rank, sparseMax)
	}
	if rank <= register(b, i) {
		return b, false, nil
	}
	setRegister(b, i, rank)
	return b, true, nil
}

// register returns register i of a dense sketch.
func register(b []byte, i int) uint8 {
	at, shift := headerSize+i*6/8, i*6%8
	v := uint16(b[at]) >> shift
	if shift > 2 { // the register continues in the next byte
		v |= uint16(b[at+1]) << (8 - shift)
	}
	return uint8(v & 0x3f)
}

func setRegister(b []byte, i int, v uint8) {
	at, shift := headerSize+i*6/8, i*6%8
	b[at] = b[at]&^byte(0x3f<<shift) | v<<shift
	if shift > 2 {
		b[at+1] = b[at+1]&^byte(0x3f>>(8-shift)) | v>>(8-shift)
	}
}

// registerAndRank hashes an element to a register index and a rank.
func registerAndRank(element []byte) (i int, rank uint8) {
	h := murmur.Sum64(element, hashSeed)
	return int(h & (registers - 1)), uint8(bits.TrailingZeros64(h>>registerBits|1<<(rankMax-1)) + 1)
}

// hashSeed is the seed with which Redis hashes the elements of a HyperLogLog.
const hashSeed = 0xadc83b19
