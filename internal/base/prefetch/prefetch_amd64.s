#include "textflag.h"

// func at(p unsafe.Pointer)
TEXT ·at(SB), NOSPLIT, $0-8
	MOVQ       p+0(FP), AX
	PREFETCHT0 (AX)
	PREFETCHT0 31(AX)
	RET
