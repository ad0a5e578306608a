#include "go_asm.h"
#include "textflag.h"

// Both functions handle 32 registers per iteration: 24 packed bytes, or 32 bytes of a Set. Each 32-bit element of a
// vector holds four registers.

// widen is the shuffle that moves each group of three packed bytes to an element of its own. The low half of the vector
// is loaded from bytes 0 to 15 and the high half from bytes 8 to 23, so that no load passes the end of the sketch.
DATA widen<>+0(SB)/8, $0x8005040380020100
DATA widen<>+8(SB)/8, $0x800b0a0980080706
DATA widen<>+16(SB)/8, $0x8009080780060504
DATA widen<>+24(SB)/8, $0x800f0e0d800c0b0a
GLOBL widen<>(SB), RODATA|NOPTR, $32

// narrow is the shuffle that drops the high byte of each element, within each half of the vector.
DATA narrow<>+0(SB)/8, $0x0908060504020100
DATA narrow<>+8(SB)/8, $0x808080800e0d0c0a
GLOBL narrow<>(SB), RODATA|NOPTR, $16

// join is the permutation of elements that closes the gap between the halves after narrow.
DATA join<>+0(SB)/8, $0x0703060504020100
GLOBL join<>(SB), RODATA|NOPTR, $8

// BROADCAST fills all elements of the vector y, whose low half is x, with a constant.
#define BROADCAST(value, x, y) \
	MOVL         value, AX \
	VMOVD        AX, x     \
	VPBROADCASTD x, y

// func mergeAVX2(s *Set, p *packedRegisters)
TEXT ·mergeAVX2(SB), NOSPLIT, $0-16
	MOVQ    s+0(FP), DI
	MOVQ    p+8(FP), SI
	MOVQ    $(const_registers/32), CX
	VMOVDQU widen<>(SB), Y2
	BROADCAST($0x00000fff, X3, Y3)
	BROADCAST($0x0fff0000, X4, Y4)
	BROADCAST($0x003f003f, X5, Y5)
	BROADCAST($0x3f003f00, X6, Y6)

next:
	VMOVDQU     (SI), X0
	VINSERTI128 $1, 8(SI), Y0, Y0
	VPSHUFB     Y2, Y0, Y0

	// Move each pair of registers to 16 bits of its own.
	VPSLLD $4, Y0, Y1
	VPAND  Y3, Y0, Y0
	VPAND  Y4, Y1, Y1
	VPOR   Y1, Y0, Y0

	// Move each register to a byte of its own.
	VPSLLD $2, Y0, Y1
	VPAND  Y5, Y0, Y0
	VPAND  Y6, Y1, Y1
	VPOR   Y1, Y0, Y0

	VPMAXUB (DI), Y0, Y0
	VMOVDQU Y0, (DI)
	ADDQ    $24, SI
	ADDQ    $32, DI
	DECQ    CX
	JNZ     next
	VZEROUPPER
	RET

// func packAVX2(p *packedRegisters, s *Set)
TEXT ·packAVX2(SB), NOSPLIT, $0-16
	MOVQ           p+0(FP), DI
	MOVQ           s+8(FP), SI
	MOVQ           $(const_registers/32), CX
	VBROADCASTI128 narrow<>(SB), Y2
	VPMOVZXBD      join<>(SB), Y3
	BROADCAST($0x40014001, X4, Y4)
	BROADCAST($0x10000001, X5, Y5)

next:
	VMOVDQU      (SI), Y0
	VPMADDUBSW   Y4, Y0, Y0 // first register + second register << 6
	VPMADDWD     Y5, Y0, Y0 // first pair + second pair << 12
	VPSHUFB      Y2, Y0, Y0
	VPERMD       Y0, Y3, Y0
	VEXTRACTI128 $1, Y0, X1
	VMOVDQU      X0, (DI)
	VMOVQ        X1, 16(DI)
	ADDQ         $32, SI
	ADDQ         $24, DI
	DECQ         CX
	JNZ          next
	VZEROUPPER
	RET
