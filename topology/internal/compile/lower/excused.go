package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// An error in a join key is excused if another condition excludes the row anyway: the key becomes
// null, and the row does not fail. After an edit of that condition, the join may still store such a
// row. So the map that computes the key sends an extra deletion for each old row that now fails;
// see dag/excused.go. Only a join can ignore the deletion of a row that it never had. If the map
// has other readers too, its results are split:
//
//	m -+-> m.for.joins   all changes
//	   +-> m.for.others  without the extra deletions
//
// For a join by CAST(code AS INT), a row with the code 'n/a' may have been stored with a null key,
// because WHERE would drop it anyway. After an edit of WHERE, the cast fails on that row. The extra
// deletion still removes it from the join.

// overExcusedTable adapts a verb to the changes of a table, and adds the extra deletions. It builds
// the verb a second time, with all errors excused, for the old rows on which the first one fails.
//
// marked tags the extra deletions, so that splitExcused can tell them apart. With keepsFormer, the
// previous result of a row whose new version fails is deleted only at the next checkpoint, so that
// a row that fails just for a moment causes no tombstone; see netting.KeepFormerRows. unions is
// change.Errors.CarriesUnions.
func overExcusedTable(build dag.Builder, marked, keepsFormer, unions bool) dag.Builder {
	buildExcused := dag.Configure(build, func(s *dag.StepSetup) { s.Excused, s.General = true, true })

	return func(ctx dag.OperatorContext) (verb.Operator, error) {
		// The second verb reports no errors, and runs without fast paths (StepSetup.General).
		silent := ctx
		silent.Reject = func(*record.Record, error) error { return nil }
		excused, err := buildExcused(silent)
		if err != nil {
			return nil, err
		}

		errs := rowErrors(&ctx)
		errs.KeepsFormer, errs.CarriesUnions = keepsFormer, unions
		return change.LiftExcused(errs, withReject(ctx, build), excused, marked)
	}
}

// forJoins returns the key in planner.streams of an operator's results with the deletions of
// excused rows. No operator has such a name.
func forJoins(operator string) string { return operator + ".for.joins" }

// splitExcused returns the results of o without the deletions that only joins may get.
func (p *planner) splitExcused(o *dag.OperatorNode, all *stream) *stream {
	if !o.SplitsExcusedRows() {
		return all
	}

	take := func(name, readers string, selection change.SelectExcused) *stream {
		return p.append(all, physical.Step{
			Name: name, Role: dag.RoleMain, Does: "take the changes for " + readers,
			New: func(ctx dag.OperatorContext) (verb.Operator, error) { return step.NewEach(selection, ctx.Reject), nil },
		})
	}
	p.streams[forJoins(o.Name)] = take(forJoins(o.Name), "joins", change.SelectExcused{Keep: true})
	return take(o.Name+".for.others", "other readers", change.SelectExcused{})
}

// input returns the stream called from, as the operator that is being planned gets it. The steps
// of a table run twice if one reader wants its changes at once and another wants them sorted by time
// (dag/sorted_copy.go), and the latter reader gets the sorted copy. The stream includes the extra
// deletions if the operator can ignore them.
func (p *planner) input(from string) *stream {
	suffix := ""
	if slices.Contains(p.sortedInputs, from) && p.graph.Stream(from).Pace.Copied {
		suffix = stepname.Sorted
	}

	s := p.streams[forJoins(from)+suffix]
	if s != nil && p.owner.Kind == dag.OperatorOwner && p.graph.Operator(p.owner.Name).TakesExcusedRows() {
		return s
	}
	return p.streams[from+suffix]
}
