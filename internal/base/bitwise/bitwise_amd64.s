#include "textflag.h"

// APPLY combines the CX bytes at SI into the bytes at DI, 64 bytes per iteration.
#define APPLY(operation) \
next:                        \
	VMOVDQU   (SI), Y0       \
	VMOVDQU   32(SI), Y1     \
	operation (DI), Y0, Y0   \
	operation 32(DI), Y1, Y1 \
	VMOVDQU   Y0, (DI)       \
	VMOVDQU   Y1, 32(DI)     \
	ADDQ      $64, SI        \
	ADDQ      $64, DI        \
	SUBQ      $64, CX        \
	JNZ       next           \
	VZEROUPPER

// func andAVX2(dst, src []byte)
TEXT ·andAVX2(SB), NOSPLIT, $0-48
	MOVQ dst_base+0(FP), DI
	MOVQ src_base+24(FP), SI
	MOVQ src_len+32(FP), CX
	APPLY(VPAND)
	RET

// func orAVX2(dst, src []byte)
TEXT ·orAVX2(SB), NOSPLIT, $0-48
	MOVQ dst_base+0(FP), DI
	MOVQ src_base+24(FP), SI
	MOVQ src_len+32(FP), CX
	APPLY(VPOR)
	RET

// func andNotAVX2(dst, src []byte)
TEXT ·andNotAVX2(SB), NOSPLIT, $0-48
	MOVQ dst_base+0(FP), DI
	MOVQ src_base+24(FP), SI
	MOVQ src_len+32(FP), CX
	APPLY(VPANDN)
	RET
