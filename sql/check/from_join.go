package check

import (
	"cmp"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/joins"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file checks the joins of FROM. It checks the two sides, and then picks the code for the kind
// of join: a list of tables with commas (product.go), UNNEST, LATERAL (lateral.go), a lookup in a
// database, or any other join (package joins).
//
// A side gets the WHERE and the ON of its query in its clause.Context, because it may take
// conditions from them, such as the limit rn <= 3 for its ROW_NUMBER. It gets either of the two
// only if filtering the side before the join cannot change the result.

// join checks a join. It returns nil after an error, such as one from c.Admit, which enforces the
// script's limits on relations and columns.
func (c *checker) join(q clause.Context, def *syntax.Join) *clause.Input {
	if chain := crossJoins(def); len(chain) > 1 {
		return joinProduct(c, q, chain)
	}
	// Joined tells a side that the join needs its finished rows, and that WHERE belongs to the whole
	// query. A window, for example, then emits each row, and does not leave its work to a GROUP BY.
	inner := q
	inner.Joined = true
	// If WHERE removed a left row early, a right or full join would lose a match, and wrongly emit
	// the right row padded with nulls.
	if def.Type == syntax.Right || def.Type == syntax.Full {
		inner.Where = nil
	}
	left := leftInput(c, inner, def)
	if left == nil {
		return nil
	}
	if def.Right.Unnest != nil {
		return c.unnest(q, def, left)
	}
	if def.Lateral {
		return joinLateral(c, q, def, left)
	}
	right := rightInput(c, inner, def)
	if right == nil || !c.Admit(def.Pos, len(left.Names.Columns)+len(right.Names.Columns)) {
		return nil
	}
	if def.Natural {
		named := *def
		named.Using, def = naturalColumns(def.Pos, left.Names, right.Names), &named
	}
	if joins.IsLookup(def, left, right) {
		return joins.CheckLookup(c.Builder, q, def, left, right)
	}
	// This changes nothing in a normal check. If a script with errors is checked again to find
	// advice for the user, it may turn the join into a lookup; see lookup_advice.go.
	def, left, right = c.trial.apply(def, left, right)
	return joins.Check(c.Builder, q, def, left, right)
}

// leftInput checks the left side of a join, and returns nil after an error. That side may use the
// conditions of ON if it is not a join itself, and if the join drops the left rows that have no
// match. A left or full join must emit those rows, even if they fail ON.
func leftInput(c *checker, q clause.Context, def *syntax.Join) *clause.Input {
	if def.Left.Join == nil && (def.Type == syntax.Inner || def.Type == syntax.Right) {
		q.On = def.On
	}
	return c.input(q, def.Left)
}

// rightInput checks the right side of a join without its FOR SYSTEM_TIME, and returns nil after an
// error. That side may use the conditions of WHERE only in an inner join. It may use those of ON in
// a left join too, unless it is a join itself or has FOR SYSTEM_TIME.
func rightInput(c *checker, q clause.Context, def *syntax.Join) *clause.Input {
	f := def.Right
	if f.AsOf != nil {
		plain := *f
		plain.AsOf, f = nil, &plain
		// LookedUp keeps a filesystem or jdbc table from being read as a stream, without its key.
		q.LookedUp = true
	}
	if def.Type != syntax.Inner {
		q.Where = nil
	}
	if f.Join == nil && def.Right.AsOf == nil && (def.Type == syntax.Inner || def.Type == syntax.Left) {
		q.On = def.On
	}
	right := c.input(q, f)
	if right != nil && f.Join != nil {
		right.Alias = firstAlias(f)
	}
	return right
}

// unnest checks a join with UNNEST. It returns nil after an error.
func (c *checker) unnest(q clause.Context, def *syntax.Join, left *clause.Input) *clause.Input {
	f := def.Right
	collection := c.RequireCollection(c.PerRow(c.Bind(left.Names, f.Unnest), "UNNEST"))
	// always is true if the join has no condition: it has no USING, and its ON is absent or TRUE.
	always := def.Using == nil && (def.On == nil || def.On.Type.Kind == types.Boolean && def.On.Text == "TRUE")
	switch {
	case collection.Has(expr.HasError):
	// An inner join can apply its ON as a filter after UNNEST. These forms cannot run that way: a
	// left join with a condition, a join with USING, a right or full join, and FOR SYSTEM_TIME.
	case !always && (def.Type != syntax.Inner || def.On == nil), def.Type == syntax.Right,
		def.Type == syntax.Full, f.AsOf != nil:
		c.Unsupported(def.Pos, "this join with UNNEST or a table function",
			"write CROSS JOIN, JOIN with ON, or LEFT JOIN with ON TRUE")
	default:
		collection, columns := joins.Elements(c.Builder, collection, f)
		c.Rename(columns, f.Columns)
		joins.RequireNewAlias(c.Builder, def.Pos, left, f.Alias.Text)
		u := &relation.Unnest{Alias: cmp.Or(f.Alias.Text, "elements"), Collection: collection, Outer: def.Type == syntax.Left}
		rows := &factor{
			Input: joins.Expand(c.Builder, q, left, u, clause.NewScope(f.Alias.Text, columns).Columns), at: def.Pos,
		}
		if rows.Input != nil && !always {
			rows.filters = matchingNaN(syntax.SplitAnd(def.On), rows.Names)
			product{c: c, q: q}.filter(rows)
		}
		return rows.Input
	}
	return nil
}

// unnestAlone checks an UNNEST that follows no table, by joining it to the single row of a SELECT
// without FROM. It returns nil after an error.
func unnestAlone(c *checker, q clause.Context, f *syntax.From) *clause.Input {
	at := f.Unnest.Pos
	isOuter := func(e *syntax.Expr) bool {
		return syntax.IsColumnName(e) && new(clause.Scope).IsOutOfReach(c.Binder, e)
	}
	if f.Unnest.Contains(isOuter) {
		c.Unsupported(at, "UNNEST of an enclosing query's array in this place",
			"use a value such as (SELECT SUM(x) FROM UNNEST(t.list) AS x), or write FROM t, UNNEST(t.list)")
		return nil
	}
	single := inputOf(c, q, &syntax.Select{Pos: at})
	in := c.unnest(q, &syntax.Join{Pos: at, Type: syntax.Inner, Right: f}, single)
	if in != nil {
		in.Alias, in.Where = cmp.Or(f.Alias.Text, "elements"), q.Where
	}
	return in
}

// naturalColumns returns the names that both sides have, in the order of the left side.
func naturalColumns(at syntax.Pos, left, right *clause.Scope) (names []syntax.Name) {
	for _, c := range left.Of(syntax.Name{}) {
		if name := (syntax.Name{Pos: at, Text: c.Name}); syntax.MatchNames(name, right.Names) != nil {
			names = append(names, name)
		}
	}
	return names
}
