package physical

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// After an edit, a table may have to send all its stored rows to a new reader. Its other readers
// have those rows, and must not get them twice:
//
//	shops.rows -> open -+-> by_city     unchanged
//	                    +-> by_country  new
//
// The scan here takes the route open, by_country. This file finds such routes in the plan.
//
// ../doc.go defines "stage" and "in-flight record".

// SetBackfill makes the plan run a backfill, unless work is nil. It must be called before any step
// is built. It adds no step and no edge, so in-flight records also fit the plan without the
// backfill. work.Tables names the stages Rows to scan, and their sorted copies are scanned too. It
// fails if the plan lacks such a table, unless a shortcut has removed that table.
func (p *Plan) SetBackfill(work *backfill.Work) error {
	p.Backfill = work
	if work == nil {
		return nil
	}
	for _, name := range work.Tables {
		// Two shortcuts remove a table: a top that stores nothing (Bypass), and joins that store
		// their rows together (a star).
		if p.rowsStep(name) == nil && !p.shortcuts.Bypass(stepname.Owner(name)) && p.shortcuts.StarOf(name) == nil {
			return fmt.Errorf("the recomputation scans %s, which the pipeline does not have", name)
		}
		if err := errors.Join(p.setScan(name), p.setScan(name+stepname.Sorted)); err != nil {
			return err
		}
	}
	return nil
}

// rowsStep returns the stage Rows with the given name, or nil.
func (p *Plan) rowsStep(name string) *Step {
	i := slices.IndexFunc(p.Steps, func(st Step) bool { return st.Name == name && st.Role == dag.RoleRows })
	if i < 0 {
		return nil
	}
	return &p.Steps[i]
}

// setScan makes a table scan its rows, if the plan has it.
func (p *Plan) setScan(table string) error {
	st := p.rowsStep(table)
	if st == nil {
		return nil
	}

	routes, err := p.scanRoutes(st.Owner.Name, st.Out)
	if err != nil {
		return err
	}

	o := p.keyRules.Graph.Operator(st.Owner.Name)
	// Scan.Recomputed marks a table that starts empty, and that the backfill itself fills again. Such
	// a table emits no changes of a key until its own scan has sent the key's latest row. The mark
	// requires that the backfill computes the table's operator again (Computes), and that this
	// operator either builds a table or has no state. A lookup does neither: it has state, but makes
	// no table of its own.
	recomputed := p.Backfill.Computes(st.Owner.Name) && (o.Compiled.MakesTable || !o.Keyed)
	st.Backfill = &backfill.Scan{Recomputed: recomputed, Routes: routes}
	return nil
}

// scanRoutes returns the routes from the targets of a stream to the readers of the backfill. It
// fails if a route would cross an edge between two chains.
func (p *Plan) scanRoutes(stream string, targets []Target) (routes []backfill.Route, err error) {
	for _, t := range targets {
		var found []backfill.Route
		switch t.Kind {
		case ToStep:
			found, err = p.routeThrough(stream, t.Index)
		case ToEdge:
			found, err = p.scanRoutes(stream, p.Edges[t.Index].Out)
			if len(found) > 0 {
				err = fmt.Errorf("the recomputation cannot reach %s, because an edge precedes it", p.Steps[found[0].Step].Name)
			}
		}
		if err != nil {
			return nil, err
		}
		routes = append(routes, found...)
	}
	return routes, nil
}

// routeThrough returns the route that begins with step i, which reads stream, if there is one. A
// route ends at a sink or an operator that the backfill serves, and passes only stateless steps on
// its way. It does not enter any other operator that has state or sets a key, or a step that turns
// the table into a stream of changes.
//
// A step that the edit has not changed gets Route.Repeats, so that its errors are ignored. It has
// processed these rows before, and on_error must not apply to them twice.
func (p *Plan) routeThrough(stream string, i int) ([]backfill.Route, error) {
	st := &p.Steps[i]
	switch {
	case st.Owner.Kind == dag.SinkOwner:
		// sink is nil if the backfill does not serve this sink. With Tombstones, the sink also
		// deletes each scanned key whose row does not reach it, as downstream of a stricter filter.
		if sink := p.Backfill.Sink(st.Owner.Name, stream); sink != nil {
			return []backfill.Route{{
				Step: i, Tombstones: sink.Tombstones, Within: sink.Within, Guard: sink.Guard, Sink: sink.Name,
			}}, nil
		}
		return nil, nil
	// This step turns the table into a stream of changes.
	case st.Role == dag.RoleChanges:
		return nil, nil
	case p.Backfill.Computes(st.Owner.Name):
		return []backfill.Route{{Step: i}}, nil
	// The step has state, sets a key, or prepares one side of a join, for an operator that the
	// backfill does not compute.
	case st.Keyed || st.Role == dag.RoleKey || st.Role == dag.RoleSide:
		return nil, nil
	// A reader behind to_changelog would take the scanned rows for new changes.
	case st.Role == dag.RoleVerb && endsTable(p.keyRules.Graph.Operator(st.Owner.Name)):
		return nil, nil
	// Downstream of this step, the records belong to its stream. The backfill lists its sinks and its
	// changed steps by such names.
	case st.Role == dag.RoleVerb:
		stream = st.Owner.Name
	case st.Role == dag.RoleBranch:
		stream = st.Name
	}
	next, err := p.scanRoutes(stream, st.Out)
	if len(next) == 0 {
		return nil, err
	}
	return []backfill.Route{{Step: i, Next: next, Repeats: !slices.Contains(p.Backfill.Changed, stream)}}, nil
}

// endsTable reports whether o, which may be nil, reads a table and gives its readers a stream.
func endsTable(o *dag.OperatorNode) bool { return o != nil && o.In.Table && !o.Out.Table }
