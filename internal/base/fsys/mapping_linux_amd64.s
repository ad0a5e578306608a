#include "textflag.h"

#define CONTEXT_RIP 168 // the offset of the instruction pointer in a ucontext_t
#define MOVE_SIZE 2     // the length of REP MOVSB

// func copyBytes(dst, src *byte, n int) (left int)
TEXT ·copyBytes(SB), NOSPLIT, $0-32
	MOVQ dst+0(FP), DI
	MOVQ src+8(FP), SI
	MOVQ n+16(FP), CX
	CALL move<>(SB)
	MOVQ CX, left+24(FP)
	RET

// move is a function of its own, so that the instruction that may fault has a name.
TEXT move<>(SB), NOSPLIT|NOFRAME, $0
	REP; MOVSB
	RET

// onBusError is called by the kernel, with the interrupted context in DX. It skips the rest of a move that has faulted.
TEXT onBusError<>(SB), NOSPLIT|NOFRAME, $0
	LEAQ move<>(SB), AX
	CMPQ AX, CONTEXT_RIP(DX)
	JNE  other
	ADDQ $MOVE_SIZE, CONTEXT_RIP(DX)
	RET

other:
	MOVQ ·nextBusHandler(SB), AX
	JMP  AX

// func busHandler() uintptr
TEXT ·busHandler(SB), NOSPLIT, $0-8
	LEAQ onBusError<>(SB), AX
	MOVQ AX, ret+0(FP)
	RET
