// Package digest computes the digests that identify checkpoint files: BLAKE3 with 256 bits, in
// hexadecimal, as b3sum prints it. BLAKE3 is as hard to forge as SHA-256, and is used for its
// speed: on a CPU without SHA instructions, SHA-256 would take a fifth of the CPU time of a job
// with large state.
package digest

import (
	"encoding/hex"
	"hash"

	"lukechampine.com/blake3"
)

const size = 32

// New returns an empty hash. Hex gives its digest.
func New() hash.Hash { return blake3.New(size, nil) }

// Hex returns the digest of what was written to a hash so far.
func Hex(h hash.Hash) string { return hex.EncodeToString(h.Sum(nil)) }

// Of returns the digest of a content.
func Of(content []byte) string {
	sum := blake3.Sum256(content)
	return hex.EncodeToString(sum[:])
}

// Valid reports whether text has the form of a digest. It must be fast, because it runs for every
// file of every checkpoint.
func Valid(text string) bool {
	for _, c := range []byte(text) {
		if !hexDigits[c] {
			return false
		}
	}
	return len(text) == hex.EncodedLen(size)
}

var hexDigits = func() (is [256]bool) {
	for _, c := range "0123456789abcdef" {
		is[c] = true
	}
	return is
}()
