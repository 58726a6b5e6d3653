package inflight

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/migrate/match"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/verb"
)

// In-flight records are stored under a name such as "operator total by shop (price int)". After an
// edit, comparing names can err in both directions. With key: value.shop the name differs, although
// the records fit. Or an edit makes an earlier step compute price in euros instead of cents, and
// adapts this step to that. The name is then the same, although the step would misread the stored
// cents. This file corrects both.

// Match returns a function that translates the name of a stored destination for the new plan p. The
// argument before is the stored plan. The function returns the name in p, and whether p would
// misread the records. If p has no graph to compare (its KeyRules are nil), no name changes.
//
// A name passes three corrections: for the spelling of the key, for columns that the records of
// plan version 0 lack, and for a gained or lost event time. If the records come from a top of plan
// version 0, the name ends with a description of their old form, which is kept as it is. A name
// with physical.ErrorsPrefix never changes. It belongs to errors that a step has not reported yet;
// see package failing.
func Match(p *physical.Plan, before *blueprint.Blueprint) func(stored string) (name string, misreads bool) {
	if p.KeyRules() == nil {
		return func(stored string) (string, bool) { return stored, false }
	}

	// Plans of version 0 have one call for SELECT token(), token(). In later versions the second call
	// is an operator of its own, a repeat, which the conversion adds to the stored plan. The stored
	// names quote the keys as they were without the repeats, so they are looked up in that version of
	// the plan. c.Stored is the converted plan with its keys spelled as in the new plan.
	conversion := match.Released(before, blueprint.Of(p.KeyRules().Graph))
	before, now := conversion.WithoutRepeats, conversion.Now
	c := match.Plans(conversion.Before, now)

	return func(stored string) (string, bool) {
		if strings.HasPrefix(stored, physical.ErrorsPrefix) {
			return stored, false
		}

		name, rows := physical.CutFormerRows(stored)
		if _, ok := p.Destination(name); !ok {
			name = withMatchedKey(name, before, c.Stored)
		}
		// If the records lack the column of a repeat, this name makes the restore fill it in.
		name = conversion.DestinationWithRepeats(name)
		if _, ok := p.Destination(name); !ok {
			name = retimedDestination(p, before, now, name)
		}
		d, ok := p.Destination(name)
		return name + rows, ok && misreadsInFlight(p, c.Stored, now, d)
	}
}

// withMatchedKey rewrites the key in a destination, as from "operator total by shop" to "operator
// total by value.shop". before and matched are both the stored plan, but matched spells each key as
// the new plan does.
func withMatchedKey(name string, before, matched *blueprint.Blueprint) string {
	keyed := func(o *blueprint.OperatorBlueprint) string {
		return physical.StepPrefix + o.Name + " by " + dag.KeyPhrase(o.Key, o.KeyMeans)
	}
	for _, was := range before.Operators {
		if is := matched.Operator(was.Name); is != nil && strings.Contains(name, keyed(&was)) {
			return strings.Replace(name, keyed(&was), keyed(is), 1)
		}
	}
	return name
}

// retimedDestination returns the name under which in-flight records reach a step that has gained or
// lost event time. The plan has such a step under RetimedPrefix followed by the stored name.
//
// It returns the stored name unchanged, which the new plan does not know, if the records cannot be
// delivered: there is no such step, or the step would sort or expire them by another clock, or it
// needs a column that they lack.
func retimedDestination(p *physical.Plan, before, now *blueprint.Blueprint, stored string) string {
	d, ok := p.Destination(physical.RetimedPrefix + stored)
	if !ok {
		return stored
	}

	// AddedColumns are those that the new step takes, and that would be null in these records.
	g, owner := now.Graph(), p.Steps[d.Target.Index].Owner
	if o := g.Operator(owner.Name); d.AddedColumns() != nil &&
		(o == nil || slices.ContainsFunc(d.AddedColumns(), o.NeededColumns(verb.Left).Has)) {
		return stored
	}

	// The step loses event time, but the records still have theirs.
	if !d.GainsEventTime() && misdatesTTL(before, now, owner.Name) {
		return stored
	}

	// If the step gains event time, the records have only Kafka timestamps. That matters if they
	// get sorted, because of time.order: always (Pace.Fixed) or for a reader (Demand.Order). They
	// then fit only if one of the step's sources continues its clock from the Kafka timestamps that
	// it had reached, so that old and new records are sorted on one time line.
	stream := g.Stream(owner.Name)
	sorts := owner.Kind != dag.SinkOwner && (stream.Pace.Fixed || stream.Demand.Order)
	if sorts && d.GainsEventTime() &&
		!slices.ContainsFunc(inspect.SourcesOf(now, owner.Name), func(s string) bool {
			return inspect.ContinuesFromKafkaTime(now, s)
		}) {
		return stored
	}
	return d.Name
}

// misdatesTTL reports whether in-flight records with event times would reach a TTL through an
// operator that now gets Kafka timestamps. That TTL starts again on the new clock, by which their
// times could be long past.
func misdatesTTL(before, now *blueprint.Blueprint, operator string) bool {
	jumps := func(source string) bool {
		// If the checkpoint does not tell whether the source had event time, assume that it had.
		had, known := before.HadEventTime(source)
		return (had || !known) && diff.JumpsToKafkaTime(before, now, source)
	}
	restarts := func(o blueprint.OperatorBlueprint) bool {
		return inspect.CanRestartTTL(now, &o) && now.Reaches(operator, []string{o.Name})
	}
	return slices.ContainsFunc(now.Operators, restarts) && slices.ContainsFunc(inspect.SourcesOf(now, operator), jumps)
}

// misreadsInFlight reports whether the pipeline of p would misread in-flight records that the
// pipeline before has left for the step of d. In general, that is so if both the steps that made
// the records and the steps that read them have changed.
func misreadsInFlight(
	p *physical.Plan, before, now *blueprint.Blueprint, d physical.Destination,
) bool {
	if d.Target.Kind != physical.ToStep {
		return false
	}
	was := before.Operator(stepname.Owner(p.Steps[d.Target.Index].Name))
	if was == nil {
		return false
	}
	order := diff.NewPair(before, now, before.Operator(was.Name+stepname.Order), now.Operator(was.Name+stepname.Order))
	// Records for a stage that sorts only for a sink are already encoded. They need such a stage
	// again, with the same topic or the same encoding. The exception is a record for the encoding
	// step before that stage, which is still a plain input.
	if inspect.SortsResults(order.Was) && p.Steps[d.Target.Index].Role != dag.RoleEncode {
		return !inspect.SortsResults(order.Is) || order.RedirectsResults()
	}
	// The old plan may have dropped a column from the records that the new one reads.
	if diff.PrunedInFlight(before, now, was.Name) {
		return true
	}
	is := now.Operator(was.Name)
	if is == nil {
		return false
	}
	if inspect.FollowsSorter(before, was) && !inspect.FollowsSorter(now, is) {
		// The edit ends the sorting in the operator before this step. The newer records that wait
		// in that operator's queue would overtake the in-flight ones.
		return true
	}
	return diff.ChangedAround(before, now, was, is)
}
