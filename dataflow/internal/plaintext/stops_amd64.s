//go:build !purego

#include "textflag.h"

// SPREAD fills a vector with the byte in AX.
#define SPREAD(x, y) \
	VMOVD        AX, x \
	VPBROADCASTB x, y

// MATCH sets a bit in mask for each stop among 32 bytes.
#define MATCH(offset, mask) \
	VMOVDQU   offset(SI)(BX*1), Y3 \
	VPCMPEQB  Y3, Y0, Y4           \
	VPCMPEQB  Y3, Y1, Y5           \
	VPCMPEQB  Y3, Y2, Y3           \
	VPOR      Y4, Y5, Y4           \
	VPOR      Y3, Y4, Y3           \
	VPMOVMSKB Y3, mask

// STORE removes the lowest bit from AX, and stores its offset in the text.
#define STORE(offset) \
	TZCNTQ AX, DX \
	BLSRQ  AX, AX \
	ADDL   BX, DX \
	MOVW   DX, offset(R9)

// func findStopsAVX2(m *stopMemory, text *byte, size int, a, b byte) int
TEXT ·findStopsAVX2(SB), NOSPLIT, $0-40
	MOVQ    m+0(FP), DI
	MOVQ    text+8(FP), SI
	MOVQ    size+16(FP), CX
	MOVL    $10, AX
	SPREAD(X0, Y0)
	MOVBLZX a+24(FP), AX
	SPREAD(X1, Y1)
	MOVBLZX b+25(FP), AX
	SPREAD(X2, Y2)
	XORL    BX, BX          // bytes searched
	XORL    R8, R8          // stops found

search:
	MATCH(0, AX)
	MATCH(32, DX)
	SHLQ    $32, DX
	ORQ     DX, AX
	LEAQ    (DI)(R8*2), R9
	POPCNTQ AX, DX
	ADDQ    DX, R8

	// A branch for each stop would often be mispredicted. So eight are stored at a time, and those that do not exist
	// are overwritten later or not counted.
store:
	STORE(0)
	STORE(2)
	STORE(4)
	STORE(6)
	STORE(8)
	STORE(10)
	STORE(12)
	STORE(14)
	ADDQ  $16, R9
	TESTQ AX, AX
	JNZ   store

	ADDQ $64, BX
	CMPQ BX, CX
	JB   search
	VZEROUPPER
	MOVQ R8, ret+32(FP)
	RET
