//go:build !purego

package lazyjson

// skipMembers is the fast path of Finder.object. It steps over the members from data[at] on, as
// long as the text before each value equals the next element of leads, and the value is neither an
// object nor an array. It may stop earlier. It stores their spans in out, and returns the end of
// the last one and their number.
func skipMembers(data []byte, at int, leads []lead, out []Span) (end, n int) {
	if !hasVectors || len(data) < vectorSize {
		return at, 0
	}
	return skipMembersVectors(data, at, leads, out, &escapeClasses)
}

// skipMembersVectors is skipMembers with AVX2. out must have an element for the index of each lead.
//
//go:noescape
func skipMembersVectors(data []byte, at int, leads []lead, out []Span, classes *[256]byte) (end, n int)

// The bits of escapeClasses.
const isEscape, isHex = 1, 2

// escapeClasses marks the bytes that complete a short escape sequence, and the hexadecimal digits.
var escapeClasses = func() (classes [256]byte) {
	for _, c := range `"\/bfnrt` {
		classes[c] |= isEscape
	}
	for _, c := range "0123456789abcdefABCDEF" {
		classes[c] |= isHex
	}
	return classes
}()
