package physical

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// Suppose that orders feeds a sink and a slow service, and an edit changes the call while records
// wait for it. The job reads those records from Kafka again. The sink has had them, so they must
// take only the way to the call. This file finds the targets that they must skip. A Target is a
// step, an edge or an output to which records go next. migrate/inflight/reread.go decides which
// records are read again.
//
// A record that is read again has addresses, which name the operators and sinks that have not had
// it yet. Checkpoints never store these addresses.

// EveryReader is the address of a record that no operator or sink has had yet, so that it skips
// nothing.
const EveryReader = "reread"

// ReaderAddress returns the address that sends a record to one operator or sink, and so to
// everything downstream of it.
func ReaderAddress(reader dag.Owner) string {
	return EveryReader + " " + string(reader.Kind) + " " + reader.Name
}

// IsReread reports whether the destinations of some in-flight records are such addresses, rather
// than names that a checkpoint has stored. It tests only the first destination.
func IsReread(destinations []string) bool {
	return len(destinations) > 0 && strings.HasPrefix(destinations[0], EveryReader)
}

// RereadRoute returns the targets in chain 0, the chain of the sources, that a record of a source
// must skip to reach only the given addresses. ok is false if there is no such route. The addresses
// are known only while the batch that was read passes through that chain. So nothing can be skipped
// beyond an edge, or beyond a step that may hold the record for later.
//
// In the example, the search from orders takes the way to the call, and skips the first step of the
// sink. If the two ways parted only downstream of an edge, the sink would get the record again, so
// ok would be false.
func (p *Plan) RereadRoute(source int, addresses []string) (skipped map[Target]bool, ok bool) {
	if slices.Contains(addresses, EveryReader) {
		return nil, true
	}

	// These four tests classify a target. addressed holds for one that belongs to an addressed
	// reader. strays holds for an output that has already had the record. leavesRoute holds if no
	// addressed reader lies at the target or downstream, so the record must skip it. ends holds
	// where the search stops.
	addressed := func(t Target) bool { return slices.Contains(addresses, ReaderAddress(p.ownerOf(t))) }
	strays := func(t Target) bool { return t.Kind == ToOutput && !addressed(t) }
	leavesRoute := func(t Target) bool { return !slices.ContainsFunc(p.reach([]Target{t}, addressed), addressed) }
	ends := func(t Target) bool { return addressed(t) || p.mayHold(t) || leavesRoute(t) }

	skipped = map[Target]bool{}
	var taken []Target
	for _, t := range p.reach(p.Sources[source].Out, ends) {
		if leavesRoute(t) {
			skipped[t] = true
		} else if ends(t) {
			taken = append(taken, t)
		}
	}

	// A skipped target must not also lie downstream of a taken one, as a union may. It would miss
	// the record.
	behind := p.reach(taken, func(Target) bool { return false })
	missed := slices.ContainsFunc(behind, func(t Target) bool { return skipped[t] })
	// The route must lead somewhere. From the taken targets on, nothing can be skipped, so no path
	// may reach a straying output without passing an addressed reader.
	return skipped, len(taken) > 0 && !missed && !slices.ContainsFunc(p.reach(taken, addressed), strays)
}

// ownerOf returns the source, operator or sink to which a target belongs, or zero for an edge.
func (p *Plan) ownerOf(t Target) dag.Owner {
	switch t.Kind {
	case ToStep:
		return p.Steps[t.Index].Owner
	case ToOutput:
		return dag.Owner{Kind: dag.SinkOwner, Name: p.Outputs[t.Index].Name}
	}
	return dag.Owner{}
}

// mayHold reports whether a target in chain 0 may keep a record beyond the current batch. Edges and
// outputs always count.
func (p *Plan) mayHold(t Target) bool {
	if t.Kind != ToStep {
		return true
	}
	st := &p.Steps[t.Index]
	return st.Retries || st.Timed || st.Combiner
}

// reach returns targets and all that follow them. A path ends at a target for which ends is true.
func (p *Plan) reach(targets []Target, ends func(Target) bool) []Target {
	all := slices.Clone(targets)
	for i := 0; i < len(all); i++ {
		var out []Target
		switch t := all[i]; {
		case ends(t):
		case t.Kind == ToStep:
			out = p.Steps[t.Index].Out
		case t.Kind == ToEdge:
			out = p.Edges[t.Index].Out
		}

		for _, next := range out {
			if !slices.Contains(all, next) {
				all = append(all, next)
			}
		}
	}
	return all
}
