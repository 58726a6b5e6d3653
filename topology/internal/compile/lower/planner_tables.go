package lower

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A record of a table is a change with an old and a new row, but a verb such as filter knows only
// single rows. An adapter runs the verb on both. For filter: seats > 0, the change from 5 seats to
// 0 becomes a deletion. This file applies those adapters, and adds the small steps that some
// readers of tables need in front.
//
// ../doc.go defines "backfill".

// tagInput adds the step that tags the keys of input i, if o has the verb merge; see dag/merge.go.
// That verb makes one table of several inputs, and the tags keep their equal keys apart.
func (p *planner) tagInput(o *dag.OperatorNode, i int, s *stream) *stream {
	m := o.Merger()
	if m == nil {
		return s
	}
	in := *s
	// The step must know whether the input is a table, so take that from the input's own stream.
	in.shape.Table = p.streams[o.From[i]].shape.Table
	does, build := m.InputStep(i, in.shape.Table)
	out := p.append(&in, physical.Step{
		Name: o.Name + ".key." + o.From[i], Role: dag.RoleInput, Does: does,
		New: func(ctx dag.OperatorContext) (verb.Operator, error) { return step.NewEach(build(), ctx.Reject), nil },
	})
	// The step turns changes into plain rows and tombstones. Their new keys may belong to other
	// subtasks.
	out.shape.Table, out.route = false, unrouted
	return out
}

// read returns the input named by the parameter from. The result has the versions of its rows if
// versions is true, and its current rows otherwise. The versions of a row are its values over time,
// as an as-of join needs them. The two differ only with time.versions: event_time; see
// dag/versions.go. read then adds the step NAME.read.FROM, which selects one kind.
func (p *planner) read(name, from string, versions bool) *stream {
	return p.selectVersions(name, from, p.withoutUnknownDeletions(from, p.input(from)), versions)
}

// selectVersions is read for the stream s, which is called from.
func (p *planner) selectVersions(name, from string, s *stream, versions bool) *stream {
	if !p.graph.HasVersions(from) {
		return s
	}

	kind := stage.OfCurrentRows
	if versions {
		kind = stage.OfVersions
	}
	return p.append(s, physical.Step{
		Name: name + ".read." + from, Role: dag.RoleInput, Does: "take the " + string(kind),
		New: func(ctx dag.OperatorContext) (verb.Operator, error) { return step.NewEach(kind, ctx.Reject), nil },
	})
}

// tableAdapter makes a verb work on changes: change.Lift for one result of a row, change.Expand for
// several.
type tableAdapter func(change.Errors, func(step.Reject) (verb.Operator, error)) (verb.Operator, error)

// rowErrors returns the error handling for an adapter. Reject applies on_error. Failing, unless it
// is nil, holds the error of a row until the checkpoint, in case the row is replaced first.
func rowErrors(ctx *dag.OperatorContext) change.Errors {
	return change.Errors{Reject: ctx.Reject, Failing: ctx.Failing}
}

// overTable wraps the verb that build creates in an adapter, so that it takes the changes of a table.
// unions is change.Errors.CarriesUnions.
func overTable(adapt tableAdapter, build dag.Builder, unions bool) dag.Builder {
	return func(ctx dag.OperatorContext) (verb.Operator, error) {
		errs := rowErrors(&ctx)
		errs.CarriesUnions = unions
		return adapt(errs, withReject(ctx, build))
	}
}

// verbOverTable is overTable with three settings for the verb of o. With keepsFormer, the former
// result of a row that now fails stays until the checkpoint. With dropsNulls, o filters for a NOT
// NULL column, and the job counts the rows that it drops. With copies, it passes on the deletions
// of unknown keys.
func (p *planner) verbOverTable(o *dag.OperatorNode, adapt tableAdapter, build dag.Builder) dag.Builder {
	keepsFormer, dropsNulls := p.keepFormer[o.Name], slices.Contains(p.graph.NullFilters, o.Name)
	copies, unions := p.copies.Streams[o.Name], p.carryUnions[o.Name]
	return func(ctx dag.OperatorContext) (verb.Operator, error) {
		errs := rowErrors(&ctx)
		errs.KeepsFormer, errs.CarriesUnions = keepsFormer, unions
		if copies {
			errs.Copying = &change.Copying{Filters: o.Compiled.Traits.Filters, Notices: ctx.Notices}
		}
		if dropsNulls {
			errs.Filtered = countNulls(ctx.Notices)
		}
		return adapt(errs, withReject(ctx, build))
	}
}

// withReject returns build as a function of Reject, so that an adapter can intercept the verb's
// errors.
func withReject(ctx dag.OperatorContext, build dag.Builder) func(step.Reject) (verb.Operator, error) {
	return func(reject step.Reject) (verb.Operator, error) {
		ctx.Reject = reject
		return build(ctx)
	}
}

// entrance adds the step NAME.in for o, which only passes changes on, to the chain of its input
// table. A backfill can deliver the stored rows only within that chain. An asynchronous verb, such as
// the call of a service, begins a chain of its own, so the backfill needs this step as its target.
func (p *planner) entrance(o *dag.OperatorNode, table *stream) *stream {
	return p.append(table, physical.Step{
		Name: o.Name + ".in", Role: dag.RoleInput, Does: "take the changes",
		New: func(ctx dag.OperatorContext) (verb.Operator, error) {
			return step.NewEach(step.Keep{}, ctx.Reject), nil
		},
	})
}
