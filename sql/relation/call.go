package relation

// Call is the call of a function whose arguments are tables.
type Call struct {
	// Function is the name of the function, for messages.
	Function string
	Inputs   []*Relation
	// HasUID is true if the argument uid gives the relation its name.
	HasUID bool

	Process       *Process
	Delay         *Delay
	ToChangelog   *ToChangelog
	FromChangelog *FromChangelog
}
