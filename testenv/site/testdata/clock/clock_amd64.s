#include "textflag.h"

// wrapper is clock_gettime with the calling convention of C: DI names the clock, and SI points to the seconds of the result.
TEXT wrapper<>(SB), NOSPLIT|NOFRAME, $0
	PUSHQ DI
	PUSHQ SI
	PUSHQ SI // The third push aligns the stack to 16 bytes.
	MOVQ  ·siteKernelClock(SB), AX
	CALL  AX
	POPQ  SI
	POPQ  SI
	POPQ  DI

	MOVQ ·siteSkipped(SB), CX
	MOVQ (CX), CX
	LEAQ ·siteOrigin(SB), DX
	SUBQ (DX)(DI*8), CX
	ADDQ CX, (SI)
	RET

// func siteWrapClock()
TEXT ·siteWrapClock(SB), NOSPLIT, $0-0
	MOVQ  runtime·vdsoClockgettimeSym(SB), AX
	TESTQ AX, AX
	JZ    done
	MOVQ  AX, ·siteKernelClock(SB)
	LEAQ  wrapper<>(SB), AX
	MOVQ  AX, runtime·vdsoClockgettimeSym(SB)

done:
	RET
