#include "textflag.h"

// All kernels have the same arguments and keep them in the same registers:
//
//	func(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)
//	     DI            SI                    R8                       CX DX
//
// R9 is the number of bytes to prefetch, AX points into the vector, BX into the query, and R10 is the remaining length.
#define ARGUMENTS \
	MOVQ out+0(FP), DI     \
	MOVQ query+8(FP), SI   \
	MOVQ vectors+16(FP), R8 \
	MOVQ n+24(FP), CX      \
	MOVQ size+32(FP), DX

// PREFETCH prefetches up to 1024 bytes of each vector; after that the hardware prefetcher takes over. Kernels that
// use NEXT prefetch less. A vector that starts in the middle of a cache line spans one more line.
#define PREFETCH(BYTES) \
	MOVQ    $BYTES, R10       \
	CMPQ    R9, R10           \
	CMOVQLT R9, R10           \
	XORQ    BX, BX            \
fetchVector:                  \
	CMPQ    BX, CX            \
	JGE     fetched           \
	MOVQ    (R8)(BX*8), AX    \
	LEAQ    (AX)(R10*1), R11  \
	ANDQ    $-64, AX          \
	INCQ    BX                \
fetchLine:                    \
	PREFETCHT0 (AX)           \
	ADDQ    $64, AX           \
	CMPQ    AX, R11           \
	JCS     fetchLine         \
	JMP     fetchVector       \
fetched:

// NEXT sets R9 to the offset from the vector at AX to the next vector, or to 0 for the last vector. Kernels use it to
// prefetch the next vector while they process the current one.
#define NEXT \
	LEAQ    8(R8), R9 \
	TESTQ   CX, CX    \
	CMOVQEQ R8, R9    \
	MOVQ    (R9), R9  \
	SUBQ    AX, R9

// SUM8 adds the eight floats of Y0 and stores the sum.
#define SUM8 \
	VEXTRACTF128 $1, Y0, X1 \
	VADDPS  X1, X0, X0      \
	VHADDPS X0, X0, X0      \
	VHADDPS X0, X0, X0      \
	VMOVSS  X0, (DI)

// FLOATS generates a floating-point kernel from these arguments:
//
//	LANES          components per register during the computation
//	BYTES          the size of a component
//	LOAD, LOAD1    load LANES components, or one component, into a register
//	ADD, ADD1      add the products, or the squared differences, to an accumulator
//	PLUS           adds two registers
//	STORE          stores the horizontal sum of Y0 in the output
#define FLOATS(LANES, BYTES, LOAD, LOAD1, ADD, ADD1, PLUS, STORE) \
	ARGUMENTS                  \
	MOVQ DX, R9                \
	IMULQ $BYTES, R9           \
	PREFETCH(192)              \
vector:                        \
	DECQ CX                    \
	JLT  done                  \
	MOVQ (R8), AX              \
	NEXT                       \
	MOVQ SI, BX                \
	MOVQ DX, R10               \
	VXORPS Y0, Y0, Y0          \
	VXORPS Y1, Y1, Y1          \
	VXORPS Y2, Y2, Y2          \
	VXORPS Y3, Y3, Y3          \
	VXORPS X8, X8, X8          \
	SUBQ $(4*LANES), R10       \
	JLT  registers             \
by4Registers:                  \
	PREFETCHT0 (AX)(R9*1)      \
	PREFETCHT0 (2*LANES*BYTES)(AX)(R9*1) \
	LOAD(0*LANES*BYTES, BX, Y4)  \
	LOAD(1*LANES*BYTES, BX, Y5)  \
	LOAD(2*LANES*BYTES, BX, Y6)  \
	LOAD(3*LANES*BYTES, BX, Y7)  \
	LOAD(0*LANES*BYTES, AX, Y9)  \
	LOAD(1*LANES*BYTES, AX, Y10) \
	LOAD(2*LANES*BYTES, AX, Y11) \
	LOAD(3*LANES*BYTES, AX, Y12) \
	ADD(Y9, Y4, Y0)            \
	ADD(Y10, Y5, Y1)           \
	ADD(Y11, Y6, Y2)           \
	ADD(Y12, Y7, Y3)           \
	ADDQ $(4*LANES*BYTES), AX  \
	ADDQ $(4*LANES*BYTES), BX  \
	SUBQ $(4*LANES), R10       \
	JGE  by4Registers          \
registers:                     \
	ADDQ $(3*LANES), R10       \
	JLT  ones                  \
