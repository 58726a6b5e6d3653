package shortcut

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/internal/verbs/join"
	"github.com/weirstream/weir/topology/verb"
)

// A join compares each record with all stored rows of the other side that have its key. That is
// slow if the key has many rows, or if the join has no key and broadcasts one side. The three rules
// here use the join's conditions to visit fewer rows. Each gives the join a pairing.Plan. Its Terms
// define indexes (terms.go), its Key replaces a broadcast, and its Filters are later conditions
// that the join tests like join.on.
//
// ../doc.go defines "lookup" and "lane".

// scanningJoin is a join that would compare a record with all stored rows of its key.
type scanningJoin struct {
	*storingJoin
	// inOn has the operands of the ANDs in join.on. later has the conditions downstream of the join, such as
	// those of WHERE.
	inOn  []*expr.Expr
	later []condition
}

// asScanningJoin returns o as a scanningJoin, or nil. The join must be able to use an index or a
// filter, both sides must have typed rows, and any join.on must be SQL that gives the same result
// each time.
func (g *graph) asScanningJoin(o *dag.OperatorNode) *scanningJoin {
	state, isJoin := o.Compiled.State.(*join.State)
	untyped := func(s dag.SideNode) bool { return s.Shape.Format != format.Row }
	if !isJoin || !state.TakesIndex() && !state.TakesFilter() || slices.ContainsFunc(o.Sides, untyped) {
		return nil
	}

	j := &scanningJoin{storingJoin: anyJoin(o)}
	// If o is an inner join of two tables, the search for later conditions also looks downstream of
	// a further join of two tables by primary or foreign key.
	j.passesTables = state.PairsTables()
	if on := j.on(); on != nil {
		if on.SQL() == nil || !on.SQL().Repeatable() {
			return nil
		}
		j.inOn = on.SQL().Conjuncts()
	}
	// The join may test a later condition early only if join.select just copies fields. A computed
	// field could fail for a pair that the test leaves out, and that error would vanish. With
	// Unpacks, the later filters see a stream of the table's changes, which an early test would alter.
	if len(j.copies) == len(j.Outputs) && !o.Unpacks {
		j.later = slices.DeleteFunc(g.conditions(j.storingJoin), func(c condition) bool { return c.inOn })
	}
	return j
}

// indexJoins lets a join find its matches through an index in memory, if terms.go can derive one
// from the conditions. That changes no stored format, so it also applies to a running job.
//
// Example of index_join:
//
//	INSERT INTO pairs SELECT id, amount FROM orders JOIN refunds
//	ON id = order_id AND amount > price;
//
// Before:
//
//	pairs-join-refunds <- orders, refunds
//
// After:
//
//	pairs-join-refunds <- orders, refunds
//	    finds its pairs through an index
func indexJoins(g *graph) {
	for i := range g.Operators {
		j := g.asScanningJoin(&g.Operators[i])
		if j == nil || !j.state.TakesIndex() {
			continue
		}

		conditions := j.inOn
		for _, c := range j.later {
			// The index may use a later condition only if the join emits nothing but matches, and no table
			// stores them. Leaving out a pair then changes no state. A condition with afterError
			// follows an expression that can fail, and testing it first would hide that error.
			if j.state.StreamsPairs() && !c.afterError {
				conditions = append(conditions, c.Expr)
			}
		}

		f := newTermFinder(j.storingJoin)
		f.Terms = f.terms(conditions)
		// With CannotFail, a semi or an anti join of two streams may stop at the first match of a
		// row, because the pairs that it leaves out cannot raise an error.
		f.CannotFail = !slices.ContainsFunc(j.inOn, (*expr.Expr).CanFail)
		if f.Terms != nil {
			j.Pairing = f.Plan
			note := dag.Note{Rule: "index_join", Node: j.Name, Did: "finds its pairs through an index in memory"}
			g.Explanation.Rules = append(g.Explanation.Rules, note)
		}
	}
}

// offering returns the offer to run j with a plan. lacks tells checkpoints which rows or pairs the
// state then omits. Its side is always set to the right one. The last argument sets Shortcut.Off,
// with which only a join that has the shortcut already may take it.
func (j *scanningJoin) offering(plan *pairing.Plan, lacks skip.Rows, off bool) offer {
	lacks.Version, lacks.Side = skip.Version, dag.SideNames[verb.Right]
	return offer{Shortcut: dag.Shortcut{Operator: j.Name, Skips: &lacks, Pairing: plan, Off: off}}
}

