#include "textflag.h"

// func at(p unsafe.Pointer)
TEXT ·at(SB), NOSPLIT, $0-8
	MOVD p+0(FP), R0
	PRFM (R0), PLDL1KEEP
	ADD  $31, R0
	PRFM (R0), PLDL1KEEP
	RET
