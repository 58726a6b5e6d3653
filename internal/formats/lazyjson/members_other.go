//go:build !amd64 || purego

package lazyjson

// skipMembers is a fast path of Finder.object that exists only on amd64. This version skips no
// member.
func skipMembers(_ []byte, at int, _ []lead, _ []Span) (end, n int) { return at, 0 }
