//go:build !purego

#include "textflag.h"

// NOT_PLAIN sets four bits of R5 for each of the 16 bytes at (R4) that is not plain. Subtracting a
// space moves the printable ASCII characters to 0..95, and all other bytes to 96 or more. The
// pairwise addition packs the low half of each even byte and the high half of each odd byte.
#define NOT_PLAIN \
	VLD1  (R4), [V5.B16];         \
	VSUB  V0.B16, V5.B16, V6.B16; \
	VUMAX V3.B16, V6.B16, V7.B16; \
	VCMEQ V7.B16, V6.B16, V6.B16; \
	VCMEQ V1.B16, V5.B16, V7.B16; \
	VCMEQ V2.B16, V5.B16, V5.B16; \
	VORR  V6.B16, V7.B16, V6.B16; \
	VORR  V5.B16, V6.B16, V5.B16; \
	VAND  V4.B16, V5.B16, V5.B16; \
	VADDP V5.B16, V5.B16, V5.B16; \
	VMOV  V5.D[0], R5

// func skipPlainVectors(data []byte, at int) int
TEXT ·skipPlainVectors(SB), NOSPLIT, $0-40
	MOVD  data_base+0(FP), R0
	MOVD  data_len+8(FP), R1
	MOVD  at+24(FP), R2
	SUB   $16, R1, R3         // the start of the last whole vector
	VMOVI $0x20, V0.B16       // space
	VMOVI $0x22, V1.B16       // quote
	VMOVI $0x5c, V2.B16       // backslash
	VMOVI $96, V3.B16
	MOVD  $0xf00f, R4
	VDUP  R4, V4.H8

loop:
	CMP  R3, R2
	BGT  last
	ADD  R2, R0, R4
	NOT_PLAIN
	CBNZ R5, found
	ADD  $16, R2
	B    loop

last:
	// Load the last 16 bytes, and drop the bytes before R2.
	CMP  R1, R2
	BGE  end
	ADD  R3, R0, R4
	NOT_PLAIN
	SUB  R3, R2, R6
	LSL  $2, R6
	LSR  R6, R5
	CBNZ R5, found

end:
	MOVD R1, ret+32(FP)
	RET

found:
	RBIT R5, R5
	CLZ  R5, R5
	ADD  R5>>2, R2
	MOVD R2, ret+32(FP)
	RET
