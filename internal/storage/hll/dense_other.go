//go:build !amd64

package hll

// This architecture has no SIMD implementation.

func mergeDense(s *Set, p *packedRegisters) { mergePortable(s, p) }
func packDense(p *packedRegisters, s *Set)  { packPortable(p, s) }
