package join

// The compiler traces where the rows and the values of a result come from, to judge an edit of the
// pipeline. The methods in this file tell it when a join only adds columns to its left records.

// LooksUp reports whether the join adds rows of a table to the records of a stream.
func (s *State) LooksUp() bool { return s.Kind == latest || s.Kind == asOf }

// OneForEach reports whether a lookup has exactly one result for each record. One with at: as_of has
// none for a late record.
func (s *State) OneForEach() bool { return s.Kind == latest && s.Type == leftJoin && !s.Broadcast }
