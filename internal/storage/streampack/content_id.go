package streampack

import (
	"encoding/binary"
	"math/bits"

	"github.com/zeebo/xxh3"
)

// ContentID returns the idempotent ID for XADD IDMPAUTO, an order-independent hash of the field-value pairs. The hash
// must match Redis's, because these IDs are stored in RDB files, which either server can load.
func ContentID(pairs [][]byte) []byte {
	var sum, xor xxh3.Uint128
	var text []byte
	for i := 0; i < len(pairs); i += 2 {
		text = append(text[:0], pairs[i]...)
		text = binary.LittleEndian.AppendUint64(text, uint64(len(pairs[i])))
		text = append(text, pairs[i+1]...)
		h := xxh3.Hash128(text)
		sum.Lo += h.Lo
		sum.Hi += h.Hi
		xor.Lo ^= h.Lo
		xor.Hi ^= h.Hi
	}
	id := binary.LittleEndian.AppendUint64(nil, sum.Lo^bits.RotateLeft64(xor.Hi, 1))
	return binary.LittleEndian.AppendUint64(id, sum.Hi^bits.RotateLeft64(xor.Lo, 1))
}
