package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/connector"
)

// A step with a window bound in its key can become final with that window. It then drops late
// records, and release 23b9540 cannot read its state. So a script must ask for that, unless a join
// could not run otherwise and no record can be late.

// endsWithWindow describes the state of a window, and that of a step that becomes final with one.
const endsWithWindow = "state ends with its window"

// findFinalWindows chooses those steps among all relations. asked is weir.final_windows.
func (e *expiry) findFinalWindows(all []*check.Relation, asked bool) *check.FinalWindows {
	var needed []*check.Relation
	for _, r := range all {
		if e.lacksTTL(r) {
			needed = upstream(needed, r)
		}
	}

	excluded, punctual := map[*check.Relation]bool{}, punctuality{}
	for _, r := range all {
		mustAsk := func(in *check.Relation) bool {
			return isStream(in) && (!slices.Contains(needed, r) || !punctual.of(in))
		}
		excluded[r] = e.hasTTL(r) || !asked && slices.ContainsFunc(r.Inputs(), mustAsk)
	}

	for {
		found := check.NewFinalWindows(func(r *check.Relation) bool { return !excluded[r] })
		kept := mustKeepRows(all, found)
		if kept == nil {
			return found
		}
		for _, r := range kept {
			excluded[r] = true
		}
	}
}

// lacksTTL reports whether r is a join that a job refuses unless it becomes final.
func (e *expiry) lacksTTL(r *check.Relation) bool {
	unbounded := func(side *check.Side) bool { return side.Grows() && e.ofSide(side) == "" }
	return r.Join != nil && r.Join.Kind == check.Regular && (unbounded(r.Join.Left) || unbounded(r.Join.Right))
}

func (e *expiry) hasTTL(r *check.Relation) bool {
	if r.Join == nil {
		return e.ttl[r] != ""
	}
	return connector.Expires(e.ofSide(r.Join.Left)) || connector.Expires(e.ofSide(r.Join.Right))
}

// mustKeepRows returns the steps whose final rows would change the results of a join by key. Such a
// join no longer finds a final right row, and no longer revises the result of a final left row.
func mustKeepRows(all []*check.Relation, found *check.FinalWindows) (steps []*check.Relation) {
	var next []*check.Relation
	for _, r := range all {
		if r.Join != nil && r.Join.Kind != check.Regular && !found.Closes(r) {
			next = append(next, r.Inputs()...)
		}
	}

	for seen := map[*check.Relation]bool{}; len(next) > 0; next = next[1:] {
		r := next[0]
		switch {
		case seen[r], isStream(r):
		case found.Closes(r):
			steps = append(steps, r)
		case r.Rank == nil && (r.Query == nil || r.Query.Group == nil): // it passes final rows on
			next = append(next, r.Inputs()...)
		}
		seen[r] = true
	}
	return steps
}

// punctuality tells whether a step before a stream has removed the late records.
type punctuality map[*check.Relation]bool

func (p punctuality) of(r *check.Relation) bool {
	punctual, done := p[r]
	switch {
	case done, r.Table != nil, r.Recognize != nil:
	case r.Query != nil && r.Query.Group != nil, r.Rank != nil && r.Rank.Window != nil:
		punctual = true
	default:
		punctual = !slices.ContainsFunc(r.Inputs(), func(in *check.Relation) bool { return isStream(in) && !p.of(in) })
	}

	p[r] = punctual
	return punctual
}

// finalAt gives the operator of r the time at which a key is final, if there is one.
func (l *lowering) finalAt(o section, r *check.Relation) {
	if at := l.expiry.windows.At(r); at != nil {
		o.set("final_at", expression(at.Text))
		l.inEventTime(r)
	}
}

// setATTL is the advice in each warning about state without a bound.
const setATTL = "SET 'table.exec.state.ttl' to a duration, or to '0' to accept that"

// fixFor tells how to bound the state of r.
func (e *expiry) fixFor(r *check.Relation) string {
	if e.ifAsked.Closes(r) {
		return "SET 'weir.final_windows' = 'true' to end each key with its window, or " + setATTL
	}
	return setATTL
}
