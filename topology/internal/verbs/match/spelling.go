package match

// FormulaKeys returns the keys of the verb whose values are formulas. Runs store their cells by
// position, so the spelling of a formula matters only for which calls share a cell.
func (*State) FormulaKeys() []string { return []string{"values", "define", "select"} }
