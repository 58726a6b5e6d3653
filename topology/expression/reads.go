package expression

// Members returns the top-level members of JSON values that the expressions of the scope read. whole
// is true if one of them reads the value itself.
func (s *Scope) Members() (names []string, whole bool) { return s.members, s.readsValue }
