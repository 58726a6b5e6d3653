package dag

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/internal/runtime/star"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A join with WHERE price > 100 need not store the cheaper orders. But its state then differs from
// that of a join which stores all, so a running job cannot simply switch between the two. Such an
// optimization is called a shortcut. Package shortcut finds them, and has an example of each. A
// Shortcut is of one of five kinds, by the field that it sets:
//
//	SameAs  the operator does not run, because an equal one does
//	RowsOf  a top stores nothing, because the table of its source has the same rows
//	Skips   a join leaves out rows or pairs that cannot be in a result
//	Fields  a join or a table stores only some fields
//	Star    joins of one table store its rows only with their results
//
// An attempt is one run of the job, from a start or a recovery. migrate/setup chooses its
// shortcuts.
//
// ../doc.go defines "lane" and "in-flight record".

// Shortcut is a cheaper way to run an operator, which changes what the operator stores. A graph
// only offers it. An attempt normally takes it if the operator starts empty, or if the stored state
// was made with it. The fields Off and Needs can prevent that, and Follows can force it.
type Shortcut struct {
	// Operator names an operator, or the step that stores the table of a source.
	Operator string
	// SameAs names an equal operator, whose state and results serve for both.
	SameAs string
	// RowsOf names the table of a source, for a top that only gives the rows of that table a new
	// key. No two of the rows get the same new key, so the top need not store them to choose one.
	// Only its change of the key runs.
	RowsOf string
	// Skips identifies rows that a join need not store. The state continues only in a graph that
	// offers to skip the same rows.
	Skips *skip.Rows
	// Test finds those rows in one Side. Its expressions are compiled in Scope.
	Test  skip.Test
	Side  int
	Scope *expression.Scope
	// OfTable is true if that side is a table. Test then runs even if Off is true, because the join
	// must not get an update of a row that it has skipped.
	OfTable bool
	// Pairing is the plan by which the join finds its matches. It replaces OperatorNode.Pairing,
	// even if Off is true. A shortcut with Pairing has Skips, and no Test.
	Pairing *pairing.Plan
	// TableCopies is set for a lookup that stores a copy of its table once in each subtask that has
	// a lane. Checkpoints record this way of storing the table in Skips.InLanes.
	TableCopies *TableCopies
	// Fields lists, for each input, the only fields that are stored. A nil element stands for all.
	Fields [][]string
	// Narrows, if set, has the function that drops the other fields from each side of a join of
	// tables. An element is nil if its side stays whole.
	Narrows []*skip.Columns
	// Star describes a chain of foreign-key joins of one table that run as a unit; see package
	// star. Operator is the last of those joins, and Between names the maps between them.
	Star    *star.Layout
	Between []string
	// IsPart is true for a star whose joins are also offered as part of a longer one.
	IsPart bool
	// Follows names the joins upstream. If one of them takes a shortcut with Fields, the rows that
	// arrive here lack fields too. This shortcut is then taken in any case, so that checkpoints
	// record which fields the stored rows have.
	Follows []string
	// Needs lists pairs of operators. The shortcut applies only if SameAs makes each pair run as
	// one.
	Needs [][2]string
	// Off is true if no operator may start with the shortcut. A join whose state was made with it
	// keeps that state, but skips no further rows; see OfTable for the exception.
	Off bool
	// Retires is true if a shortcut is off because a later backfill may be unable to bring back what
	// it omits. A join whose state was made with it is then computed again now, if that does no harm.
	Retires bool
}

// TableCopies has the functions that a restore needs to rescale a lookup whose subtasks each store
// the whole table.
type TableCopies struct {
	// Storing returns the lanes that store the table. owners has the subtask of each key group.
	Storing func(owners []int32) []string
	// CopyChanges gives each of those lanes the changes of the table among in-flight records.
	CopyChanges func(records []record.Record, lanes []string) []record.Record
}

// ID identifies the shortcut among the instances that run the same plan.
func (s *Shortcut) ID() string {
	if s.Fields != nil {
		return s.Operator + " pruned"
	}
	if s.IsPart {
		return s.Star.Joins[0].Name + " to " + s.Operator + " star"
	}
	if s.Star != nil {
		return s.Operator + " star"
	}
	if s.RowsOf != "" {
		return s.Operator + " bypassed"
	}
	if s.Skips != nil {
		return s.Operator + ": " + s.Skips.ID()
	}
	return s.Operator + ": " + s.SameAs
}

