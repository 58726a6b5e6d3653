package dag

// Lends reports whether the verb of o has the only copy of the rows in its table.
func (o *OperatorNode) Lends() bool { return o.Rows != nil && o.Rows.State.Borrowed }

// borrowRows lets the table of a top with packed lists store nothing, unless it must sort or date its rows.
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
