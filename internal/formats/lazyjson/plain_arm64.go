//go:build !purego

package lazyjson

// Every arm64 processor has NEON.
const vectorSize, hasVectors = 16, true

// skipPlainVectors is skipPlain with NEON. data must have at least vectorSize bytes.
//
//go:noescape
func skipPlainVectors(data []byte, at int) int
