package check

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// Some steps can be planned in two forms. In the first, a GROUP BY, a join or a ranking emits
// changes at once, and gives a table. In the second, it relies on what the planner has inferred
// about the times, and gives a stream. Running jobs may have stored the state of the first form, so
// a statement takes the second only if it is not valid otherwise. If neither is valid, costly
// fallbacks are allowed, such as OVER by a join.
//
// This file checks a statement again for each of those choices. clause.StreamForms has the
// switches. A script that has exceeded clause.MaxRelations is not checked again in another form.

// declaredView is what is needed to check a view again in the second form.
type declaredView struct {
	definition *syntax.View
	// visible has the tables and views that existed when the view was declared.
	visible []binding
	// second is the view in the second form, or nil until a statement needs that.
	second *relation.Relation
	// lenient is true if the view needs a fallback.
	lenient bool
}

// progress is a snapshot of the messages and the counters of a checker. Restoring it undoes a
// check, so that the statement can be checked again in another form.
type progress struct {
	report                           syntax.Report
	weight, relations, derivedTables int
	joinHints                        map[syntax.Pos]bool
}

func progressOf(c *checker) progress {
	return progress{
		report: syntax.Report{Errors: slices.Clone(c.Errors), Warnings: slices.Clone(c.Warnings)},
		weight: c.Weight, relations: c.Relations, derivedTables: c.derivedTables, joinHints: maps.Clone(c.JoinHints),
	}
}

func (p progress) restore(c *checker) {
	c.Errors, c.Warnings = slices.Clone(p.report.Errors), slices.Clone(p.report.Warnings)
	c.Weight, c.Relations, c.derivedTables = p.weight, p.relations, p.derivedTables
	c.JoinHints = maps.Clone(p.joinHints)
}

func (p progress) hasNewErrors(c *checker) bool { return len(c.Errors) > len(p.report.Errors) }

// inEitherForm checks a statement by calling check, and reports whether the result has the second
// form. It allows fallbacks only if the statement is invalid in both forms and some step has asked
// for one. Fallbacks thus change no statement that is valid without them.
func inEitherForm[T any](c *checker, check func() *T) (result *T, second bool) {
	start := progressOf(c)
	c.Forms.Fallbacks = 0
	result, second = inFirstValidForm(c, check)
	if !start.hasNewErrors(c) || c.Forms.Fallbacks == 0 || c.Relations > clause.MaxRelations {
		return result, second
	}

	start.restore(c)
	c.Forms.Lenient = true
	result, second = withFewestFallbacks(c, check)
	c.Forms.Lenient = false
	return result, second
}

// withFewestFallbacks checks a statement in both forms, and takes the second if it is valid and
// needs fewer fallbacks. Otherwise it takes the first valid form.
func withFewestFallbacks[T any](c *checker, check func() *T) (result *T, second bool) {
	start := progressOf(c)
	c.Forms.Fallbacks = 0
	check()
	inFirst := c.Forms.Fallbacks

	result = inSecondForm(c, start, check)
	if result != nil && !start.hasNewErrors(c) && c.Forms.Taken > 0 && c.Forms.Fallbacks < inFirst {
		return result, true
	}
	start.restore(c)
	return inFirstValidForm(c, check)
}

// inFirstValidForm checks a statement in the first form, and after an error in the second. It
// reports whether the result has the second form.
func inFirstValidForm[T any](c *checker, check func() *T) (result *T, second bool) {
	start := progressOf(c)
	first := check()
	if !start.hasNewErrors(c) || c.Exhausted() || c.Relations > clause.MaxRelations {
		return first, false
	}

	refused := progressOf(c)
	inFirst := c.Forms.Fallbacks
	result = inSecondForm(c, start, check)
	c.Forms.Fallbacks += inFirst // inEitherForm must learn if either form has asked for a fallback

	// If no step has taken the second form, or that form gave neither a result nor an error, report
	// the errors of the first form.
	if c.Forms.Taken == 0 || result == nil && !start.hasNewErrors(c) {
		refused.restore(c)
		return first, false
	}
	return result, true
}

// inSecondForm checks a statement again from start, and asks each step to take the second form if
// it can. Forms.Taken counts the steps that do. The fallbacks are counted from zero.
func inSecondForm[T any](c *checker, start progress, check func() *T) (result *T) {
	c.Forms.Wanted, c.Forms.Taken = true, 0
	// A check may find that a query needs a copy of each row for each hopping window. It notes that
	// window in Forms.Expanded, but has already planned the window by then. So the check is
	// repeated until it notes no further window.
	for again := true; again; {
		expanded := len(c.Forms.Expanded)
		start.restore(c)
		c.Forms.Fallbacks = 0
		result = check()
		again = len(c.Forms.Expanded) > expanded
	}
	c.Forms.Wanted = false
	return result
}

// declareView checks CREATE VIEW.
func declareView(c *checker, v *syntax.View) {
	var lenient bool
	r, second := inEitherForm(c, func() *relation.Relation {
		lenient = c.Forms.Lenient
		return c.view(v.Name.Text, v)
	})
	// A view in the first form is remembered, because a later statement may need its second form.
	// One in the second form needs that only if it ends in an unfinished ranking with two forms,
	// between which the query that reads the view still has to choose.
	if r != nil && (!second || r.Numbering.HasTwoForms()) {
		c.views[r] = &declaredView{definition: v, visible: slices.Clone(c.visible), lenient: lenient}
	}
	c.declare(v.Name, r)
}

// inWantedForm returns a table or a view in the form that the current statement is being checked
// in. A view is checked in the second form only once, when a statement first needs that.
func inWantedForm(c *checker, r *relation.Relation) *relation.Relation {
	v := c.views[r]
	if v == nil || !c.Forms.Wanted {
		return r
	}

	if v.second == nil {
		v.second = v.recheck(c, r)
	}
	if v.second != r {
		c.Forms.Taken++
	}
	return v.second
}

// recheck returns the second form of a view, or first if that is the same. The second form has a
// name of its own, because a job may run both.
func (v *declaredView) recheck(c *checker, first *relation.Relation) *relation.Relation {
	start, taken := progressOf(c), c.Forms.Taken
	// Later statements share the result, so it must not depend on the statement that needs it first.
	// The view may use fallbacks only if its declaration did. It sees only the tables and views that
	// existed then, and no columns of enclosing queries (Around).
	end := c.Forms.Isolate(v.lenient)
	defer end()
	visible, around := c.visible, c.Around
	c.visible, c.Around = slices.Clone(v.visible), nil
	second := c.view(v.definition.Name.Text+"-final", v.definition)
	c.visible, c.Around = visible, around

	// Keep the first form if the second is invalid, or if no step of the view differs in it.
	if second == nil || start.hasNewErrors(c) || c.Forms.Taken == taken && !second.Numbering.HasTwoForms() {
		start.restore(c)
		c.Forms.Taken = taken
		return first
	}
	return second
}
