package relation

// Call is the call of a function whose arguments are tables.
type Call struct {
	// Function is the name of the function, for messages.
	Function string
	Inputs   []*Relation
}