byRegister:                    \
	LOAD(0, BX, Y4)            \
	LOAD(0, AX, Y9)            \
	ADD(Y9, Y4, Y0)            \
	ADDQ $(LANES*BYTES), AX    \
	ADDQ $(LANES*BYTES), BX    \
	SUBQ $LANES, R10           \
	JGE  byRegister            \
ones:                          \
	ADDQ $(LANES-1), R10       \
	JLT  sum                   \
by1:                           \
	LOAD1(BX, X4)              \
	LOAD1(AX, X9)              \
	ADD1(X9, X4, X8)           \
	ADDQ $BYTES, AX            \
	ADDQ $BYTES, BX            \
	DECQ R10                   \
	JGE  by1                   \
sum:                           \
	PLUS Y1, Y0, Y0            \
	PLUS Y3, Y2, Y2            \
	PLUS Y2, Y0, Y0            \
	PLUS Y8, Y0, Y0            \
	STORE                      \
	ADDQ $8, R8                \
	ADDQ $4, DI                \
	JMP  vector                \
done:                          \
	VZEROUPPER                 \
	RET

#define LOAD_FP32(at, from, to) VMOVUPS at(from), to
#define LOAD1_FP32(from, to)    VMOVSS (from), to
#define LOAD_FP64(at, from, to) VMOVUPD at(from), to
#define LOAD1_FP64(from, to)    VMOVSD (from), to
#define LOAD_FP16(at, from, to) VCVTPH2PS at(from), to
#define LOAD1_FP16(from, to)    VPBROADCASTW (from), to; VCVTPH2PS to, to
#define LOAD_BF16(at, from, to) VPMOVZXWD at(from), to; VPSLLD $16, to, to
#define LOAD1_BF16(from, to)    VPBROADCASTW (from), to; VPSLLD $16, to, to

#define PRODUCTS(a, b, sum)   VFMADD231PS a, b, sum
#define PRODUCT(a, b, sum)    VFMADD231SS a, b, sum
#define SQUARES(a, b, sum)    VSUBPS a, b, b; VFMADD231PS b, b, sum
#define SQUARE(a, b, sum)     VSUBSS a, b, b; VFMADD231SS b, b, sum
#define PRODUCTS64(a, b, sum) VFMADD231PD a, b, sum
#define PRODUCT64(a, b, sum)  VFMADD231SD a, b, sum
#define SQUARES64(a, b, sum)  VSUBPD a, b, b; VFMADD231PD b, b, sum
#define SQUARE64(a, b, sum)   VSUBSD a, b, b; VFMADD231SD b, b, sum

// SUM4 adds the four doubles of Y0.
#define SUM4 \
	VEXTRACTF128 $1, Y0, X1 \
	VADDPD  X1, X0, X0      \
	VHADDPD X0, X0, X0

#define STORE64 SUM4; VCVTSD2SS X0, X0, X0; VMOVSS X0, (DI)

// FROM1 stores 1 minus the sum.
#define FROM1 SUM4; VMOVSD one<>(SB), X1; VSUBSD X0, X1, X0; VCVTSD2SS X0, X0, X0; VMOVSS X0, (DI)

DATA one<>+0(SB)/8, $1.0
GLOBL one<>(SB), RODATA|NOPTR, $8

TEXT ·dotFP32AVX2(SB), NOSPLIT, $0-40
	FLOATS(8, 4, LOAD_FP32, LOAD1_FP32, PRODUCTS, PRODUCT, VADDPS, SUM8)

TEXT ·l2SquaredFP32AVX2(SB), NOSPLIT, $0-40
	FLOATS(8, 4, LOAD_FP32, LOAD1_FP32, SQUARES, SQUARE, VADDPS, SUM8)

TEXT ·dotFP16AVX2(SB), NOSPLIT, $0-40
	FLOATS(8, 2, LOAD_FP16, LOAD1_FP16, PRODUCTS, PRODUCT, VADDPS, SUM8)

TEXT ·l2SquaredFP16AVX2(SB), NOSPLIT, $0-40
	FLOATS(8, 2, LOAD_FP16, LOAD1_FP16, SQUARES, SQUARE, VADDPS, SUM8)

TEXT ·dotBF16AVX2(SB), NOSPLIT, $0-40
	FLOATS(8, 2, LOAD_BF16, LOAD1_BF16, PRODUCTS, PRODUCT, VADDPS, SUM8)

TEXT ·l2SquaredBF16AVX2(SB), NOSPLIT, $0-40
	FLOATS(8, 2, LOAD_BF16, LOAD1_BF16, SQUARES, SQUARE, VADDPS, SUM8)

