package hll

import "golang.org/x/sys/cpu"

// mergeDense raises each register of s to the corresponding register of p.
func mergeDense(s *Set, p *packedRegisters) {
	if cpu.X86.HasAVX2 {
		mergeAVX2(s, p)
	} else {
		mergePortable(s, p)
	}
}

// packDense overwrites p with the registers of s.
func packDense(p *packedRegisters, s *Set) {
	if cpu.X86.HasAVX2 {
		packAVX2(p, s)
	} else {
		packPortable(p, s)
	}
}

//go:noescape
func mergeAVX2(s *Set, p *packedRegisters)

//go:noescape
func packAVX2(p *packedRegisters, s *Set)
