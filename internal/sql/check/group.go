package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// groupBy checks GROUP BY and HAVING.
func groupBy(b *builder, r *Relation, in *input, s *syntax.Select, g Group) {
	in.names.selected = r.Columns
	var entries [][]*Expr
	for _, e := range s.GroupBy {
		if call, bound := windowCall(e); call != nil && bound == "" {
			w := cmp.Or(in.window, in.closed)
			entries = append(entries, []*Expr{w.start, w.end})
			continue
		}
		key := b.storable(b.bind(in.names, s.AsSelected(e)))
		if e.Kind == syntax.Literal && e.Type.IsInteger() {
			key = b.atPosition(e, r.Columns, "GROUP BY")
		}
		entries = append(entries, []*Expr{b.perRow(key, "GROUP BY")})
	}
	if s.Having != nil {
		r.Query.Having = b.condition(in.names, s.Having, "HAVING")
	}
	addWindowTime(in.closed, entries)
	keys := slices.Concat(entries...)
	g.Global, g.sets = entries == nil, newGroupingSets(s, entries)
	if g.sets != nil {
		planner := setPlanner{binder: b.binder, at: g.Pos, sets: g.sets}
		keys = append(keys, planner.flags(keys, in.window)...)
	}
	groupByKeys(b, r, in, keys, g)
}

// hasBothBounds reports whether keys include both bounds of w, which may be nil.
func hasBothBounds(w *Window, keys []*Expr) bool {
	has := func(bound *Expr) bool {
		return slices.ContainsFunc(keys, func(k *Expr) bool { return k.Text == bound.Text })
	}
	return w != nil && has(w.start) && has(w.end)
}

// grouping rewrites the expressions of a query to read the results of its Group.
type grouping struct {
	*builder
	overTable bool
	// reads has, by canonical text, the expressions that the group makes available.
	reads map[string]*Expr
	// aggregates are by field.
	aggregates map[string]Aggregate
	// broken is true if a key has an error.
	broken bool
	// filter is a condition that applies to all aggregates, or nil.
	filter *Expr
}

// groupByKeys gives r a Group with the given keys, and completes r.
func groupByKeys(b *builder, r *Relation, in *input, keys []*Expr, group Group) {
	g := grouping{
		builder: b, overTable: in.Updating, reads: map[string]*Expr{}, aggregates: map[string]Aggregate{},
	}
	var available []Column
	var closing *closingKey
	if hasBothBounds(in.window, keys) {
		group.Window, available = in.window, g.windowColumns(in.window)
		g.enterWindow(r.Query, in, keys, &group)
	} else if key := findClosingKey(in, keys, group.sets); key != nil && (key.overTable() || b.forms.take()) {
		closing = key
		closing.close(&group)
	}
	r.Query.Where = b.withoutHop(r.Query.Where)

	if group.Window != nil { // the window bounds the state
		group.TTL = connector.Forever
	}
	r.Facts = Facts{Updating: group.Window == nil, Timed: in.Timed}
	r.branches, r.loadable = in.branches, in.loadable
	group.Key, r.Key = g.key(r, keys)
	noteKeySources(r.Key, in, &group)
	if closing != nil {
		closing.describe(r.Key, group.Key.Args, group.sets)
	}
	if w := group.Window; w != nil && w.Gap > 0 && in.names.bound == nil {
		requirePartition(b, group.Key, w)
	}
	g.renewProcTime(in)
	g.columns(r.Columns)
	if having := r.Query.Having; having != nil {
		r.Query.Having = g.rewrite(having)
		refuseProcTimeInHaving(b, r)
	}
	if len(g.aggregates) == 0 { // the verb needs a field, and this one never changes
		g.store("present$", "max", intLiteral(1), types.Of(types.Int), r.Pos)
	}
	for _, field := range slices.Sorted(maps.Keys(g.aggregates)) {
		group.Aggregates = append(group.Aggregates, g.aggregates[field])
	}
	if group.sets != nil {
		setPlanner{binder: b.binder, at: group.Pos, sets: group.sets}.copyRows(r, &group)
	}
	saveInputs(&group)
	r.Query.Group = &group
	b.project(r, append(available, r.Key...))
}

