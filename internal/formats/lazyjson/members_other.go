//go:build !amd64 || purego

package lazyjson

// skipMembers leaves all members to its caller.
func skipMembers(_ []byte, at int, _ []lead, _ []Span) (end, n int) { return at, 0 }
