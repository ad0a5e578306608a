package types

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// Projection reduces the dimensionality of vectors, for VADD REDUCE. From and To are the input and output dimensions.
// By default it multiplies by a scaled Hadamard matrix, which is deterministic, so all servers compute the same result:
//
//	out[i] = sum over j of sign(i, j) * in[j] / sqrt(From)
//
// sign(i, j) is -1 if i&j has an odd number of set bits, and otherwise +1.
type Projection struct {
	From, To int
	matrix   []float32 // row-major matrix loaded from a file; nil for the default matrix
}

// MaxProjectionSize is the maximum product of the input and output dimensions. It is limited because RDB files store
// the whole matrix, even the default one.
const MaxProjectionSize = 1 << 26

// ProjectionBytes returns the size in bytes of a projection matrix. The default matrix is not kept in memory, but SAVE
// and DUMP must generate it, so it counts toward the set's memory, as it does in Redis.
func ProjectionBytes(from, to int) int { return 4 * from * to }

// IsDefault reports whether the projection uses the default matrix. It is false only if a different matrix was loaded
// from a file.
func (r *Projection) IsDefault() bool { return r.matrix == nil }

func (r *Projection) scale() float32 { return float32(1 / math.Sqrt(float64(r.From))) }

// signBit returns 1 if input dimension j is subtracted in output dimension i, and otherwise 0.
func signBit(i, j int) uint32 { return uint32(bits.OnesCount32(uint32(i&j))) & 1 }

// Apply returns the projection of v. It adds the terms in the same order as Redis, so that rounding is identical.
func (r *Projection) Apply(v []float32) []float32 {
	out := make([]float32, r.To)
	if r.matrix != nil {
		for i := range out {
			for j, m := range r.matrix[i*r.From : (i+1)*r.From] {
				out[i] += float32(m * v[j])
			}
		}
		return out
	}
	scale, scaled := r.scale(), make([]uint32, len(v))
	for j, x := range v {
		scaled[j] = math.Float32bits(x * scale)
	}
	at := 0
	for ; at+4 <= r.To; at += 4 { // four independent sums can execute in parallel
		var a, b, c, d float32
		for j, x := range scaled {
			// at is a multiple of 4, so the row numbers at+1 to at+3 differ from it only in the two low bits. The signs
			// for those rows therefore follow from this row's sign and the two low bits of j.
			sign := signBit(at, j)
			bit0, bit1 := uint32(j)&1, uint32(j)>>1&1
			a += math.Float32frombits(x ^ sign<<31)
			b += math.Float32frombits(x ^ (sign^bit0)<<31)
			c += math.Float32frombits(x ^ (sign^bit1)<<31)
			d += math.Float32frombits(x ^ (sign^bit0^bit1)<<31)
		}
		out[at] = a
		out[at+1] = b
		out[at+2] = c
		out[at+3] = d
	}
	for ; at < r.To; at++ {
		for j, x := range scaled {
			out[at] += math.Float32frombits(x ^ signBit(at, j)<<31)
		}
	}
	return out
}

// marshalMatrix returns the matrix in RDB format: little-endian float32 values in row-major order.
func (r *Projection) marshalMatrix() []byte {
	b, scale := make([]byte, 0, 4*r.From*r.To), math.Float32bits(r.scale())
	for i := range r.To {
		for j := range r.From {
			x := scale ^ signBit(i, j)<<31
			if r.matrix != nil {
				x = math.Float32bits(r.matrix[i*r.From+j])
			}
			b = binary.LittleEndian.AppendUint32(b, x)
		}
	}
	return b
}

// isDefaultMatrix reports whether b, a matrix in RDB format, equals the default matrix.
func (r *Projection) isDefaultMatrix(b []byte) bool {
	scale := math.Float32bits(r.scale())
	for i := range r.To {
		for j := range r.From {
			if binary.LittleEndian.Uint32(b[4*(i*r.From+j):]) != scale^signBit(i, j)<<31 {
				return false
			}
		}
	}
	return true
}

// unmarshalMatrix sets the matrix from b, which is in RDB format and must have the correct size.
func (r *Projection) unmarshalMatrix(b []byte) {
	if r.isDefaultMatrix(b) {
		return
	}
	r.matrix = make([]float32, r.From*r.To)
	for i := range r.matrix {
		r.matrix[i] = math.Float32frombits(binary.LittleEndian.Uint32(b[4*i:]))
	}
}
