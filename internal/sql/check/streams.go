package check

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// Some steps have two forms. GROUP BY on the window bounds of a view can emit changes at once, or
// wait for the watermark and emit a stream of final rows. The same goes for some ranks and joins.
//
// A statement gets the first form wherever it is valid with it, and running jobs have the state of
// that form. Otherwise it is checked again, and all its steps take the second form. The choice
// depends on the statement and its views alone, so no other statement changes it. Making a
// further statement valid in the first form costs the jobs that run it in the second their state.

// streamForms is the state of that choice.
type streamForms struct {
	// wanted is true during the second check, and taken counts the steps that have obeyed.
	wanted bool
	taken  int
	// expanded has the hopping windows whose query needs a copy of each row for each window.
	expanded map[*syntax.Window]bool
}

type declaredView struct {
	definition *syntax.View
	visible    []binding
	// second is the view in the second form, or nil until a statement needs that.
	second *Relation
}

// take reports whether a step that has both forms must take the second.
func (s *streamForms) take() bool {
	if s.wanted {
		s.taken++
	}
	return s.wanted
}

// progress is what checking a statement changes in a checker.
type progress struct {
	report                           syntax.Report
	weight, relations, derivedTables int
	joinHints                        map[syntax.Pos]bool
}

func progressOf(c *checker) progress {
	return progress{
		report: syntax.Report{Errors: slices.Clone(c.Errors), Warnings: slices.Clone(c.Warnings)},
		weight: c.weight, relations: c.relations, derivedTables: c.derivedTables, joinHints: maps.Clone(c.joinHints),
	}
}

func (p progress) restore(c *checker) {
	c.Errors, c.Warnings = slices.Clone(p.report.Errors), slices.Clone(p.report.Warnings)
	c.weight, c.relations, c.derivedTables = p.weight, p.relations, p.derivedTables
	c.joinHints = maps.Clone(p.joinHints)
}

func (p progress) hasNewErrors(c *checker) bool { return len(c.Errors) > len(p.report.Errors) }

// inEitherForm checks a statement, and reports whether the result has the second form.
func inEitherForm[T any](c *checker, check func() *T) (result *T, second bool) {
	start := progressOf(c)
	first := check()
	if !start.hasNewErrors(c) || c.exhausted() || c.relations > maxRelations {
		return first, false
	}

	refused := progressOf(c)
	c.forms.wanted, c.forms.taken = true, 0
	for again := true; again; {
		expanded := len(c.forms.expanded)
		start.restore(c)
		result = check()
		again = len(c.forms.expanded) > expanded
	}
	c.forms.wanted = false

	if c.forms.taken == 0 || result == nil && !start.hasNewErrors(c) {
		refused.restore(c)
		return first, false
	}
	return result, true
}

// declareView checks CREATE VIEW.
func declareView(c *checker, v *syntax.View) {
	r, second := inEitherForm(c, func() *Relation { return c.view(v.Name.Text, v) })
	if r != nil && (!second || r.numbering.hasTwoForms()) {
		c.views[r] = &declaredView{definition: v, visible: slices.Clone(c.visible)}
	}
	c.declare(v.Name, r)
}

// inWantedForm returns a table or a view in the form of the current statement.
func inWantedForm(c *checker, r *Relation) *Relation {
	v := c.views[r]
	if v == nil || !c.forms.wanted {
		return r
	}

	if v.second == nil {
		v.second = v.recheck(c, r)
	}
	if v.second != r {
		c.forms.taken++
	}
	return v.second
}

// recheck returns the second form of a view, or first if that is the same. The second form has a
// name of its own, because a job may run both.
func (v *declaredView) recheck(c *checker, first *Relation) *Relation {
	start, taken := progressOf(c), c.forms.taken
	visible, around := c.visible, c.around
	c.visible, c.around = slices.Clone(v.visible), nil
	second := c.view(v.definition.Name.Text+"-final", v.definition)
	c.visible, c.around = visible, around

	if second == nil || start.hasNewErrors(c) || c.forms.taken == taken && !second.numbering.hasTwoForms() {
		start.restore(c)
		c.forms.taken = taken
		return first
	}
	return second
}

// hasTwoForms reports whether the rank that a reader makes of n may have two forms. n may be nil.
func (n *numbering) hasTwoForms() bool {
	if n == nil {
		return false
	}

	isInferredBound := func(i int) bool {
		t := n.candidates.Columns[i].timing
		return t.window != nil && t.inferred
	}
	return n.startsByOtherTime() || slices.ContainsFunc(n.partition, isInferredBound)
}

// startsByOtherTime reports whether n numbers rows by an ascending time that needs a Retime.
func (n *numbering) startsByOtherTime() bool {
	if len(n.by) != 1 || n.By[0].Descending || n.number < 0 {
		return false
	}
	t := n.candidates.Columns[n.by[0]].timing
	return t.known && !t.isTime()
}