// keyLookup replaces the broadcast of a lookup by the key that its equalities give. Records with
// different lookup keys can then overtake each other. If a step downstream depends on their order,
// the lookup gets lanes, which keep that order.
//
// A later edit can add such a step. The records that wait in the lookup are then spread over the
// lookup keys, and only their source offsets tell which came first. If sorting by those would not
// restore the order (followOffsets in order.go), the lookup gets lanes even while no step depends on
// the order.
//
// Below, code is not the key of shops, so each order would be compared with all shops.
//
// Example of key_lookup:
//
//	INSERT INTO pairs SELECT o.id, city
//	FROM orders o JOIN shops FOR SYSTEM_TIME AS OF PROCTIME() ON shop = code;
//
// Before:
//
//	shops.rows <- shops
//	pairs-join-shops <- orders, shops.rows
//
// After:
//
//	shops.rows <- shops
//	pairs-join-shops <- orders, shops.rows
//	    finds rows by (left.shop = right.code), and keeps the order
func keyLookup(g *graph, o *dag.OperatorNode) []offer {
	j := g.asScanningJoin(o)
	// TakesKey is true for a broadcast lookup whose table is no file.
	if j == nil || !j.state.TakesKey() {
		return nil
	}

	f, equalities := newTermFinder(j.storingJoin), map[string]*sideComparison{}
	var others []*expr.Expr
	for _, e := range j.inOn {
		// Rows with different keys are never compared, so an error in e or before it would vanish.
		hidesErrors := e.CanFail() || slices.ContainsFunc(others, (*expr.Expr).CanFail)
		if c := f.comparison(e); c != nil && c.equal && !hidesErrors {
			equalities[e.Text] = c
		} else {
			others = append(others, e)
		}
	}
	if len(equalities) == 0 {
		return nil
	}

	texts := slices.Sorted(maps.Keys(equalities))
	for _, text := range texts {
		for side, operand := range equalities[text].operands {
			f.Key[side] = append(f.Key[side], operand)
		}
	}
	f.Terms = f.terms(others)

	// The variant with lanes keeps each record with its own key, and copies the table. The other
	// variant stores each row once. Copies tells checkpoints by which equalities the rows are
	// stored.
	ordered := *f.Plan
	ordered.KeepsOrder = true
	lanes := j.offering(&ordered, skip.Rows{Copies: &texts, InLanes: true}, false)
	lanes.TableCopies = &dag.TableCopies{Storing: join.StoringLanes, CopyChanges: join.CopyChanges}
	if g.orderMatters(o) || !g.followOffsets(o.Sides[verb.Left].From, map[string]bool{}) {
		return []offer{lanes}
	}
	// A new lookup needs no lanes. The offer stays for a lookup that has stored its table in lanes.
	lanes.Off = true
	return []offer{j.offering(f.Plan, skip.Rows{Copies: &texts}, false), lanes}
}

// compareInJoin lets a left join with a table test a comparison that follows it, as in
// WHERE n = (SELECT MAX ...). A row that thereby loses its match gets nulls, and fails the comparison
// as its pair would have. A new join takes the first such comparison.
//
// Without the rule, each new maximum below would update the result of the join for every shop.
//
// The hash in the plan is the generated name of that maximum.
//
// Example of compare_in_join:
//
//	INSERT INTO report SELECT id, seats FROM shops
//	WHERE seats = (SELECT MAX(seats) FROM shops);
//
// Before:
//
//	shops.rows <- shops
//	report-shops-group <- shops.rows
//	report-shops-group.rows <- report-shops-group
//	report-join-shops <- shops.rows, report-shops-group.rows
//	report-join-shops.merge <- report-join-shops
//	report-join-shops.rows <- report-join-shops.merge
//
// After:
//
//	shops.rows <- shops
//	report-shops-group <- shops.rows
//	report-shops-group.rows <- report-shops-group
//	report-join-shops <- shops.rows, report-shops-group.rows
//	    skips the pairs that fail (left.seats = right.760ec5beef07)
//	report-join-shops.merge <- report-join-shops
//	report-join-shops.rows <- report-join-shops.merge
func compareInJoin(g *graph, o *dag.OperatorNode) (offers []offer) {
	j := g.asScanningJoin(o)
	// TakesFilter is true for a left join with a table, by foreign key or as a regular join.
	if j == nil || !j.state.TakesFilter() {
		return nil
	}

	for _, c := range j.later {
		plan := j.filtering(c.Expr)
		if plan == nil {
			continue
		}

		// A new join must not take the shortcut if it could not undo it after an edit, if the early
		// test could hide an error, or if an earlier comparison has an offer already.
		off := !j.followsEdits() || c.afterError || offers != nil
		offers = append(offers, j.offering(plan, skip.Rows{Pairs: c.Text}, off))
		// Suppose that only price > average reads the average. A change of the average from 10 to
		// 12 then matters only to the rows whose prices it crosses. The second offer updates only
		// those rows. It applies if a single inequality (OneSided) is the join's only condition,
		// and nothing else reads the right side. Without join.on, the plan has exactly one term,
		// that of the comparison which filtering has accepted.
		if j.inOn == nil && plan.Terms[0].OneSided && g.readsRightOnlyIn(j, c.Expr) {
			crossings := *plan
			crossings.OnlyCrossings = true
			offers = append(offers, j.offering(&crossings, skip.Rows{Updates: c.Text}, off))
		}
	}
	return offers
}

