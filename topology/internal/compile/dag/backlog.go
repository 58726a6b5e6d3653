package dag

// A count with a TTL of one hour takes live records at once. After a day of downtime, one partition
// can be read many hours ahead of another, and would expire keys that are still in use. The
// operator then queues its input and sorts it by time. A checkpoint may contain those records, so
// the blueprint must describe them for the step that this file finds.
//
// ../doc.go defines "blueprint".

// BacklogStep returns the step of o in which records wait only because of a TTL, or "" if it has
// none. A step in which all records wait for the watermark anyway does not count.
//
// For an operator called total, the result is "total" if the verb has a queue of its own, as a
// count with a TTL has. It is "total.order", the stage Order, for a count without a TTL, which
// sorts only because a reader has one.
func (g *Graph) BacklogStep(o *OperatorNode) string {
	// needs is what the verb has declared about the order of its input, including its own TTL.
	needs := o.Compiled.Traits.Pace
	// Only a verb with state that can take a record of any time (Flexible) sorts a backlog. A
	// window (Closes) always waits for the watermark. The TTL may be that of o, or of a reader
	// (Demand.Sorted).
	if !o.Keyed || !needs.Flexible || o.Closes() || g.TTLOf(o) == 0 && !o.Demand.Sorted {
		return ""
	}

	// SortingRole tells which step would sort: the stage Order, the verb, or neither.
	switch role := g.SortingRole(o); {
	// o never sorts, because it must process its records in their order of arrival. A lookup is an
	// example; see SortingRole.
	case role == "":
		return ""
	// The verb has its own queue. Even if the stage Order sorts now, that queue may have records
	// from before an edit.
	case o.Order != nil && needs.TTL > 0:
		return o.Name
	// Live records wait here too, so the step's state describes them already.
	case o.waits() && !o.Pace.Immediate:
		return ""
	case role == RoleOrder:
		return o.Name + o.Order.Suffix
	// A verb does not sort a backlog itself if it gets no watermarks, or if it computes and stores
	// one result for each row of a table (StoresResults).
	case !o.UsesWatermarks(), o.Compiled.Traits.StoresResults:
		return ""
	}
	return o.Name
}
