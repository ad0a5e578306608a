package types

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// Reduction brings vectors to fewer dimensions: each new one is a sum of all old ones, some of them negated. Which ones
// is the same everywhere, so that servers and files agree:
//
//	new[i] = sum of ±old[j] / sqrt(From), minus where i AND j has an odd number of bits
type Reduction struct {
	From, To int
	matrix   []float32 // row by row, if a file has brought another one
}

// MostReduced is the largest product of From and To. Files have that many numbers for it.
const MostReduced = 1 << 26

// ReductionBytes returns the size of the matrix that reduces from dimensions to fewer. The usual matrix is not kept in
// memory, but SAVE and DUMP have to make it, so it counts as memory of its set, as it does in Redis.
func ReductionBytes(from, to int) int { return 4 * from * to }

// IsUsual says that the matrix is the one that all servers have, and not another one from a file.
func (r *Reduction) IsUsual() bool { return r.matrix == nil }

func (r *Reduction) scale() float32 { return float32(1 / math.Sqrt(float64(r.From))) }

// negates says whether an old dimension is subtracted in a new one.
func negates(i, j int) uint32 { return uint32(bits.OnesCount32(uint32(i&j))) & 1 }

// Apply is the vector v in fewer dimensions. Sums are made in the order in which Redis makes them, for the same digits.
func (r *Reduction) Apply(v []float32) []float32 {
	out := make([]float32, r.To)
	if r.matrix != nil {
		for i := range out {
			for j, m := range r.matrix[i*r.From : (i+1)*r.From] {
				out[i] += float32(m * v[j])
			}
		}
		return out
	}
	scale, old := r.scale(), make([]uint32, len(v))
	for j, x := range v {
		old[j] = math.Float32bits(x * scale)
	}
	at := 0
	for ; at+4 <= r.To; at += 4 { // four sums side by side do not wait for each other
		var a, b, c, d float32
		for j, x := range old {
			sign := negates(at, j) // i&j of the others differs in the lowest two bits
			one, two := uint32(j)&1, uint32(j)>>1&1
			a += math.Float32frombits(x ^ sign<<31)
			b += math.Float32frombits(x ^ (sign^one)<<31)
			c += math.Float32frombits(x ^ (sign^two)<<31)
			d += math.Float32frombits(x ^ (sign^one^two)<<31)
		}
		out[at], out[at+1], out[at+2], out[at+3] = a, b, c, d
	}
	for ; at < r.To; at++ {
		for j, x := range old {
			out[at] += math.Float32frombits(x ^ negates(at, j)<<31)
		}
	}
	return out
}

// file is the matrix as files have it.
func (r *Reduction) file() []byte {
	b, scale := make([]byte, 0, 4*r.From*r.To), math.Float32bits(r.scale())
	for i := range r.To {
		for j := range r.From {
			x := scale ^ negates(i, j)<<31
			if r.matrix != nil {
				x = math.Float32bits(r.matrix[i*r.From+j])
			}
			b = binary.LittleEndian.AppendUint32(b, x)
		}
	}
	return b
}

// isUsualFile reports whether the matrix of a file is the usual one.
func (r *Reduction) isUsualFile(b []byte) bool {
	scale := math.Float32bits(r.scale())
	for i := range r.To {
		for j := range r.From {
			if binary.LittleEndian.Uint32(b[4*(i*r.From+j):]) != scale^negates(i, j)<<31 {
				return false
			}
		}
	}
	return true
}

// setFile takes the matrix of a file, which has the right size.
func (r *Reduction) setFile(b []byte) {
	if r.isUsualFile(b) {
		return
	}
	r.matrix = make([]float32, r.From*r.To)
	for i := range r.matrix {
		r.matrix[i] = math.Float32frombits(binary.LittleEndian.Uint32(b[4*i:]))
	}
}
