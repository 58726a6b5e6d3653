package accumulate

// Call is a call of an aggregate function, such as sum(amount), for which an operator stores an
// accumulator.
type Call struct {
	Field
	// Scope tells calls with equal fields apart, such as those over different records. It is comparable.
	Scope any
}

// Calls returns a Call for each field.
func (fs Fields) Calls() (calls []Call) {
	for _, f := range fs {
		calls = append(calls, Call{Field: f})
	}
	return calls
}
