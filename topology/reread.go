package topology

import (
	"github.com/weirstream/weir/topology/internal/compile/migrate/inflight"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// The checkpoints of a job that calls a service often hold in-flight records. After an edit, the
// step that would get them may be gone. The job can then read the input records that caused them
// from Kafka again. The functions of this file let a restore arrange that.

// FormerPrefix is put before the name of a stored destination whose records the new plan must not
// take, so that the name matches no destination of any plan. A destination is the step for which an
// in-flight record waits.
const FormerPrefix = inflight.FormerPrefix

// Rereading decides whether input records can replace the in-flight records that an edit has left
// without a destination.
type Rereading = inflight.Rereading

// Rereading returns the rules for reading input again after an edit. before is the plan stored in
// the checkpoint. The result is nil if that plan lists no source that can be read again. That is so
// if its pipeline called no service, or if the plan has an earlier version of the format.
func (p *Plan) Rereading(before *Blueprint, transitions []Transition) *Rereading {
	if !before.AllowsRereads() {
		return nil
	}
	return inflight.NewRereading(p.inner(), before, transitions)
}

// IsReread reports whether destinations belong to input records that a restore has read from Kafka
// again, to replace in-flight records. Such records have addresses in place of destination names.
// An address names a reader that must get them; see Rereading.Addresses.
func IsReread(destinations []string) bool { return physical.IsReread(destinations) }

// RereadSkips returns the steps to bypass when a record of the source is read again, so that it
// reaches only the readers in addresses. The other readers have had that record already. All these
// steps lie in the first chain, before any exchange between subtasks.
func (p *Plan) RereadSkips(source int, addresses []string) map[Target]bool {
	skipped, _ := p.inner().RereadRoute(source, addresses) // Rereading.Addresses has checked the route
	return skipped
}
