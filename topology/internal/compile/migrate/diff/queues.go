package diff

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
)

// If a step may have stored input records that no longer fit, the migration can refuse an edit from
// the plans alone, without looking whether there are any. That is right for a sort, which nearly
// always holds records. It would be too strict for a step whose queue is nearly always empty. The
// functions here tell the two apart.
//
// The blueprint of a step with event time describes stored input records even if the step takes
// them on arrival. The queue of such a step has records only in a backlog, or just after an edit
// has ended its sorting. Package waiting decides what becomes of those records.
//
// ../../doc.go defines "backlog" and "sorted copy".

// queuer is a verb.State that has input records nowhere but in its queue, as that of deduplicate
// does. QueuesOnlyBacklog tests for this marker. A state without it is assumed to hold input records
// always, so the stricter rules apply to its edits.
type queuer interface {
	OnlyQueuesRecords()
}

// QueuesOnlyBacklog reports whether the stored step is a queuer that takes records on arrival. A
// step with a sorted copy does not qualify, because records wait in that copy. Step.Inputs must
// describe exactly one input. The result is also false if the new plan has no compiled graph.
func (p Pair) QueuesOnlyBacklog() bool {
	if p.Was == nil || !p.Was.Step.Arrival || p.Was.Copied || len(p.Was.Step.Inputs) != 1 {
		return false
	}
	state, _ := blueprint.StateOf(p.Now.Verbs(), p.Was) // Compare reports the error
	_, queues := state.(queuer)
	return queues && p.Now.Graph() != nil
}

// Sorts reports whether records wait for the watermark in the step o of the plan b, or in its
// sorted copy. b may be either plan. p only supplies the verbs.
func (p Pair) Sorts(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	return o.Copied || !o.Step.Arrival && inspect.WaitingIn(p.Now.Verbs(), b, o.Name) != ordering.Never
}

// RedirectsResults reports whether a stage sorts only for a sink, and that sink has both another
// topic and another encoding. Its waiting results are already encoded, so they may not fit the new
// topic.
func (p Pair) RedirectsResults() bool {
	return inspect.SortsResults(p.Was) && inspect.SortsResults(p.Is) &&
		inspect.EncodingOf(p.Was) != inspect.EncodingOf(p.Is) &&
		inspect.TopicOfResults(p.Before, p.Was.Name) != inspect.TopicOfResults(p.Now, p.Is.Name)
}