TEXT ·dotFP64AVX2(SB), NOSPLIT, $0-40
	FLOATS(4, 8, LOAD_FP64, LOAD1_FP64, PRODUCTS64, PRODUCT64, VADDPD, FROM1)

TEXT ·l2SquaredFP64AVX2(SB), NOSPLIT, $0-40
	FLOATS(4, 8, LOAD_FP64, LOAD1_FP64, SQUARES64, SQUARE64, VADDPD, STORE64)

// FLOATS512 is FLOATS for FP32 in registers of 512 bits. The mask K1 selects the trailing dimensions.
#define FLOATS512(ADD) \
	ARGUMENTS                \
	LEAQ  (DX*4), R9         \
	PREFETCH(1024)           \
	MOVQ  DX, AX             \
	ANDQ  $15, AX            \
	MOVL  $1, R11            \
	SHLXL AX, R11, R11       \
	DECL  R11                \
	KMOVW R11, K1            \
vector:                      \
	DECQ CX                  \
	JLT  done                \
	MOVQ (R8), AX            \
	MOVQ SI, BX              \
	MOVQ DX, R10             \
	VPXORQ Z0, Z0, Z0        \
	VPXORQ Z1, Z1, Z1        \
	VPXORQ Z2, Z2, Z2        \
	VPXORQ Z3, Z3, Z3        \
	SUBQ $64, R10            \
	JLT  sixteens            \
by64:                        \
	VMOVUPS (BX), Z4         \
	VMOVUPS 64(BX), Z5       \
	VMOVUPS 128(BX), Z6      \
	VMOVUPS 192(BX), Z7      \
	ADD(0(AX), Z4, Z0)       \
	ADD(64(AX), Z5, Z1)      \
	ADD(128(AX), Z6, Z2)     \
	ADD(192(AX), Z7, Z3)     \
	ADDQ $256, AX            \
	ADDQ $256, BX            \
	SUBQ $64, R10            \
	JGE  by64                \
sixteens:                    \
	ADDQ $48, R10            \
	JLT  last                \
by16:                        \
	VMOVUPS (BX), Z4         \
	ADD(0(AX), Z4, Z0)       \
	ADDQ $64, AX             \
	ADDQ $64, BX             \
	SUBQ $16, R10            \
	JGE  by16                \
last:                        \
	TESTL R11, R11           \
	JEQ   sum                \
	VMOVUPS.Z (BX), K1, Z4   \
	VMOVUPS.Z (AX), K1, Z5   \
	ADD(Z5, Z4, Z1)          \
sum:                         \
	VADDPS Z1, Z0, Z0        \
	VADDPS Z3, Z2, Z2        \
	VADDPS Z2, Z0, Z0        \
	VEXTRACTF64X4 $1, Z0, Y1 \
	VADDPS Y1, Y0, Y0        \
	SUM8                     \
	ADDQ $8, R8              \
	ADDQ $4, DI              \
	JMP  vector              \
done:                        \
	VZEROUPPER               \
	RET

TEXT ·dotFP32AVX512(SB), NOSPLIT, $0-40
	FLOATS512(PRODUCTS)

TEXT ·l2SquaredFP32AVX512(SB), NOSPLIT, $0-40
	FLOATS512(SQUARES)

TEXT ·dotINT8AVX2(SB), NOSPLIT, $0-40
	ARGUMENTS
	LEAQ 4(DX), R9 // include the start of the trailer
	PREFETCH(192)
vector:
	DECQ CX
	JLT  done
	MOVQ (R8), AX
	NEXT
	MOVQ SI, BX
	MOVQ DX, R10
	VPXOR Y0, Y0, Y0
	VPXOR Y1, Y1, Y1
	XORQ R13, R13
	SUBQ $32, R10
	JLT  sixteen
by32:
	PREFETCHT0 (AX)(R9*1)
	VPMOVSXBW (BX), Y4
	VPMOVSXBW 16(BX), Y5
	VPMOVSXBW (AX), Y6
	VPMOVSXBW 16(AX), Y7
	VPMADDWD Y4, Y6, Y6
	VPMADDWD Y5, Y7, Y7
	VPADDD Y6, Y0, Y0
	VPADDD Y7, Y1, Y1
	ADDQ $32, AX
	ADDQ $32, BX
	SUBQ $32, R10
	JGE  by32
sixteen:
	PREFETCHT0 3(AX)(R9*1) // the scale
	ADDQ $16, R10 // remaining length minus 16
	JLT  ones
	VPMOVSXBW (BX), Y4
	VPMOVSXBW (AX), Y6
	VPMADDWD Y4, Y6, Y6
	VPADDD Y6, Y0, Y0
	ADDQ $16, AX
	ADDQ $16, BX
	SUBQ $16, R10
