#include "textflag.h"

// All kernels have the same arguments and keep them in the same registers:
//
//	func(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)
//	     R0            R1                    R2                       R3 R4
//
// R5 is the number of bytes to prefetch, R6 points into the vector, R7 into the query, and R8 is the remaining length.
#define ARGUMENTS \
	MOVD out+0(FP), R0     \
	MOVD query+8(FP), R1   \
	MOVD vectors+16(FP), R2 \
	MOVD n+24(FP), R3      \
	MOVD size+32(FP), R4

// PREFETCH prefetches up to 1024 bytes of each vector; after that the hardware prefetcher takes over.
// A vector that starts in the middle of a cache line spans one more line.
#define PREFETCH \
	MOVD $1024, R8         \
	CMP  R8, R5            \
	CSEL LT, R5, R8, R8    \
	MOVD R2, R9            \
	MOVD R3, R10           \
fetchVector:               \
	CBZ  R10, fetched      \
	MOVD.P 8(R9), R6       \
	ADD  R8, R6, R11       \
	AND  $-64, R6          \
	SUB  $1, R10           \
fetchLine:                 \
	PRFM (R6), PLDL1KEEP   \
	ADD  $64, R6           \
	CMP  R11, R6           \
	BLO  fetchLine         \
	B    fetchVector       \
fetched:

// The Go assembler does not support these instructions.
#define FADDP(m, n, d) WORD $(0x6E20D400 | m<<16 | n<<5 | d) // FADDP Vd.4S, Vn.4S, Vm.4S
#define SDOT(m, n, d)  WORD $(0x4E809400 | m<<16 | n<<5 | d) // SDOT Vd.4S, Vn.16B, Vm.16B
#define FCVTL(n, d)    WORD $(0x0E217800 | n<<5 | d)         // FCVTL Vd.4S, Vn.4H
#define FCVTL2(n, d)   WORD $(0x4E217800 | n<<5 | d)         // FCVTL2 Vd.4S, Vn.8H
#define SHLL(n, d)     WORD $(0x2E613800 | n<<5 | d)         // SHLL Vd.4S, Vn.4H, #16
#define SHLL2(n, d)    WORD $(0x6E613800 | n<<5 | d)         // SHLL2 Vd.4S, Vn.8H, #16

// FLOATS generates a floating-point kernel from these arguments:
//
//	SHIFT      log2 of the size of a number in bytes
//	LOAD16     loads 16 components of the vector into V4-V7, and 16 of the query into V8-V11
//	LOAD4      loads 4 components of each into V4 and V8
//	LOAD1      loads one component of each into F4 and F8
//	ADD, ADD1  add the products, or the squared differences, to an accumulator
#define FLOATS(SHIFT, LOAD16, LOAD4, LOAD1, ADD, ADD1) \
	ARGUMENTS                    \
	LSL  $SHIFT, R4, R5          \
	PREFETCH                     \
	FMOVS $1.0, F13              \
	VDUP V13.S[0], V13.S4        \
vector:                        \
	CBZ  R3, done                \
	SUB  $1, R3                  \
	MOVD.P 8(R2), R6             \
	MOVD R1, R7                  \
	MOVD R4, R8                  \
	VEOR V0.B16, V0.B16, V0.B16  \
	VEOR V1.B16, V1.B16, V1.B16  \
	VEOR V2.B16, V2.B16, V2.B16  \
	VEOR V3.B16, V3.B16, V3.B16  \
	FMOVS ZR, F12                \
	SUBS $16, R8                 \
	BLT  fours                   \
by16:                          \
	LOAD16                       \
	ADD(V4, V8, V0)              \
	ADD(V5, V9, V1)              \
	ADD(V6, V10, V2)             \
	ADD(V7, V11, V3)             \
	SUBS $16, R8                 \
	BGE  by16                    \
fours:                         \
	ADDS $12, R8                 \
	BLT  ones                    \
by4:                           \
	LOAD4                        \
	ADD(V4, V8, V0)              \
	SUBS $4, R8                  \
	BGE  by4                     \
ones:                          \
	ADDS $3, R8                  \
	BLT  sum                     \
by1:                           \
	LOAD1                        \
	ADD1                         \
	SUBS $1, R8                  \
	BGE  by1                     \
sum:                           \
	FADDP(1, 0, 0)               \
	FADDP(3, 2, 2)               \
	FADDP(2, 0, 0)               \
	FADDP(0, 0, 0)               \
	FADDP(0, 0, 0)               \
	FADDS F12, F0, F0            \
	FMOVS.P F0, 4(R0)            \
	B    vector                  \
done:                          \
	RET

#define PRODUCTS(a, b, sum) VFMLA a.S4, b.S4, sum.S4
#define PRODUCT             FMADDS F4, F12, F8, F12
// SQUARES computes b - a as b - a*1, with the ones in V13.
#define SQUARES(a, b, sum)  VFMLS a.S4, V13.S4, b.S4; VFMLA b.S4, b.S4, sum.S4
#define SQUARE              FSUBS F4, F8, F8; FMADDS F8, F12, F8, F12

