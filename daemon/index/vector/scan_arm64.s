#include "textflag.h"

// A level is a sum of powers of two, each of which its bit makes positive or negative. So a bit that differs between plane p of
// a code and plane j of the query lowers the product of the levels by 2·2^p·2^j, and the kernel only counts such bits.

// DIFFER sets each byte of a register to the number of bits in which V0 differs from the next 16 bytes of a plane of the query.
#define DIFFER(plane, register) \
	VLD1.P 16(plane), [register.B16]          \
	VEOR   V0.B16, register.B16, register.B16 \
	VCNT   register.B16, register.B16

// func estimatesNEON(out *int64, codes *byte, n, planes int, query *uint64, planeBytes int, highest int64)
TEXT ·estimatesNEON(SB), NOSPLIT, $0-56
	MOVD out+0(FP), R0
	MOVD codes+8(FP), R1
	MOVD n+16(FP), R2
	MOVD planes+24(FP), R3
	MOVD query+32(FP), R4
	MOVD planeBytes+40(FP), R5
	MOVD highest+48(FP), R6

code:
	MOVD R6, R7 // the product
	MOVD ZR, R8 // the number of the plane

plane:
	MOVD R4, R9
	ADD  R5, R9, R10
	ADD  R5, R10, R11
	ADD  R5, R11, R12
	MOVD R5, R13
	VEOR V5.B16, V5.B16, V5.B16
	VEOR V6.B16, V6.B16, V6.B16

chunk:
	VLD1.P 16(R1), [V0.B16]
	DIFFER(R9, V1)
	DIFFER(R10, V2)
	DIFFER(R11, V3)
	DIFFER(R12, V4)

	// Weigh the counts by the planes of the query, which gives at most 120 in a byte.
	VSHL    $1, V2.B16, V2.B16
	VSHL    $2, V3.B16, V3.B16
	VSHL    $3, V4.B16, V4.B16
	VADD    V2.B16, V1.B16, V1.B16
	VADD    V4.B16, V3.B16, V3.B16
	VADD    V3.B16, V1.B16, V1.B16
	VUADDW  V1.B8, V5.H8, V5.H8
	VUADDW2 V1.B16, V6.H8, V6.H8
	SUBS    $16, R13
	BNE     chunk

	// Add up all lanes, and weigh the sum by the plane of the code.
	VADD    V6.H8, V5.H8, V5.H8
	VUADDLV V5.H8, V5
	VMOV    V5.S[0], R13
	ADD     $1, R8
	LSL     R8, R13
	SUB     R13, R7
	CMP     R3, R8
	BNE     plane

	// The scale ends the code.
	MOVWU.P 4(R1), R13
	MUL     R13, R7
	MOVD.P  R7, 8(R0)
	SUBS    $1, R2
	BNE     code
	RET
