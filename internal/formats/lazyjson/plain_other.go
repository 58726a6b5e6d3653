//go:build purego || !(amd64 || arm64)

package lazyjson

// This build has no vector instructions, so skipPlain always takes the portable path. These
// declarations only let it compile.
const vectorSize, hasVectors = 0, false

func skipPlainVectors(data []byte, at int) int { return skipPlainWords(data, at) }
