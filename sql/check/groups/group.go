package groups

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// groupBy checks GROUP BY and HAVING of s, and gives r the group g. r has the SELECT list.
func groupBy(b *clause.Builder, r *relation.Relation, in *clause.Input, s *syntax.Select, g relation.Group) {
	in.Names.Selected = r.Columns
	// entries has the keys for each entry of GROUP BY. A window such as TUMBLE(ts, ...) gives two,
	// its start and its end. windows.InGroupBy has already checked such a window, and has set
	// in.Window, or in.Closed if an earlier step gives each row its bounds. So w is not nil below.
	var entries [][]*expr.Expr
	for _, e := range s.GroupBy {
		if call, bound := syntax.WindowCall(e); call != nil && bound == "" {
			w := cmp.Or(in.Window, in.Closed)
			entries = append(entries, []*expr.Expr{w.Start, w.End})
			continue
		}
		key := b.Storable(b.Bind(in.Names, s.AsSelected(e)))
		if e.Kind == syntax.Literal && e.Type.IsInteger() {
			key = b.AtPosition(e, r.Columns, "GROUP BY")
		}
		entries = append(entries, []*expr.Expr{b.PerRow(key, "GROUP BY")})
	}
	if s.Having != nil {
		r.Query.Having = b.Condition(in.Names, s.Having, "HAVING")
	}
	addWindowTime(in.Closed, entries)
	keys := slices.Concat(entries...)
	g.Global, g.Sets = entries == nil, newGroupingSets(s, entries)
	if g.Sets != nil {
		planner := setPlanner{Binder: b.Binder, at: g.Pos, sets: g.Sets}
		keys = append(keys, planner.flags(keys, in.Window)...)
	}
	ByKeys(b, r, in, keys, g)
}

// hasBothBounds reports whether keys include both bounds of w, which may be nil.
func hasBothBounds(w *eventtime.Window, keys []*expr.Expr) bool {
	has := func(bound *expr.Expr) bool {
		return slices.ContainsFunc(keys, func(k *expr.Expr) bool { return k.Text == bound.Text })
	}
	return w != nil && has(w.Start) && has(w.End)
}

// grouping rewrites the expressions of a query to read the results of its Group.
type grouping struct {
	*clause.Builder
	// overTable is true if the rows of the input change.
	overTable bool
	// reads has, by canonical text, the expressions that the group makes available.
	reads map[string]*expr.Expr
	// aggregates are by field.
	aggregates map[string]relation.Aggregate
	// broken is true if a key has an error.
	broken bool
	// filter is a condition that applies to all aggregates, or nil.
	filter *expr.Expr
}

// ByKeys gives r a Group with the given keys, and completes r.
//
// It first decides whether each group is emitted once, or is a row of a table that changes. A group
// is emitted once if keys has both bounds of the input's window, or a time that closes it (see
// closingKey in time.go). ByKeys then rewrites the SELECT list and HAVING to read the key and the
// stored aggregates.
func ByKeys(b *clause.Builder, r *relation.Relation, in *clause.Input, keys []*expr.Expr, group relation.Group) {
	g := grouping{
		Builder: b, overTable: in.Updating, reads: map[string]*expr.Expr{}, aggregates: map[string]relation.Aggregate{},
	}
	var available []relation.Column
	var closing *closingKey
	if hasBothBounds(in.Window, keys) {
		group.Window, available = in.Window, g.windowColumns(in.Window)
		g.enterWindow(r.Query, in, keys, &group)
	} else if key := findClosingKey(in, keys, group.Sets); key != nil && (key.overTable() || b.Forms.Take()) {
		// A statement is first checked with groups that emit each change. Only if that is invalid
		// is it checked again with groups that close (Forms.Take; see clause.StreamForms). A bound
		// of a window over changing rows always closes its group.
		closing = key
		closing.close(&group)
	}
	// WHERE sees a single row, so it must not read a bound of a hopping window or a session.
	// enterWindow has already moved the conditions that can apply to whole windows.
	r.Query.Where = b.WithoutHop(r.Query.Where)

	if group.Window != nil { // the window bounds the state
		group.TTL = connector.Forever
	}
	r.Facts = relation.Facts{Updating: group.Window == nil, Timed: in.Timed}
	r.Branches, r.Loadable = in.Branches, in.Loadable
	group.Key, r.Key = g.key(r, keys)
	noteKeySources(r.Key, in, &group)
	warnOfSharedSession(b, in.Relation, group.Key.Args)
	if closing != nil {
		closing.describe(r.Key, group.Key.Args, group.Sets)
	}
	// A SESSION in FROM has its own PARTITION BY. Names.Bound is set only for a window in GROUP BY.
	if w := group.Window; w != nil && w.Gap > 0 && in.Names.Bound == nil {
		requirePartition(b, group.Key, w)
	}
	// g.key and renewProcTime fill g.reads, by which the SELECT list and HAVING are then rewritten.
	// The rewriting in turn collects g.aggregates.
	g.renewProcTime(in)
	g.columns(r.Columns)
	if having := r.Query.Having; having != nil {
		r.Query.Having = g.rewrite(having)
		refuseProcTimeInHaving(b, r)
	}
	if len(g.aggregates) == 0 { // the operator needs at least one aggregate, so store a constant
		group.OnlyKeys = true
		g.store("present$", "max", expr.IntLiteral(1), types.Of(types.Int), r.Pos)
	}
	for _, field := range slices.Sorted(maps.Keys(g.aggregates)) {
		group.Aggregates = append(group.Aggregates, g.aggregates[field])
	}
	if group.Sets != nil {
		setPlanner{Binder: b.Binder, at: group.Pos, sets: group.Sets}.copyRows(r, &group)
	}
	saveInputs(&group) // after copyRows, which replaces the key and the arguments
	r.Query.Group = &group
	b.Project(r, append(available, r.Key...))
}

