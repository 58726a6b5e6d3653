package shortcut

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/internal/verbs/join"
)

// Several rules need the conditions that a result of a join must meet. For
//
//	FROM orders JOIN refunds ON id = order_id AND amount > 0 WHERE price > 100
//
// this file collects amount > 0 from the join and price > 100 from the filter downstream, and tells
// which side each one reads.
//
// A rule must not hide an error. In WHERE 10 / amount > 1 AND price > 100, testing the price first
// would avoid a division by zero. So each condition notes whether something before it can fail.
//
// ../doc.go defines "backfill".

// storingJoin is a join with the facts that the rules need. One from asJoin stores the rows of a
// stream. One from anyJoin may be of any kind.
type storingJoin struct {
	*dag.OperatorNode
	state *join.State
	// copies maps each result column that is an unchanged field of one side to that field.
	copies map[string]dag.Field
	// passesTables is true if the search for conditions also continues through a later join of two
	// tables by primary or foreign key (JoinsByRowKey), and through the SELECT of a view.
	passesTables bool
}

// asJoin returns o as a join that keeps the rows of a stream for later matches, or nil. o may be
// nil.
func (g *graph) asJoin(o *dag.OperatorNode) *storingJoin {
	if j := anyJoin(o); j != nil && j.state.StoresStreams() {
		return j
	}
	return nil
}

// anyJoin returns o as a join of any kind, or nil. o may be nil.
func anyJoin(o *dag.OperatorNode) *storingJoin {
	if o == nil {
		return nil
	}

	state, isJoin := o.Compiled.State.(*join.State)
	if !isJoin {
		return nil
	}
	return &storingJoin{OperatorNode: o, state: state, copies: o.Copies()}
}

// on returns the compiled condition of the join's option on, or nil.
func (j *storingJoin) on() *expression.Program {
	path := arguments(j.OperatorNode).Get(j.Verb).Get("on").Path
	for _, e := range j.Expressions {
		if e.Arg.Path == path {
			return e.Program
		}
	}
	return nil
}

// takesRows reports whether a side is a stream of typed rows. The rules that call it skip no rows
// of a table, so that a backfill stays possible after any edit of the conditions. filterFact has
// its own conditions for skipping the rows of a table.
func (j *storingJoin) takesRows(side int) bool {
	s := &j.Sides[side]
	return !s.Shape.Table && s.Shape.Format == format.Row
}

// needsAllRows reports whether skipping a row of a side could be noticed, even if the row is in no
// output. There are three cases. The join key may fail for the row. A column in the join's option
// select may fail too, unless it only copies a field. Or the join has a TTL and does not sort by
// time (Ordered), so that the row advances the clock of the TTL.
func (j *storingJoin) needsAllRows(side int) bool {
	key := j.Sides[side].Key
	return key != nil && key.Program.CanFail() || len(j.copies) < len(j.Outputs) || j.state.HasTTL() && !j.state.Ordered
}

// condition must be true for a row or a pair to affect a result.
type condition struct {
	*expr.Expr
	// inOn is true for a part of join.on, which only decides what a match is.
	inOn bool
	// afterError is true if something that is computed earlier may fail. Testing the condition first
	// would hide that error.
	afterError bool
	// behindView is true if the condition is in another SELECT than the join.
	behindView bool
}

// conditionList gathers conditions in the order in which they are computed.
type conditionList struct {
	// all has the conditions so far. mayFail is true once anything computed so far can fail.
	all     []condition
	mayFail bool
}

// add appends c with its fields renamed, as from l_price to left.price. It omits c if rename
// returns "" for a field, or if c is constant or not repeatable. An omitted condition that can fail
// still sets afterError for the later ones.
func (l *conditionList) add(c condition, rename func(string) string) {
	if renamed := c.Renamed(rename); renamed != nil && c.Repeatable() && !c.Constant() {
		c.Expr, c.afterError = renamed, c.afterError || l.mayFail
		l.all = append(l.all, c)
	}
	l.mayFail = l.mayFail || c.CanFail()
}

// addParts adds each operand of the ANDs in p. An expression that is not SQL cannot be examined,
// and counts as one that may fail.
func (l *conditionList) addParts(p *expression.Program, inOn bool, rename func(string) string) {
	if p.SQL() == nil {
		l.mayFail = true
		return
	}
	for _, e := range p.SQL().Conjuncts() {
		l.add(condition{Expr: e, inOn: inOn}, rename)
	}
}

