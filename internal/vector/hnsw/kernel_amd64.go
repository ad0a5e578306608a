package hnsw

import (
	"unsafe"

	"golang.org/x/sys/cpu"
)

// supported returns the assembly kernel sets that this CPU can run, fastest first.
func supported() (sets []kernelSet) {
	x := &cpu.X86
	if !x.HasAVX2 || !x.HasFMA || !x.HasPOPCNT || !x.HasF16C {
		return nil
	}
	avx2 := kernelSet{"AVX2", [numKernelOps]kernel{
		productsFP32: productsFP32AVX2, squaresFP32: squaresFP32AVX2,
		productsFP16: productsFP16AVX2, squaresFP16: squaresFP16AVX2,
		productsBF16: productsBF16AVX2, squaresBF16: squaresBF16AVX2,
		productsFP64: productsFP64AVX2, squaresFP64: squaresFP64AVX2,
		productsINT8: productsINT8AVX2, productsQ8: productsQ8AVX2, differingBits: differingBitsPOPCNT,
	}}
	if x.HasAVX512F && x.HasAVX512BW && x.HasAVX512VNNI && x.HasBMI2 {
		wider := avx2
		wider.name = "AVX-512"
		wider.kernels[productsFP32] = productsFP32AVX512
		wider.kernels[squaresFP32] = squaresFP32AVX512
		wider.kernels[productsINT8], wider.kernels[productsQ8] = productsINT8VNNI, productsINT8VNNI
		sets = append(sets, wider)
	}
	return append(sets, avx2)
}

//go:noescape
func productsFP32AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func squaresFP32AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func productsFP16AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func squaresFP16AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func productsBF16AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func squaresBF16AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func productsFP64AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func squaresFP64AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func productsFP32AVX512(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func squaresFP32AVX512(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func productsINT8AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func productsQ8AVX2(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func productsINT8VNNI(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func differingBitsPOPCNT(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)
