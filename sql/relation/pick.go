package relation

// Pick describes a lookup that takes one match at most, as for LIMIT 1 or EXISTS.
type Pick struct {
	// By orders the matches, of which the lookup takes the first. It may be empty.
	By []Term
	// Exists is true if any match will do, and a row without one is no sign of a mistake.
	Exists bool
}

// IsBest reports whether the lookup compares its matches. A condition after such a lookup must not
// be tested before it, because leaving out the best match would let the next one take its place. p
// may be nil.
func (p *Pick) IsBest() bool { return p != nil && !p.Exists }
