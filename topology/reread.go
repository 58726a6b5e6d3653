package topology

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inflight"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// The checkpoints of a job that calls a service often hold in-flight records. After an edit, the
// step that would get them may be gone. The job can then read the input records that caused them
// from Kafka again. The functions of this file let a restore arrange that.

// FormerPrefix turns the name of a destination into one that no plan has.
const FormerPrefix = inflight.FormerPrefix

// Rereading decides whether input records can replace the in-flight records that an edit has left
// without a destination.
type Rereading = inflight.Rereading

// Rereading returns those rules for the checkpoint of before. It returns nil if that pipeline called no
// service, or if an earlier plan version has stored it.
func (p *Plan) Rereading(before *Blueprint, transitions []Transition) *Rereading {
	if !blueprint.AllowsRereads(before) {
		return nil
	}
	return inflight.NewRereading(p.inner(), before, migrate.Decisions(transitions))
}

// IsReread reports whether the destinations of a channel come from Rereading.Addresses.
func IsReread(destinations []string) bool { return physical.IsReread(destinations) }

// RereadSkips returns the targets in chain 0 that a record of a source skips to reach only its addresses.
func (p *Plan) RereadSkips(source int, addresses []string) map[Target]bool {
	skipped, _ := p.inner().RereadRoute(source, addresses) // Rereading.Addresses has checked the route
	return skipped
}
