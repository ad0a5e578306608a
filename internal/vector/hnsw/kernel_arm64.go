package hnsw

import (
	"unsafe"

	"golang.org/x/sys/cpu"
)

// supported returns the assembly kernel sets that this CPU can run. BIN and FP64 use the portable kernels: the compiler
// already emits popcount instructions, and a NEON register holds only two float64 values.
func supported() []kernelSet {
	if !cpu.ARM64.HasASIMDDP {
		return nil
	}
	neon := portable
	neon.name = "NEON"
	for m, k := range map[kernelOp]kernel{
		productsFP32: productsFP32NEON, squaresFP32: squaresFP32NEON,
		productsFP16: productsFP16NEON, squaresFP16: squaresFP16NEON,
		productsBF16: productsBF16NEON, squaresBF16: squaresBF16NEON,
		productsINT8: productsINT8NEON, productsQ8: productsINT8NEON,
	} {
		neon.kernels[m] = k
	}
	return []kernelSet{neon}
}

//go:noescape
func productsFP32NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func squaresFP32NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func productsFP16NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func squaresFP16NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func productsBF16NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func squaresBF16NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func productsINT8NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)
