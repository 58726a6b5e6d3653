package keyed

// smallPartItems is a number of items whose records and results stay in the processor's cache while
// they pass the following steps.
const smallPartItems = 512

// pace chooses how many items one call of Advance handles. The sources of the subtask wait while items
// are due, so small parts usually suffice. Other subtasks may send more, and the parts then grow.
type pace struct {
	// behind is true if the last Advance has left due items. pressed is true if records have come since.
	behind, pressed bool
}

// partSize returns the most items that the next part has.
func (o *Operator) partSize() int {
	if o.pace.pressed || o.opts.Paused != nil { // a handler that can pause forms batches of its own
		return partItems
	}
	return smallPartItems
}
