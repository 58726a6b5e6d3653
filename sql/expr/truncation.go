package expr

// Truncation describes an average or a division of integers, which drops the fraction.
type Truncation struct {
	// Written is a text such as AVG(n). Corrected keeps the fraction: AVG(CAST(n AS DOUBLE)).
	Written, Corrected string
}

// inheritedTruncation returns the Truncation of an argument whose fraction would have reached the
// integer e. TRUNCATE and CAST pass none on, because they show that an integer is meant.
func inheritedTruncation(e *Expr) *Truncation {
	if !e.Type.IsInteger() || !e.Calls("+", "-", "*", "ABS", "COALESCE", "NULLIF", "CASE", "IF", "GREATEST", "LEAST") {
		return nil
	}
	for _, arg := range e.Args {
		if arg.Truncation != nil {
			return arg.Truncation
		}
	}
	return nil
}