// saveInputs sets Inputs if an aggregate reads the key of its input record. The operator replaces
// that key by the key of the group before it computes the arguments. Retime does so with the timestamp.
func saveInputs(g *Group) {
	needsKey := func(a Aggregate) bool { return a.Argument != nil && readsKey(a.Argument) }
	if g.Retime == nil && !slices.ContainsFunc(g.Aggregates, needsKey) {
		return
	}
	input := func(field string, e *Expr) *Expr {
		g.Inputs = append(g.Inputs, Column{Field: field, Value: e})
		return stored(e, Field, field)
	}
	if g.Retime != nil {
		g.Retime.From = input("time$$", g.Retime.From)
	}
	var parts []*Expr
	for i, part := range g.Key.Args {
		parts = append(parts, input(fmt.Sprint("key$", i+1), part))
	}
	g.Key = newExpr(Call, "ROW", g.Key.Type, parts...)
	g.Key.Pos = g.Pos
	for i, a := range g.Aggregates {
		if a.Argument != nil {
			g.Aggregates[i].Argument = input(a.Field, a.Argument)
		}
	}
}

func readsKey(e *Expr) bool {
	return e.Op == Part && e.Name == "KEY" || slices.ContainsFunc(e.Args, readsKey)
}

// windowColumns makes the bounds of w available, and returns them.
func (g *grouping) windowColumns(w *Window) []Column {
	from, to := stored(w.start, Field, "window_start"), stored(w.end, Field, "window_end")
	g.reads[w.start.Text], g.reads[w.end.Text], g.reads[w.time.Text] = w.fromInstants(from, to)
	columns := windowColumns(w, true)
	for i, c := range columns {
		columns[i].read = g.reads[c.read.Text]
	}
	return columns
}

// key returns the key and its parts. They are sorted, so that their order in the query may change.
func (g *grouping) key(r *Relation, keys []*Expr) (row *Expr, parts []Column) {
	var values []*Expr
	for _, key := range slices.SortedFunc(slices.Values(keys),
		func(a, b *Expr) int { return cmp.Compare(a.Text, b.Text) }) {
		g.broken = g.broken || key.has(hasError)
		if key.Constant() || g.reads[key.Text] != nil {
			continue
		}
		values = append(values, g.withoutHop(key))
		read, name := stored(key, Part, "KEY", intLiteral(len(values))), cmp.Or(key.column, key.Text)
		if i := slices.IndexFunc(r.Columns, func(c Column) bool { return c.Value.Text == key.Text }); i >= 0 {
			name = r.Columns[i].Name
		}
		g.reads[key.Text], parts = read, append(parts, Column{Name: name, read: read, fromKey: read})
	}
	row = g.apply(r.Pos, "ROW", values...)
	for _, part := range parts { // the stored meaning of a part quotes the whole key
		part.read.weight = len(part.read.Text) + row.weight
	}
	return row, parts
}

// columns rewrites the SELECT list. An aggregate with an alias is stored under that alias, and its
// other uses share the field.
func (g *grouping) columns(columns []Column) {
	named := map[string]int{}
	for i, c := range columns {
		if c.Value.Op == aggregateCall && !strings.Contains(c.Name, "$") {
			named[c.Name] = i
		}
	}
	own := make([]*Expr, len(columns))
	for _, name := range slices.Sorted(maps.Keys(named)) {
		i := named[name]
		own[i] = g.aggregate(fieldFor(name), columns[i].Value)
		g.reads[columns[i].Value.Text] = cmp.Or(g.reads[columns[i].Value.Text], own[i])
	}
	for i, c := range columns {
		columns[i].Value = g.place(c.Value.Pos, cmp.Or(own[i], g.rewrite(c.Value)))
	}
}

