package dag

// A count with a TTL of one hour takes live records at once. After a day of downtime, one partition
// can be read many hours ahead of another, and would expire keys that are still in use. The
// operator then queues its input and sorts it by time. A checkpoint may contain those records, so
// the blueprint must describe them for the step that this file finds.
//
// ../doc.go defines "blueprint".

// BacklogStep returns the step of o in which records wait only because of a TTL, or "" if it has none.
// It names no step in which they always wait for the watermark.
func (g *Graph) BacklogStep(o *OperatorNode) string {
	needs := o.Compiled.Traits.Pace
	// Only a verb that can take a record of any time (Flexible) sorts a backlog. It does so for its
	// own TTL, or for one downstream (Demand.Sorted).
	if !o.Keyed || !needs.Flexible || o.Closes() || g.TTLOf(o) == 0 && !o.Demand.Sorted {
		return ""
	}

	switch role := g.SortingRole(o); {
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
	// These verbs do not sort a backlog themselves.
	case !o.UsesWatermarks(), o.Compiled.Traits.StoresResults:
		return ""
	}
	return o.Name
}
