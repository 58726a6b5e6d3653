package task

// While a barrier waits for the replies of an asynchronous step, the chain takes no records and fires
// no timers. One slow call would so hold up all other keys for the alignment timeout, at each barrier.
// So only one barrier waits for such a call. Later ones store the step's records, and go on.
//
// They do that in this chain alone. If they became unaligned in the whole subtask, they would be
// unsettled also for the outputs that the call has nothing to do with.

// overdueStep is an asynchronous operator that knows for which work a barrier need not wait.
type overdueStep interface {
	// MarkOverdue notes that a barrier has waited in vain for all work that is unfinished now.
	MarkOverdue()
	// HasOverdue reports whether some overdue work is still unfinished.
	HasOverdue() bool
}

// skipOverdue ends the wait of a barrier for the replies of c, if one of them is overdue. The final
// barrier waits nevertheless, and so does one that the coordinator wants to be settled. Records in the
// replay queue may still enter the step, so they go first.
func skipOverdue(s *Subtask, c *chain) {
	if !c.awaitsReplies() || len(c.ahead) > 0 || c.passing.barrier.Final || c.passing.patient || s.opts.Alignment.never() {
		return
	}
	if o, ok := c.async.(overdueStep); ok && o.HasOverdue() {
		overtakeTaken(c.passing, c, s.opts.Index)
		c.skipsReplies = true
	}
}

// awaitsRows reports whether the asynchronous step of c waits for a row to appear in a database. That
// may need the commit of the very checkpoint that waits for the step.
func (c *chain) awaitsRows() bool {
	o, ok := c.async.(interface{ AwaitsRows() bool })
	return ok && o.AwaitsRows()
}
