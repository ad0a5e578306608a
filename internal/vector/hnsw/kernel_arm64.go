package hnsw

import (
	"unsafe"

	"golang.org/x/sys/cpu"
)

// supported returns the assembly kernel sets that this CPU can run. BIN uses the portable kernel, because the compiler
// already emits popcount instructions for it. FP64 uses the portable kernels too, because a NEON register holds only
// two float64 values and would gain little.
func supported() []kernelSet {
	if !cpu.ARM64.HasASIMDDP {
		return nil
	}
	neon := portable
	neon.name = "NEON"
	for m, k := range map[kernelOp]kernel{
		dotFP32: dotFP32NEON, l2SquaredFP32: l2SquaredFP32NEON,
		dotFP16: dotFP16NEON, l2SquaredFP16: l2SquaredFP16NEON,
		dotBF16: dotBF16NEON, l2SquaredBF16: l2SquaredBF16NEON,
		dotINT8: dotINT8NEON, dotQ8: dotINT8NEON,
	} {
		neon.kernels[m] = k
	}
	return []kernelSet{neon}
}

//go:noescape
func dotFP32NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func l2SquaredFP32NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func dotFP16NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func l2SquaredFP16NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func dotBF16NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func l2SquaredBF16NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

//go:noescape
func dotINT8NEON(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)