// Shortcuts lists each shortcut after those that it needs.
type Shortcuts []*Shortcut

// RunsAs returns the operator that computes the results of the given one.
func (list Shortcuts) RunsAs(operator string) string {
	for _, s := range list {
		if s.Operator == operator && s.SameAs != "" {
			return s.SameAs
		}
	}
	return operator
}

// Bypass reports whether the list has a shortcut with RowsOf for an operator.
func (list Shortcuts) Bypass(operator string) bool {
	return slices.ContainsFunc(list, func(s *Shortcut) bool { return s.Operator == operator && s.RowsOf != "" })
}

// Continuing returns the shortcut with Star that has a step and the columns of a stored star, or nil.
func (list Shortcuts) Continuing(step string, stored *star.Layout) *Shortcut {
	for _, s := range list {
		if s.Star.Index(step) >= 0 && stored.SameColumns(s.Star) {
			return s
		}
	}
	return nil
}

// StarOf returns the shortcut with Star to which a step belongs, or nil. Among the offers of a graph,
// that is the one which a new job takes, if there is one.
func (list Shortcuts) StarOf(step string) *Shortcut {
	for _, s := range list {
		// Index returns -1 for a nil Star.
		if s.Star.Index(step) >= 0 || slices.Contains(s.Between, step) {
			return s
		}
	}
	return nil
}

// Allow reports whether s can apply together with the list. A join that serves two queries (SameAs)
// must omit no rows or fields, because the conditions and the columns of those queries may differ.
// Besides, each pair of operators in s.Needs must run as one.
func (list Shortcuts) Allow(s *Shortcut) bool {
	serves := func(other *Shortcut) bool { return other.SameAs == s.Operator }
	omits := s.Skips != nil || s.Fields != nil
	if omits && (list.RunsAs(s.Operator) != s.Operator || slices.ContainsFunc(list, serves)) {
		return false
	}

	apart := func(pair [2]string) bool { return list.RunsAs(pair[0]) != list.RunsAs(pair[1]) }
	return !slices.ContainsFunc(s.Needs, apart)
}

// Skipping wraps the builder of one side of a join, so that the step first drops the skipped rows,
// and the columns that a join of tables does not need.
func (list Shortcuts) Skipping(join string, side int, build Builder) Builder {
	return func(ctx OperatorContext) (verb.Operator, error) {
		operator, err := build(ctx)
		if err != nil {
			return nil, err
		}

		if s := list.Pruning(join); s != nil && s.Narrows != nil && s.Narrows[side] != nil && !s.Off && list.Allow(s) {
			operator = validateBefore(operator, step.NewEach(s.Narrows[side], ctx.Reject))
		}
		// Each test goes in front of those added so far, so they run in the order of the list.
		for _, s := range slices.Backward(list) {
			// A shortcut that is Off still tests the rows of a table; see OfTable. validateBefore
			// only puts one operator in front of another, which here is the test.
			if s.Operator == join && s.Side == side && s.Test != nil && (!s.Off || s.OfTable) && list.Allow(s) {
				operator = validateBefore(operator, step.NewEach(s.Test.New(NewFrame(s.Scope, ctx)), ctx.Reject))
			}
		}
		return operator, nil
	}
}

// Pairing wraps the builder of a step of the join o, so that the step gets the plan for finding
// matches. The plan of a shortcut replaces that of o.
func (list Shortcuts) Pairing(o *OperatorNode, build Builder) Builder {
	plan := o.Pairing
	for _, s := range list {
		switch {
		case s.Operator == o.Name && s.Pairing != nil:
			plan = s.Pairing
		// o also runs for another query, which may have other filters, so the plan of o does not
		// apply. A plan from a shortcut stays.
		case s.SameAs == o.Name && plan == o.Pairing:
			plan = nil
		}
	}
	return Configure(build, func(setup *StepSetup) { setup.Pairing = plan })
}

// Pruning returns the shortcut with Fields for a step, or nil.
func (list Shortcuts) Pruning(step string) *Shortcut {
	for _, s := range list {
		if s.Operator == step && s.Fields != nil {
			return s
		}
	}
	return nil
}

// Force reports whether s must be taken because list has a shortcut that drops fields in a join
// upstream. The operator of s then gets rows without those fields, which its checkpoints must show.
func (list Shortcuts) Force(s *Shortcut) bool {
	return slices.ContainsFunc(s.Follows, func(join string) bool { return list.Pruning(join) != nil })
}
