//go:build !purego

#include "textflag.h"

// EACH applies op to the eight registers that hold a block, and to their offsets in it.
#define EACH(op) op(0, Y0); op(32, Y1); op(64, Y2); op(96, Y3); op(128, Y4); op(160, Y5); op(192, Y6); op(224, Y7)

#define LOAD(at, y) VMOVDQU at(SI), y
#define STORE(at, y) VMOVDQU y, at(DI)

// FOLD moves y forward by one block, and adds the data at that position.
#define FOLD(at, y) \
	VPCLMULQDQ $0x00, Y8, y, Y9; \
	VPCLMULQDQ $0x11, Y8, y, y;  \
	VPXOR      at(SI), Y9, Y9;   \
	VPXOR      Y9, y, y

// func fold(block *[foldSize]byte, p []byte, state uint64, factors *[2]uint64)
TEXT ·fold(SB), NOSPLIT, $0-48
	MOVQ           block+0(FP), DI
	MOVQ           p_base+8(FP), SI
	MOVQ           p_len+16(FP), CX
	MOVQ           state+32(FP), AX
	MOVQ           factors+40(FP), BX
	VBROADCASTI128 (BX), Y8
	EACH(LOAD)
	VMOVQ          AX, X9
	VPXOR          Y9, Y0, Y0
	SUBQ           $256, CX

loop:
	ADDQ $256, SI
	EACH(FOLD)
	SUBQ $256, CX
	JNZ  loop

	EACH(STORE)
	VZEROUPPER
	RET
