package dag

// A top-3 keeps a list of three rows for each key. Its stage Rows would store the same rows again.
// If each list is packed into one state entry, the top can lend its rows instead: it emits the old
// row with each change, and the table stores nothing. Package borrowed reads such a table from a
// checkpoint.
//
// ../doc.go defines "top" and "stage".

// Lends reports whether the verb of o has the only copy of the rows in its table.
func (o *OperatorNode) Lends() bool { return o.Rows != nil && o.Rows.State.Borrowed }

// borrowRows marks the tables that need not store their rows, because the top before them can lend
// its own. The table still needs its own entries in two cases. One is that it notes when each row
// has changed. The other is that it may have to sort its changes by time: for a TTL downstream, as
// part of a sorted copy (see sorted_copy.go), or because they have event time.
func (g *Graph) borrowRows() {
	for i := range g.Operators {
		o := &g.Operators[i]
		if !o.Compiled.Traits.Ranked.CanLend || o.Rows == nil {
			continue
		}

		sorts := o.Demand.Sorted || o.Pace.Copied || o.Out.Timed && !o.Pace.ImmediateRows
		o.Rows.State.Borrowed = o.Rows.Dates == nil && !sorts
	}
}
