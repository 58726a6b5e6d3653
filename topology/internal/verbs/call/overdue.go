package call

import "slices"

// A barrier waits for the unfinished items, and the operator gets no records meanwhile. An item is
// overdue if that wait is known to be of no use. The subtask then lets the barrier pass at once.

// MarkOverdue notes that a barrier has waited in vain for all present items.
func (d *dispatcher) MarkOverdue() {
	for _, l := range d.all {
		for _, it := range l.backlog.items {
			l.backlog.markOverdue(it)
		}
	}
}

// HasOverdue reports whether an overdue item is unfinished.
func (d *dispatcher) HasOverdue() bool {
	return slices.ContainsFunc(d.all, func(l *lane) bool { return l.backlog.overdue > 0 })
}

func (b *backlog) markOverdue(it *item) {
	if !it.overdue {
		it.overdue = true
		b.overdue++
	}
}
