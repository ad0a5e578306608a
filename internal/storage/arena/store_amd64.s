//go:build !race

#include "textflag.h"

// func stream(to, from []byte) int
TEXT ·stream(SB), NOSPLIT, $0-56
	MOVQ to_base+0(FP), DI
	MOVQ from_base+24(FP), SI
	MOVQ from_len+32(FP), CX
	ANDQ $-64, CX
	MOVQ CX, ret+48(FP)

line:
	MOVOU  (SI), X0
	MOVOU  16(SI), X1
	MOVOU  32(SI), X2
	MOVOU  48(SI), X3
	MOVNTO X0, (DI)
	MOVNTO X1, 16(DI)
	MOVNTO X2, 32(DI)
	MOVNTO X3, 48(DI)
	ADDQ   $64, SI
	ADDQ   $64, DI
	SUBQ   $64, CX
	JNZ    line

	// Such stores are in no order with others: without the fence the next owner of the lock might not see them.
	SFENCE
	RET
