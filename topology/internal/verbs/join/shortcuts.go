package join

import "github.com/weirstream/weir/topology/verb"

// The optimizer can make some joins cheaper, for example with an index or an earlier filter. It
// does not know the kinds of joins, so it asks the questions in this file to find out what is safe.

// StoresStreams reports whether the rows of a stream stay for later matches.
func (s *State) StoresStreams() bool { return s.Kind == interval || s.Kind == regular }

// HasInterval reports whether Lower and Upper limit the matches.
func (s *State) HasInterval() bool { return s.Kind == interval }

// EmitsUnmatched reports whether a row of a side is a result if it has no match.
func (s *State) EmitsUnmatched(side int) bool { return s.standsAlone(uint8(side), 0) }

// LooksUpAgain reports whether each change of a row of a side reads the other table again.
func (s *State) LooksUpAgain(side int) bool { return s.looksUpRows() && side == verb.Left }

// TakesIndex reports whether the join can use an index (pairing.Plan.Terms). A join with left_until
// or right_until cannot, because it removes expired rows without reading them one by one.
func (s *State) TakesIndex() bool {
	return (s.Kind == regular || s.Broadcast) && !s.File && s.Until == [2]string{}
}

// TakesKey reports whether the join can replace its broadcast by a lookup key that the optimizer
// has found in the condition (pairing.Plan.Key).
func (s *State) TakesKey() bool { return s.Kind == latest && s.Broadcast && !s.File }

// LooksUpOneRow reports whether a record meets only the current row of its join key.
func (s *State) LooksUpOneRow() bool { return s.Kind == latest && !s.Broadcast }

// TakesFilter reports whether the join is a left join into which the optimizer can move a later
// filter (pairing.Plan.Filters), together with an index for it.
func (s *State) TakesFilter() bool {
	return s.Type == leftJoin && (s.Kind == foreignKey || s.Kind == regular && s.OfTable[verb.Right])
}

// PairsTables reports whether the results are only the matches of two tables, of which a row can have many.
func (s *State) PairsTables() bool {
	return s.Type == innerJoin && s.Kind == regular && s.OfTable == [2]bool{true, true}
}

// JoinsByRowKey reports whether each row of the left table follows the one right row with its join key.
func (s *State) JoinsByRowKey() bool { return s.Kind == primaryKey || s.Kind == foreignKey }

// StreamsPairs reports whether the results are only the matches, and no table stores them.
func (s *State) StreamsPairs() bool { return s.Type == innerJoin && !s.makesTable() }
