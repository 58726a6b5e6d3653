package top

// Positions reports whether the operator ranks a table with top.output: changes. Each result then
// says which row has taken a position, and column names the field with that position. The current
// rows of the table determine the last result for each key and position.
func (s *State) Positions() (column string, ok bool) {
	return PositionColumn, s.Table && s.Window == nil && s.Changes
}
