//go:build purego || !(amd64 || arm64)

package lazyjson

const vectorSize, hasVectors = 0, false

func skipPlainVectors(data []byte, at int) int { return skipPlainWords(data, at) }