// conditions returns the conditions of the option on, of the filters that follow j, and of the next
// join. Their fields have names such as left.id. The search ends at a stream with several readers.
// It passes one map, and only if a join reads that map directly. Such a map only connects two
// joins. At any other map the search ends, because the map may be the SELECT of a view. A query
// that is added later may read that view, and would need the skipped rows. Only a backfill can bring
// those back, so only a join of tables (passesTables) looks behind a view.
func (g *graph) conditions(j *storingJoin) []condition {
	var list conditionList
	if on := j.on(); on != nil {
		list.addParts(on, true, func(field string) string { return field })
	}

	next := g.onlyReader(j.OperatorNode)
	for ; isFilter(next); next = g.onlyReader(next) {
		list.addParts(next.Expressions[0].Program, false, j.origin)
	}

	// A join among dimensions (dimensions_first) is read by the next join directly.
	if j.passesTables && next == g.onlyReader(j.OperatorNode) {
		for _, c := range g.conditionsOfReader(j.OperatorNode, true) {
			list.add(c, j.origin)
		}
	}
	if isMap(next) {
		columns := columnsOf(next)
		list.mayFail = list.mayFail || columns.canFail()
		later := g.conditionsOfReader(next, j.passesTables)
		if j.passesTables {
			later = append(later, g.conditionsBehind(next)...)
		}
		for _, c := range later {
			list.add(c, func(field string) string { return j.origin(fieldOf(columns[field])) })
		}
	}
	return list.all
}

// conditionsBehind returns the conditions that the results of the map o must meet in the filters
// and maps downstream, as far as each stream has only one reader.
func (g *graph) conditionsBehind(o *dag.OperatorNode) []condition {
	var list conditionList
	next := g.onlyReader(o)
	for ; isFilter(next); next = g.onlyReader(next) {
		list.addParts(next.Expressions[0].Program, false, func(field string) string { return field })
	}
	if isMap(next) && next.Rows == nil {
		columns := columnsOf(next)
		list.mayFail = list.mayFail || columns.canFail()
		for _, c := range g.conditionsBehind(next) {
			list.add(c, func(field string) string { return fieldOf(columns[field]) })
		}
	}

	for i := range list.all {
		list.all[i].behindView = true
	}
	return list.all
}

// conditionsOfReader returns the conditions that the results of o must meet in the join that reads
// them. It returns nil unless that join is the only reader of o. passesTables is as in storingJoin.
func (g *graph) conditionsOfReader(o *dag.OperatorNode, passesTables bool) []condition {
	j := anyJoin(g.onlyReader(o))
	// The search continues only through an interval or a regular join (StoresStreams), or through a
	// join by the key of the right table if the caller has asked for that.
	if j == nil || !j.state.StoresStreams() && !(passesTables && j.state.JoinsByRowKey()) {
		return nil
	}
	j.passesTables = passesTables

	side := slices.IndexFunc(j.Sides, func(s dag.SideNode) bool { return slices.Contains(s.From, o.Name) })
	list := g.conditionsOn(j, side)
	for i := range list {
		// That join may report a row as late, and skipping the row earlier would hide the report.
		list[i].afterError = list[i].afterError || j.Compiled.ReportsLate
	}
	return list
}

// conditionsOn returns the conditions without which a row of one side affects no result.
func (g *graph) conditionsOn(j *storingJoin, side int) (list []condition) {
	for _, c := range g.conditions(j) {
		// An outer join has two exceptions. In a LEFT JOIN, a left row that fails ON is still
		// emitted, with nulls. A right row that fails WHERE still counts as a match; if it were
		// skipped, its left partner would be emitted with nulls.
		matters := c.inOn && j.state.EmitsUnmatched(side) || !c.inOn && j.state.EmitsUnmatched(1-side)

		if own := ofSide(c.Expr, side); own != nil && !matters {
			afterError := c.afterError || j.needsAllRows(side)
			list = append(list, condition{Expr: own, afterError: afterError, behindView: c.behindView})
		}
	}
	return list
}

// origin returns a name such as left.id for a field of the results, or "" if the field is no copy.
func (j *storingJoin) origin(field string) string {
	if from, isCopy := j.copies[field]; isCopy {
		return dag.SideNames[from.Input] + "." + from.Name
	}
	return ""
}

// ofSide removes the name of a side from the fields of e: left.price > 100 becomes price > 100. It
// returns nil if e reads anything but fields of that side.
func ofSide(e *expr.Expr, side int) *expr.Expr {
	return e.Renamed(func(name string) string {
		if of, field := expression.SideOf(name); of == side {
			return field
		}
		return ""
	})
}

// skipping begins a shortcut that skips rows of one side, and compiles the expressions in list over
// that side. The caller uses those programs to set s.Test, which picks the rows to skip. ok is
// false if an expression does not compile.
func (j *storingJoin) skipping(side int, list ...*expr.Expr) (s dag.Shortcut, all []*expression.Program, ok bool) {
	s = dag.Shortcut{Operator: j.Name, Side: side, Scope: expression.NewScope(j.Sides[side].Shape)}
	s.Skips = &skip.Rows{Version: skip.Version, Side: dag.SideNames[side]}
	for _, e := range list {
		p := compileIn(s.Scope, e)
		if p == nil {
			return s, nil, false
		}
		all = append(all, p)
	}
	return s, all, true
}
