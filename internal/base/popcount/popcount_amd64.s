#include "textflag.h"

// Population counts of the nibbles 0 to 15.
DATA nibbles<>+0(SB)/8, $0x0302020102010100
DATA nibbles<>+8(SB)/8, $0x0403030203020201
GLOBL nibbles<>(SB), RODATA|NOPTR, $16

DATA low<>+0(SB)/4, $0x0f0f0f0f
GLOBL low<>(SB), RODATA|NOPTR, $4

// COUNT adds the population count of each input byte to the corresponding byte of Y3. It looks up the low and the
// high nibble in the table in Y0.
#define COUNT(memory) \
	VMOVDQU memory, Y4    \
	VPSRLW  $4, Y4, Y5    \
	VPAND   Y1, Y4, Y4    \
	VPAND   Y1, Y5, Y5    \
	VPSHUFB Y4, Y0, Y4    \
	VPSHUFB Y5, Y0, Y5    \
	VPADDB  Y4, Y3, Y3    \
	VPADDB  Y5, Y3, Y3

// func avx2(b []byte) int
TEXT ·avx2(SB), NOSPLIT, $0-32
	MOVQ b_base+0(FP), SI
	MOVQ b_len+8(FP), CX
	VBROADCASTI128 nibbles<>(SB), Y0
	VPBROADCASTD low<>(SB), Y1
	VPXOR Y2, Y2, Y2 // four sums
	VPXOR Y6, Y6, Y6
next:
	VPXOR Y3, Y3, Y3 // each byte reaches at most 4 * 8
	COUNT(0(SI))
	COUNT(32(SI))
	COUNT(64(SI))
	COUNT(96(SI))
	VPSADBW Y6, Y3, Y3
	VPADDQ Y3, Y2, Y2
	ADDQ $128, SI
	SUBQ $128, CX
	JNZ  next
	VEXTRACTI128 $1, Y2, X3
	VPADDQ X3, X2, X2
	VPSRLDQ $8, X2, X3
	VPADDQ X3, X2, X2
	VMOVQ X2, AX
	VZEROUPPER
	MOVQ AX, ret+24(FP)
	RET

// func avx512(b []byte) int
TEXT ·avx512(SB), NOSPLIT, $0-32
	MOVQ b_base+0(FP), SI
	MOVQ b_len+8(FP), CX
	VPXORQ Z0, Z0, Z0
	VPXORQ Z1, Z1, Z1
next:
	VPOPCNTQ 0(SI), Z2
	VPOPCNTQ 64(SI), Z3
	VPADDQ Z2, Z0, Z0
	VPADDQ Z3, Z1, Z1
	ADDQ $128, SI
	SUBQ $128, CX
	JNZ  next
	VPADDQ Z1, Z0, Z0
	VEXTRACTI64X4 $1, Z0, Y1
	VPADDQ Y1, Y0, Y0
	VEXTRACTI128 $1, Y0, X1
	VPADDQ X1, X0, X0
	VPSRLDQ $8, X0, X1
	VPADDQ X1, X0, X0
	VMOVQ X0, AX
	VZEROUPPER
	MOVQ AX, ret+24(FP)
	RET
