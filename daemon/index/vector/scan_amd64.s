#include "textflag.h"

// FILL sets every 32 bits of a register to value.
#define FILL(value, register) \
	MOVL         $value, AX   \
	VMOVD        AX, X0       \
	VPBROADCASTD X0, register

// WEIGH multiplies the levels in bits 0-1 and 2-3 of each byte of a register with the weights of the dimensions bit and
// bit+2. The former are added to Y6. The latter are not shifted down, so Y7 gets four times their products.
#define WEIGH(levels, bit) \
	VPAND      Y8, levels, Y4          \
	VPAND      Y9, levels, Y5          \
	VPMADDUBSW (bit*32)(R9), Y4, Y4    \
	VPMADDUBSW (bit*32+64)(R9), Y5, Y5 \
	VPADDW     Y4, Y6, Y6              \
	VPADDW     Y5, Y7, Y7

// func estimatesAVX2(out *int64, codes *byte, n, size, high int, weights *byte, chunks int, offset int64)
TEXT ·estimatesAVX2(SB), NOSPLIT, $0-64
	MOVQ out+0(FP), DI
	MOVQ codes+8(FP), SI
	MOVQ n+16(FP), CX
	MOVQ size+24(FP), R10
	MOVQ high+32(FP), R11
	MOVQ weights+40(FP), R8
	MOVQ chunks+48(FP), DX
	MOVQ offset+56(FP), R12

	FILL(0x03030303, Y8)
	FILL(0x0c0c0c0c, Y9)
	FILL(0x55555555, Y10)
	FILL(0x00010001, Y13)

	// Y11 and Y12 select the even and the odd bits of the second plane, or nothing if there is none.
	VPXOR   Y11, Y11, Y11
	VPXOR   Y12, Y12, Y12
	TESTQ   R11, R11
	JZ      code
	VMOVDQA Y10, Y11
	VPADDB  Y10, Y10, Y12

code:
	MOVQ  SI, R13
	MOVQ  R8, R9
	MOVQ  DX, BX
	VPXOR Y6, Y6, Y6
	VPXOR Y7, Y7, Y7

chunk:
	PREFETCHT0 1024(R13)
	VMOVDQU    (R13), Y0
	VMOVDQU    (R13)(R11*1), Y1

	// Interleave the planes to levels of 2 bits: those of the even dimensions in Y2, of the odd ones in Y3.
	VPAND  Y10, Y0, Y2
	VPAND  Y11, Y1, Y4
	VPADDB Y4, Y4, Y4
	VPOR   Y4, Y2, Y2
	VPSRLW $1, Y0, Y3
	VPAND  Y10, Y3, Y3
	VPAND  Y12, Y1, Y5
	VPOR   Y5, Y3, Y3

	WEIGH(Y2, 0)
	WEIGH(Y3, 1)
	VPSRLW $4, Y2, Y2
	VPSRLW $4, Y3, Y3
	WEIGH(Y2, 4)
	WEIGH(Y3, 5)

	ADDQ $32, R13
	ADDQ $256, R9
	DECQ BX
	JNZ  chunk

	// Add up all lanes.
	VPSRAW       $2, Y7, Y7
	VPADDW       Y7, Y6, Y6
	VPMADDWD     Y13, Y6, Y6
	VEXTRACTI128 $1, Y6, X0
	VPADDD       X6, X0, X0
	VPSHUFD      $0x4e, X0, X1
	VPADDD       X1, X0, X0
	VPSHUFD      $0xb1, X0, X1
	VPADDD       X1, X0, X0
	VMOVD        X0, AX
	MOVLQSX      AX, AX

	// The estimate is (2·sum - offset)·scale, and the scale ends the code.
	ADDQ  R10, SI
	ADDQ  AX, AX
	SUBQ  R12, AX
	MOVL  -4(SI), BX
	IMULQ BX, AX
	MOVQ  AX, (DI)
	ADDQ  $8, DI
	DECQ  CX
	JNZ   code

	VZEROUPPER
	RET