ones:
	ADDQ $15, R10 // remaining length minus 1
	JLT  sum
by1:
	MOVBLSX (BX), R11
	MOVBLSX (AX), R12
	IMULL R11, R12
	ADDL R12, R13
	INCQ AX
	INCQ BX
	DECQ R10
	JGE  by1
sum:
	VPADDD Y1, Y0, Y0
	VEXTRACTI128 $1, Y0, X1
	VPADDD X1, X0, X0
	VPHADDD X0, X0, X0
	VPHADDD X0, X0, X0
	VMOVD X0, R11
	ADDL R13, R11
	MOVL R11, (DI)
	ADDQ $8, R8
	ADDQ $4, DI
	JMP  vector
done:
	VZEROUPPER
	RET

// Q8_PRODUCTS adds the products of 32 numbers of a vector and those of the query in Y4 to the sums in a register.
// VPMADDUBSW needs one unsigned factor, so the vector's signs are transferred to the query.
#define Q8_PRODUCTS(vector, sums) \
	VMOVDQU    (vector)(R10*1), Y5 \
	VPSIGNB    Y5, Y4, Y6          \
	VPABSB     Y5, Y5              \
	VPMADDUBSW Y6, Y5, Y5          \
	VPMADDWD   Y8, Y5, Y5          \
	VPADDD     Y5, sums, sums

#define Q8_FOUR Q8_PRODUCTS(AX, Y0); Q8_PRODUCTS(BX, Y1); Q8_PRODUCTS(R11, Y2); Q8_PRODUCTS(R12, Y3)

// FETCH_NEXT prefetches the cache line at offset R10 of the four vectors whose addresses R9 points to.
#define FETCH_NEXT \
	MOVQ (R9), R13;   PREFETCHT0 (R13)(R10*1) \
	MOVQ 8(R9), R13;  PREFETCHT0 (R13)(R10*1) \
	MOVQ 16(R9), R13; PREFETCHT0 (R13)(R10*1) \
	MOVQ 24(R9), R13; PREFETCHT0 (R13)(R10*1)

// The 32 bytes at lastBytes+n are a mask that selects the last n bytes of a register.
DATA lastBytes<>+32(SB)/8, $-1
DATA lastBytes<>+40(SB)/8, $-1
DATA lastBytes<>+48(SB)/8, $-1
DATA lastBytes<>+56(SB)/8, $-1
GLOBL lastBytes<>(SB), RODATA|NOPTR, $64

// This kernel handles four vectors at a time, at AX, BX, R11 and R12. The last four may overlap those before them, as
// may the last 32 dimensions. R10 is the current offset, and CX points to the addresses of the last four.
TEXT ·dotQ8AVX2(SB), NOSPLIT, $0-40
	ARGUMENTS
	CMPQ CX, $4
	JLT  few
	CMPQ DX, $32
	JGE  many
few:
	JMP  ·dotINT8AVX2(SB)
many:
	LEAQ -32(R8)(CX*8), CX
	VPCMPEQW Y8, Y8, Y8
	VPSRLW $15, Y8, Y8 // ones
	MOVQ DX, AX
	ANDQ $31, AX
	LEAQ lastBytes<>(SB), BX
	VMOVDQU (BX)(AX*1), Y9
	VPAND -32(SI)(DX*1), Y9, Y9 // the tail of the query, after its last full register
	SUBQ $32, DX
	LEAQ 32(R8), R9
	CMPQ R9, CX
	CMOVQHI CX, R9
	XORQ R10, R10
	FETCH_NEXT
	MOVQ $64, R10
	FETCH_NEXT
four:
	MOVQ (R8), AX
	MOVQ 8(R8), BX
	MOVQ 16(R8), R11
	MOVQ 24(R8), R12
	LEAQ 64(R8), R9 // the batch after the next one
	CMPQ R9, CX
	CMOVQHI CX, R9
	VPXOR Y0, Y0, Y0
	VPXOR Y1, Y1, Y1
	VPXOR Y2, Y2, Y2
	VPXOR Y3, Y3, Y3
	XORQ R10, R10
by64:
	FETCH_NEXT
	VMOVDQU (SI)(R10*1), Y4
	Q8_FOUR
	ADDQ $32, R10
	CMPQ R10, DX
	JGT  rest
	VMOVDQU (SI)(R10*1), Y4
	Q8_FOUR
	ADDQ $32, R10
	CMPQ R10, DX
	JLE  by64
