package match

import "github.com/weirstream/weir/topology/internal/runtime/accumulate"

// FormulaKeys returns the keys of the verb whose values are formulas. Runs store their cells by
// position, so the spelling of a formula matters only for which calls share a cell.
func (*State) FormulaKeys() []string { return []string{"values", "define", "select"} }

// StoredCalls returns the calls in the order in which an entry stores them.
func (s *State) StoredCalls() (calls []accumulate.Call) {
	for _, cell := range s.Cells {
		scope := cell
		scope.Field = accumulate.Field{}
		calls = append(calls, accumulate.Call{Field: cell.Field, Scope: scope})
	}
	return calls
}
