#include "textflag.h"

// func at(p unsafe.Pointer)
TEXT ·at(SB), NOSPLIT, $0-8
	MOVD p+0(FP), R0
	PRFM (R0), PLDL1KEEP
	ADD  $31, R0
	PRFM (R0), PLDL1KEEP
	RET

// func All(b []byte)
TEXT ·All(SB), NOSPLIT, $0-24
	MOVD b_base+0(FP), R0
	MOVD b_len+8(FP), R1

next:
	PRFM (R0), PLDL1KEEP
	ADD  $64, R0
	SUBS $64, R1
	BGT  next
	RET
