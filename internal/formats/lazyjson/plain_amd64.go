//go:build !purego

package lazyjson

import "golang.org/x/sys/cpu"

const vectorSize = 32

var hasVectors = cpu.X86.HasAVX2

// skipPlainVectors is skipPlain with AVX2. data must have at least vectorSize bytes.
//
//go:noescape
func skipPlainVectors(data []byte, at int) int