func (g *grouping) rewrite(e *Expr) *Expr {
	switch {
	case g.broken, g.exhausted():
		return invalid()
	case e.Constant(), e.has(hasError):
		return e
	case g.reads[e.Text] != nil:
		return g.reads[e.Text]
	case e.Op == aggregateCall:
		return g.aggregate(e.Name+"$"+shortHash(e.Text), e)
	case e.column != "":
		return g.fail(e.Pos, "%s is not in GROUP BY; add it there, or use an aggregate such as MAX(%[1]s)", e.column)
	}
	args := make([]*Expr, len(e.Args))
	for i, arg := range e.Args {
		args[i] = g.rewrite(arg)
	}
	return g.place(e.Pos, newExpr(e.Op, e.Name, e.Type, args...))
}

// aggregate stores the aggregate e, and returns the expression that reads it.
func (g *grouping) aggregate(field string, e *Expr) *Expr {
	if e.Name == groupingCall {
		return g.groupingBit(e)
	}
	arg := g.withoutHop(e.Args[0])
	if g.filter != nil {
		arg = g.apply(e.Pos, "CASE", g.filter, arg, null())
	}
	if g.overTable && e.Name == "collect" {
		return g.fail(e.Pos, "rows that change have no order; add one, as in ARRAY_AGG(x ORDER BY id)")
	}
	if g.overTable && e.Name == "collect_once" { // rows that change have no first occurrence
		return g.store(field, "collect_distinct", arg, e.Type, e.Pos)
	}
	if g.overTable && (e.Name == "first" || e.Name == "last") {
		return g.edgeOfRows(field, e, arg)
	}
	if e.Name == percentileCall {
		return g.percentile(field, e, arg)
	}
	if e.Name != "avg" {
		return g.store(field, e.Name, arg, e.Type, e.Pos)
	}
	// The verb's avg of integers is a float, which would lose digits.
	sumType, countType := g.apply(e.Pos, "SUM", arg).Type, e.Type
	if countType.Kind == types.Decimal {
		countType = types.Of(types.BigInt)
	}
	return g.apply(e.Pos, "/", g.store(field+"$sum", "sum", arg, sumType, e.Pos),
		g.store(field+"$count", "count", arg, countType, e.Pos))
}

func (g *grouping) store(field, function string, arg *Expr, t types.Type, at syntax.Pos) *Expr {
	a := Aggregate{Field: field, Function: function, Argument: arg, Pos: at, OfNothing: cast(null(), t)}
	if function == "count" || function == countDistinct {
		a.OfNothing = intLiteral(0)
	}
	if function == "count" {
		a.Argument = g.counted(arg, at)
	}
	g.aggregates[field] = a
	return stored(&Expr{Type: t, weight: arg.weight, traits: arg.traits & hasError}, Field, field)
}

// counted returns the condition under which COUNT counts arg, or nil if it always does.
func (g *grouping) counted(arg *Expr, at syntax.Pos) *Expr {
	isValue := func(e *Expr) bool { return e.Op == Literal && e.Type.Kind != types.Null }
	switch {
	case isValue(arg):
		return nil
	case arg.Op == Call && arg.Name == "CASE" && len(arg.Args) == 3 && isValue(arg.Args[1]) &&
		arg.Args[2].Text == cast(null(), arg.Type).Text: // as from COUNT(*) FILTER
		return arg.Args[0]
	}
	return g.apply(at, "NOT", g.apply(at, "IS NULL", arg))
}

// storeAggregate returns the aggregates that compute a call over a stream, by field. read computes
// the value of the call from those fields.
func storeAggregate(b *builder, field string, call *Expr) (read *Expr, aggregates map[string]Aggregate) {
	g := grouping{builder: b, aggregates: map[string]Aggregate{}}
	return g.aggregate(field, call), g.aggregates
}
