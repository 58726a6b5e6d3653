package relation

// Update is ON CONFLICT DO UPDATE. Its texts are SQL for the database, in the form that the options
// update and update_if of a sink take.
type Update struct {
	Set []Assignment
	// If is empty without WHERE.
	If string
	// Commutes is true if the rows of a key lead to the same stored row in any order.
	Commutes bool
}

// Assignment gives a column a value.
type Assignment struct{ Column, Value string }

// RunsStatement reports whether a database applies each row of o with SQL of the user.
func (o *Output) RunsStatement() bool {
	return o.Update != nil || o.Target != nil && o.Target.HasOwnSQL()
}

// Replaces reports whether a row of o replaces the earlier one with its key. o must have a Target.
func (o *Output) Replaces() bool { return o.Target.Upsert && !o.KeepsRows && !o.RunsStatement() }
