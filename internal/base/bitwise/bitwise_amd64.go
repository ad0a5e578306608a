package bitwise

import "golang.org/x/sys/cpu"

// blockSize is the number of bytes that the assembly functions process per iteration.
const blockSize = 64

// simdLen returns the length of the prefix of src that the assembly functions can process.
func simdLen(src []byte) int {
	if !cpu.X86.HasAVX2 {
		return 0
	}
	return len(src) &^ (blockSize - 1)
}

// The following functions apply their operation to a prefix of src, and return the length of that prefix.

func andSIMD(dst, src []byte) int {
	n := simdLen(src)
	if n > 0 {
		andAVX2(dst[:n], src[:n])
	}
	return n
}

func orSIMD(dst, src []byte) int {
	n := simdLen(src)
	if n > 0 {
		orAVX2(dst[:n], src[:n])
	}
	return n
}

func andNotSIMD(dst, src []byte) int {
	n := simdLen(src)
	if n > 0 {
		andNotAVX2(dst[:n], src[:n])
	}
	return n
}

// The assembly functions need slices of equal length, which must be a positive multiple of blockSize.

//go:noescape
func andAVX2(dst, src []byte)

//go:noescape
func orAVX2(dst, src []byte)

//go:noescape
func andNotAVX2(dst, src []byte)