// saveInputs adds a map before the aggregate if an argument reads the key or the timestamp of the
// input record. The group replaces that key before it computes the arguments, and Group.Retime,
// which gives the records another event time, replaces the timestamp. The map computes those values
// first, as Group.Inputs.
func saveInputs(g *relation.Group) {
	needsKey := func(a relation.Aggregate) bool { return a.Argument != nil && expr.ReadsKey(a.Argument) }
	if g.Retime == nil && !slices.ContainsFunc(g.Aggregates, needsKey) {
		return
	}
	input := func(field string, e *expr.Expr) *expr.Expr {
		g.Inputs = append(g.Inputs, relation.Column{Field: field, Value: e})
		return expr.Stored(e, expr.Field, field)
	}
	if g.Retime != nil {
		g.Retime.From = input("time$$", g.Retime.From)
	}
	var parts []*expr.Expr
	for i, part := range g.Key.Args {
		parts = append(parts, input(fmt.Sprint("key$", i+1), part))
	}
	g.Key = expr.New(expr.Call, "ROW", g.Key.Type, parts...)
	g.Key.Pos = g.Pos
	for i, a := range g.Aggregates {
		if a.Argument != nil {
			g.Aggregates[i].Argument = input(a.Field, a.Argument)
		}
	}
}

// windowColumns lets the SELECT list and HAVING read the bounds of w from the results of the group,
// and returns those bounds as columns.
func (g *grouping) windowColumns(w *eventtime.Window) []relation.Column {
	from, to := expr.Stored(w.Start, expr.Field, "window_start"), expr.Stored(w.End, expr.Field, "window_end")
	g.reads[w.Start.Text], g.reads[w.End.Text], g.reads[w.Time.Text] = w.FromInstants(from, to)
	columns := relation.WindowColumns(w, true) // with the timing of results, not of input records
	for i, c := range columns {
		columns[i].Read = g.reads[c.Read.Text]
	}
	return columns
}

// key returns the key of the group as a ROW, and a column for each of its parts. The parts are
// sorted, so that their order in the query may change without a loss of state. The key leaves out
// constants, duplicates, and the window bounds that the results have anyway.
func (g *grouping) key(r *relation.Relation, keys []*expr.Expr) (row *expr.Expr, parts []relation.Column) {
	var values []*expr.Expr
	for _, key := range slices.SortedFunc(slices.Values(keys),
		func(a, b *expr.Expr) int { return cmp.Compare(a.Text, b.Text) }) {
		g.broken = g.broken || key.Has(expr.HasError)
		if key.Constant() || g.reads[key.Text] != nil {
			continue
		}
		value := bind.WithDoubles(key)
		values = append(values, g.WithoutHop(value))
		read, name := expr.Stored(value, expr.Part, "KEY", expr.IntLiteral(len(values))), cmp.Or(key.Column, key.Text)
		if i := slices.IndexFunc(r.Columns, func(c relation.Column) bool { return c.Value.Text == key.Text }); i >= 0 {
			name = r.Columns[i].Name
		}
		g.reads[key.Text], parts = read, append(parts, relation.Column{Name: name, Read: read, FromKey: read})
	}
	row = g.Apply(r.Pos, "ROW", values...)
	// A checkpoint stores the definition of each field with everything that it reads written out.
	// Weight is the size of that long text, which is limited for a script. The text for a part of
	// the key includes the whole key, so each part gets the key's weight too.
	for _, part := range parts {
		part.Read.Weight = len(part.Read.Text) + row.Weight
	}
	return row, parts
}

// columns rewrites the SELECT list to read the results of the group. An aggregate with an alias is
// stored under that alias, and its other uses share the field. A generated name such as EXPR$1 does
// not count as an alias, because it depends on the position in the list.
func (g *grouping) columns(columns []relation.Column) {
	named := map[string]int{}
	for i, c := range columns {
		if c.Value.Op == expr.AggregateCall && !strings.Contains(c.Name, "$") {
			named[c.Name] = i
		}
	}
	own := make([]*expr.Expr, len(columns))
	for _, name := range slices.Sorted(maps.Keys(named)) {
		i := named[name]
		own[i] = g.aggregate(relation.FieldFor(name), columns[i].Value)
		g.reads[columns[i].Value.Text] = cmp.Or(g.reads[columns[i].Value.Text], own[i])
	}
	for i, c := range columns {
		columns[i].Value = g.Place(c.Value.Pos, cmp.Or(own[i], g.rewrite(c.Value)))
		columns[i].Value.Truncation = c.Value.Truncation // for warnings about integer division
	}
}

// rewrite returns e as an expression over the results of the group. A key of GROUP BY becomes a
// read of the record's key, and an aggregate becomes a read of its stored field. Any other column
// is an error.
func (g *grouping) rewrite(e *expr.Expr) *expr.Expr {
	switch {
	case g.broken, g.Exhausted():
		return expr.Invalid()
	case e.Constant(), e.Has(expr.HasError):
		return e
	case g.reads[e.Text] != nil:
		return g.reads[e.Text]
	case e.Op == expr.AggregateCall:
		return g.aggregate(e.Name+"$"+expr.ShortHash(e.Text), e)
	case e.Column != "":
		return g.Fail(e.Pos, "%s is not in GROUP BY; add it there, or use an aggregate such as MAX(%[1]s)", e.Column)
	}
	args := make([]*expr.Expr, len(e.Args))
	for i, arg := range e.Args {
		args[i] = g.rewrite(arg)
	}
	return g.Place(e.Pos, expr.New(e.Op, e.Name, e.Type, args...))
}