rest:
	LEAQ 35(DX), R10 // the scale
	FETCH_NEXT
	TESTQ $31, DX
	JEQ  sum
	MOVQ DX, R10
	VMOVDQA Y9, Y4
	Q8_FOUR
sum:
	VPHADDD Y1, Y0, Y0
	VPHADDD Y3, Y2, Y2
	VPHADDD Y2, Y0, Y0
	VEXTRACTI128 $1, Y0, X1
	VPADDD X1, X0, X0
	VMOVDQU X0, (DI)
	MOVQ CX, AX
	SUBQ R8, AX // 8 * the number of remaining vectors
	JEQ  done
	MOVQ $32, BX
	CMPQ AX, BX
	CMOVQGT BX, AX
	ADDQ AX, R8
	SHRQ $1, AX
	ADDQ AX, DI
	JMP  four
done:
	VZEROUPPER
	RET

// VPDPBUSD multiplies unsigned bytes by signed ones and adds four products to each sum. So 128 is added to each byte of
// the vector, and 128 times the sum of the query is subtracted at the end.
TEXT ·dotINT8VNNI(SB), NOSPLIT, $0-40
	ARGUMENTS
	LEAQ  4(DX), R9 // include the start of the trailer
	PREFETCH(1024)
	MOVQ  DX, AX
	ANDQ  $63, AX
	MOVQ  $1, R11
	SHLXQ AX, R11, R11
	DECQ  R11
	KMOVQ R11, K1 // the last dimensions
	MOVL  $0x80808080, AX
	VPBROADCASTD AX, Z8
	VPXORQ Z9, Z9, Z9 // 128 times the sum of the query
	MOVQ SI, BX
	MOVQ DX, R10
	SUBQ $64, R10
	JLT  queryLast
queryBy64:
	VPDPBUSD (BX), Z8, Z9
	ADDQ $64, BX
	SUBQ $64, R10
	JGE  queryBy64
queryLast:
	VMOVDQU8.Z (BX), K1, Z10 // reused for all vectors
	VPDPBUSD Z10, Z8, Z9
vector:
	DECQ CX
	JLT  done
	MOVQ (R8), AX
	MOVQ SI, BX
	MOVQ DX, R10
	VPXORQ Z0, Z0, Z0
	VPXORQ Z1, Z1, Z1
	SUBQ $128, R10
	JLT  sixtyFour
by128:
	VPXORQ (AX), Z8, Z4
	VPXORQ 64(AX), Z8, Z5
	VPDPBUSD (BX), Z4, Z0
	VPDPBUSD 64(BX), Z5, Z1
	ADDQ $128, AX
	ADDQ $128, BX
	SUBQ $128, R10
	JGE  by128
sixtyFour:
	ADDQ $64, R10 // remaining length minus 64
	JLT  last
	VPXORQ (AX), Z8, Z4
	VPDPBUSD (BX), Z4, Z0
	ADDQ $64, AX
last:
	TESTQ R11, R11
	JEQ   sum
	VMOVDQU8.Z (AX), K1, Z4
	VPXORQ Z4, Z8, Z4
	VPDPBUSD Z10, Z4, Z1
sum:
	VPADDD Z1, Z0, Z0
	VPSUBD Z9, Z0, Z0
	VEXTRACTI64X4 $1, Z0, Y1
	VPADDD Y1, Y0, Y0
	VEXTRACTI128 $1, Y0, X1
	VPADDD X1, X0, X0
	VPHADDD X0, X0, X0
	VPHADDD X0, X0, X0
	VMOVD X0, (DI)
	ADDQ $8, R8
	ADDQ $4, DI
	JMP  vector
done:
	VZEROUPPER
	RET

TEXT ·hammingPOPCNT(SB), NOSPLIT, $0-40
	ARGUMENTS
	LEAQ (DX*8), R9
	PREFETCH(1024)
vector:
	DECQ CX
	JLT  done
	MOVQ (R8), AX
	XORQ R10, R10
	XORQ R11, R11
by64:
	MOVQ (AX)(R10*8), BX
	XORQ (SI)(R10*8), BX
	POPCNTQ BX, BX
	ADDQ BX, R11
	INCQ R10
	CMPQ R10, DX
	JLT  by64
	VXORPS X0, X0, X0
	VCVTSI2SSQ R11, X0, X0
	VMOVSS X0, (DI)
	ADDQ $8, R8
	ADDQ $4, DI
	JMP  vector
done:
	RET