#define LOAD16_FP32 \
	VLD1.P 64(R6), [V4.S4, V5.S4, V6.S4, V7.S4] \
	VLD1.P 64(R7), [V8.S4, V9.S4, V10.S4, V11.S4]
#define LOAD4_FP32 VLD1.P 16(R6), [V4.S4]; VLD1.P 16(R7), [V8.S4]
#define LOAD1_FP32 FMOVS.P 4(R6), F4; FMOVS.P 4(R7), F8

// 16-bit components are widened by two instructions, one for each half of a register.
#define LOAD16_HALVES(LOWER, UPPER) \
	VLD1.P 32(R6), [V16.H8, V17.H8] \
	VLD1.P 32(R7), [V18.H8, V19.H8] \
	LOWER(16, 4)  \
	UPPER(16, 5)  \
	LOWER(17, 6)  \
	UPPER(17, 7)  \
	LOWER(18, 8)  \
	UPPER(18, 9)  \
	LOWER(19, 10) \
	UPPER(19, 11)
#define LOAD4_HALVES(LOWER) \
	VLD1.P 8(R6), [V16.H4] \
	VLD1.P 8(R7), [V18.H4] \
	LOWER(16, 4)  \
	LOWER(18, 8)
#define LOAD1_HALVES(LOWER) \
	MOVHU.P 2(R6), R9  \
	MOVHU.P 2(R7), R10 \
	FMOVS R9, F16      \
	FMOVS R10, F18     \
	LOWER(16, 4)       \
	LOWER(18, 8)

#define LOAD16_FP16 LOAD16_HALVES(FCVTL, FCVTL2)
#define LOAD4_FP16  LOAD4_HALVES(FCVTL)
#define LOAD1_FP16  LOAD1_HALVES(FCVTL)
#define LOAD16_BF16 LOAD16_HALVES(SHLL, SHLL2)
#define LOAD4_BF16  LOAD4_HALVES(SHLL)
#define LOAD1_BF16  LOAD1_HALVES(SHLL)

TEXT ·dotFP32NEON(SB), NOSPLIT, $0-40
	FLOATS(2, LOAD16_FP32, LOAD4_FP32, LOAD1_FP32, PRODUCTS, PRODUCT)

TEXT ·dotFP16NEON(SB), NOSPLIT, $0-40
	FLOATS(1, LOAD16_FP16, LOAD4_FP16, LOAD1_FP16, PRODUCTS, PRODUCT)

TEXT ·dotBF16NEON(SB), NOSPLIT, $0-40
	FLOATS(1, LOAD16_BF16, LOAD4_BF16, LOAD1_BF16, PRODUCTS, PRODUCT)

TEXT ·l2SquaredFP32NEON(SB), NOSPLIT, $0-40
	FLOATS(2, LOAD16_FP32, LOAD4_FP32, LOAD1_FP32, SQUARES, SQUARE)

TEXT ·l2SquaredFP16NEON(SB), NOSPLIT, $0-40
	FLOATS(1, LOAD16_FP16, LOAD4_FP16, LOAD1_FP16, SQUARES, SQUARE)

TEXT ·l2SquaredBF16NEON(SB), NOSPLIT, $0-40
	FLOATS(1, LOAD16_BF16, LOAD4_BF16, LOAD1_BF16, SQUARES, SQUARE)

TEXT ·dotINT8NEON(SB), NOSPLIT, $0-40
	ARGUMENTS
	ADD  $4, R4, R5 // include the start of the trailer
	PREFETCH
vector:
	CBZ  R3, done
	SUB  $1, R3
	MOVD.P 8(R2), R6
	MOVD R1, R7
	MOVD R4, R8
	VEOR V0.B16, V0.B16, V0.B16
	VEOR V1.B16, V1.B16, V1.B16
	MOVD ZR, R9
	SUBS $32, R8
	BLT  sixteen
by32:
	VLD1.P 32(R6), [V4.B16, V5.B16]
	VLD1.P 32(R7), [V8.B16, V9.B16]
	SDOT(4, 8, 0)
	SDOT(5, 9, 1)
	SUBS $32, R8
	BGE  by32
sixteen:
	ADDS $16, R8 // remaining length minus 16
	BLT  ones
	VLD1.P 16(R6), [V4.B16]
	VLD1.P 16(R7), [V8.B16]
	SDOT(4, 8, 0)
	SUB  $16, R8
ones:
	ADDS $15, R8 // remaining length minus 1
	BLT  sum
by1:
	MOVB.P 1(R6), R10
	MOVB.P 1(R7), R11
	MADD R10, R9, R11, R9
	SUBS $1, R8
	BGE  by1
sum:
	VADD V1.S4, V0.S4, V0.S4
	VADDV V0.S4, V0
	VMOV V0.S[0], R10
	ADDW R10, R9
	MOVW.P R9, 4(R0)
	B    vector
done:
	RET