// followsEdits reports whether j can form its pairs again after an edit of the conditions
// downstream. If WHERE changes from n > 100 to n > 50, the join must find the pairs that it has
// skipped; see migrate/rules/join_has_the_pairs_it_needs.go.
//
// It needs all its rows for that, so none may expire (Revisable). Neither j nor a sorted copy of it
// may sort by time. Results from before the edit could then still be queued in a later step when
// the join forms its pairs again, and the rule in that file does not revise such a join.
func (j *scanningJoin) followsEdits() bool {
	// j does not sort if it has no event time, if it has order: arrival, or if the compiler has
	// left the sorting out (Pace.Immediate).
	onArrival := !j.state.HasEventTime() || j.Compiled.Arrival || j.Pace.Immediate
	return j.state.Revisable() && onArrival && !j.Pace.Copied
}

// filtering returns the plan in which the left join tests the comparison e itself, or nil. A row
// that loses its match gets nulls, and must then fail e downstream of the join. That rules out a right
// operand such as COALESCE(right.n, 0).
func (j *scanningJoin) filtering(e *expr.Expr) *pairing.Plan {
	f := newTermFinder(j.storingJoin)
	c := f.comparison(e)
	if c == nil || !keepsNull(c.operands[verb.Right].SQL()) {
		return nil
	}

	f.Pairs = expression.NewJoinScope(j.Sides[verb.Left].Shape, j.Sides[verb.Right].Shape)
	if !f.addFilter(e) {
		return nil
	}
	f.Terms = f.terms(append(slices.Clone(j.inOn), e))
	return f.Plan
}

// keepsNull reports whether e is known to be null if all its fields are. That holds for a field,
// and for a cast or arithmetic with such an operand, because those give null for a null.
func keepsNull(e *expr.Expr) bool {
	strict := e.Op == expr.Cast || e.Calls("+", "-", "*", "/")
	return e.Op == expr.Field || strict && slices.ContainsFunc(e.Args, keepsNull)
}

// readsRightOnlyIn reports whether j feeds some filters and then a map, in which nothing reads the
// right side except for one condition, the parameter only. If that is price > average, the result
// of the map does not contain the average. So the result stays the same for as long as a row meets
// the condition.
func (g *graph) readsRightOnlyIn(j *scanningJoin, only *expr.Expr) bool {
	// readsMore reports whether e may depend on the right side, although it is not the allowed
	// condition. renamed has names such as right.average, and is nil if e reads anything but
	// columns that the join copies from a side.
	readsMore := func(e *expr.Expr) bool {
		renamed := e.Renamed(j.origin)
		return renamed == nil || !e.Repeatable() || renamed.Text != only.Text && ofSide(renamed, verb.Left) == nil
	}

	for o := g.onlyReader(j.OperatorNode); isFilter(o) || isMap(o); o = g.onlyReader(o) {
		for _, e := range o.Expressions {
			p := e.Program
			// Only SQL can be examined for the fields that it reads. An expression with a guard is
			// refused too, because the guard's condition, which is not examined, may read the right side.
			if p.SQL() == nil || p != p.Unguarded() || slices.ContainsFunc(p.SQL().Conjuncts(), readsMore) {
				return false
			}
		}
		if isMap(o) {
			return true
		}
	}
	return false
}
