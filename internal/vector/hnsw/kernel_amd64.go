package hnsw

import (
	"unsafe"

	"golang.org/x/sys/cpu"
)

// supported returns the assembly kernel sets that this CPU can run, fastest first. Each assembly function is named
// after the kernelOp that it computes and the instruction set that it needs. The type kernel describes the arguments.
func supported() (sets []kernelSet) {
	x := &cpu.X86
	if !x.HasAVX2 || !x.HasFMA || !x.HasPOPCNT || !x.HasF16C {
		return nil
	}
	avx2 := kernelSet{"AVX2", [numKernelOps]kernel{
		dotFP32: dotFP32AVX2, l2SquaredFP32: l2SquaredFP32AVX2,
		dotFP16: dotFP16AVX2, l2SquaredFP16: l2SquaredFP16AVX2,
		dotBF16: dotBF16AVX2, l2SquaredBF16: l2SquaredBF16AVX2,
		dotFP64: dotFP64AVX2, l2SquaredFP64: l2SquaredFP64AVX2,
		dotINT8: dotINT8AVX2, dotQ8: dotQ8AVX2, hamming: hammingPOPCNT,
	}}
	if x.HasAVX512F && x.HasAVX512BW && x.HasAVX512VNNI && x.HasBMI2 {
		wider := avx2
		wider.name = "AVX-512"
		wider.kernels[dotFP32] = dotFP32AVX512
		wider.kernels[l2SquaredFP32] = l2SquaredFP32AVX512
		wider.kernels[dotINT8], wider.kernels[dotQ8] = dotINT8VNNI, dotINT8VNNI
		sets = append(sets, wider)
	}
	return append(sets, avx2)
}

//go:noescape
func dotFP32AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func l2SquaredFP32AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func dotFP16AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func l2SquaredFP16AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func dotBF16AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func l2SquaredBF16AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func dotFP64AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func l2SquaredFP64AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func dotFP32AVX512(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func l2SquaredFP32AVX512(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func dotINT8AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func dotQ8AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func dotINT8VNNI(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func hammingPOPCNT(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)
