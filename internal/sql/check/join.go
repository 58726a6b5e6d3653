package check

import (
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// JoinKind tells how a join finds its pairs.
type JoinKind uint8

// The kinds of joins.
const (
	// Interval joins two streams within Join.Between.
	Interval JoinKind = iota
	// AsOf looks up the row of a table at the event time, and Latest the current one.
	AsOf
	Latest
	// Tables joins two tables on the key of the right one.
	Tables
	// Regular stores both sides, and keeps the result up to date.
	Regular
)

// Join is a checked join. Its sides may be swapped, so Type is never syntax.Right.
type Join struct {
	Kind        JoinKind
	Type        string
	Left, Right *Side
	// Alias is that of the right side as it is written.
	Alias string
	// Between holds the right event time minus the left one.
	Between Span
	// On has the further conditions that the verb checks, and Filter those that follow it. Each may be nil.
	On, Filter *Expr
	// RowTime is set for AsOf with a left side that changes. Each row reads the table at that time.
	// History is the TTL of the table's replaced versions, as in Group.
	RowTime *Expr
	History string
	// Broadcast is true if every subtask has the whole right side. The keys are not used then.
	Broadcast bool
	// OnArrival is true for a regular join that does not wait for the watermark.
	OnArrival bool
	// CountsChangingRows is true for a scalar subquery whose second row, which is an error, may exist
	// only between two changes.
	CountsChangingRows bool

	// equal has the parts of the keys of a regular join.
	equal []comparison
	// readIf has conditions on the left side. The value of a subquery is read only if they all hold.
	readIf []*Expr
	// infers lets inferred timings bound the join.
	infers bool
}

// join checks a join. It returns nil after an error.
func (c *checker) join(q fromContext, def *syntax.Join) *input {
	if chain := crossJoins(def); len(chain) > 1 {
		return joinProduct(c, q, chain)
	}
	inner := q
	inner.joined = true
	if def.Type == syntax.Right || def.Type == syntax.Full {
		inner.where = nil // the rows that this join fills with nulls depend on all rows of its left side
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
	if right == nil || !c.admit(def.Pos, len(left.names.columns)+len(right.names.columns)) {
		return nil
	}
	if def.Natural {
		named := *def
		named.Using, def = naturalColumns(def.Pos, left.names, right.names), &named
	}
	if isLookup(def, left, right) {
		return joinLookup(c.builder, q, def, left, right)
	}
	return joinInputs(c.builder, q, def, left, right)
}

// leftInput checks the left side. It returns nil after an error.
func leftInput(c *checker, q fromContext, def *syntax.Join) *input {
	if def.Left.Join == nil && (def.Type == syntax.Inner || def.Type == syntax.Right) {
		q.on = def.On
	}
	return c.input(q, def.Left)
}

// rightInput checks the right side without its FOR SYSTEM_TIME. It returns nil after an error.
func rightInput(c *checker, q fromContext, def *syntax.Join) *input {
	f := def.Right
	if f.AsOf != nil {
		plain := *f
		plain.AsOf, f = nil, &plain
		q.lookedUp = true
	}
	if def.Type != syntax.Inner {
		q.where = nil
	}
	if f.Join == nil && def.Right.AsOf == nil && (def.Type == syntax.Inner || def.Type == syntax.Left) {
		q.on = def.On
	}
	right := c.input(q, f)
	if right != nil && f.Join != nil {
		right.alias = firstAlias(f)
	}
	return right
}

// joinInputs is checker.join once both sides are checked.
func joinInputs(b *builder, q fromContext, def *syntax.Join, left, right *input) *input {
	earlier := len(b.Errors)
	j := &Join{
		Type: def.Type, Alias: right.alias, Left: newSide(left, "l_", def.Pos), Right: newSide(right, "r_", def.Pos),
	}
	written := [2]*Side{j.Left, j.Right}
	on, names := using(b, def, written)
	for _, alias := range right.names.tables {
		requireNewAlias(b, def.Pos, left, alias)
	}
	if def.On != nil {
		on = b.conjuncts(b.perRow(b.condition(names, def.On, "ON"), "ON"))
	}
	chooseKind(b, j, def, left.names)
	if len(b.Errors) > earlier || b.exhausted() {
		return nil
	}
	if j.Kind == AsOf {
		on = append(on, timeLookup(b, q, j, def.Right.AsOf, left.names)...)
	}

	if mayFilterByTime(j, on) && prefersInterval(b, q) {
		j.Kind, j.infers = Interval, true
	}

	where := sync.OnceValue(func() []*Expr { return b.borrowed(q, names) })
	if needsInferredBounds(j, on, where) {
		j.infers = prefersInterval(b, q)
	}
	if !match(b, j, def.Pos, on, where) {
		return nil
	}
	if j.Kind == Regular {
		j.OnArrival = !b.session.InTimeOrder
		written[0].TTL, written[1].TTL = sideTTL(b, q, written[0], left), sideTTL(b, q, written[1], right)
		findBounds(j, b, on, where)
	}
	r := &Relation{Name: q.name, Previously: q.previously, Pos: def.Pos, Join: j, Facts: factsOf(j)}
	if r.branches > maxBranches {
		b.Errorf(def.Pos, "with the views written out, the query has more than %d inputs; split the job at a topic",
			maxBranches)
		return nil
	}
	times := eventTimes(b, j, def.Pos)
	describeResults(j)
	_, names = using(b, def, written)
	if j.Filters() {
		names = scopeOf(j.Left.columns)
	}
	return &input{Relation: r, names: names, alias: "the left side", times: times, ttl: longerTTL(j.Left.TTL, j.Right.TTL)}
}

// prefersInterval reports whether a join that can be an interval join or a regular one is the former.
// Released versions run the regular join, but only with a TTL and without weir.event_time. Those jobs
// must keep their state.
func prefersInterval(b *builder, q fromContext) bool {
	session := b.session
	return b.forms.take() || session.DeclaredTime || session.TTL == "" && ttlEntries(q.hints) == nil
}

func requireNewAlias(b *builder, at syntax.Pos, left *input, alias string) {
	if slices.Contains(left.names.tables, alias) {
		b.Errorf(at, "FROM has %s twice; give each an alias of its own", alias)
	}
}

// using returns the equalities of USING, and the columns of the join. Those of USING come first.
func using(b *builder, def *syntax.Join, sides [2]*Side) (equalities []*Expr, names *scope) {
	left, right := slices.Clone(sides[0].columns), slices.Clone(sides[1].columns)
	var merged []Column
	for _, name := range def.Using {
		l, r := b.find("column", name, plainNames(left)), b.find("column", name, plainNames(right))
		if l < 0 || r < 0 {
			continue
		}
		x, y, column := left[l].reference(), right[r].reference(), left[l]
		switch def.Type {
		case syntax.Right:
			column = right[r]
		case syntax.Full:
			column = Column{Name: column.Name, read: b.apply(name.Pos, "COALESCE", x, y)}
		}
		column.table, column.carriedAs, left[l].qualified, right[r].qualified = "", "", true, true
		merged, equalities = append(merged, column), append(equalities, b.apply(name.Pos, "=", x, y))
	}
	return equalities, scopeOf(slices.Concat(merged, left, right))
}

// chooseKind sets j.Kind. left has the columns for FOR SYSTEM_TIME AS OF.
func chooseKind(b *builder, j *Join, def *syntax.Join, left *scope) {
	l, r := j.Left.Input, j.Right.Input
	switch {
	case def.Right.AsOf != nil:
		temporal(b, j, b.bind(left, def.Right.AsOf), left.columns)
	case l.Updating != r.Updating, j.Filters():
		j.Kind = Regular
	case l.Updating && (j.Type == syntax.Full || l.Grows || r.Grows):
		j.Kind = Regular
	case l.Updating:
		j.Kind = Tables
	}
	if j.Type == syntax.Right {
		j.Type, j.Left, j.Right = syntax.Left, j.Right, j.Left
	}
}

// temporal checks FOR SYSTEM_TIME AS OF at.
func temporal(b *builder, j *Join, at *Expr, left []Column) {
	const asOf = "FOR SYSTEM_TIME AS OF"
	switch table := j.Right.Input; {
	case at.has(hasError):
	case j.Type != syntax.Inner && j.Type != syntax.Left:
		b.Unsupported(at.Pos, strings.ToUpper(j.Type)+" JOIN with "+asOf, "use JOIN or LEFT JOIN")
	case !table.Updating:
		b.Errorf(at.Pos, "%s needs a table, and %s is a stream; give it a PRIMARY KEY", asOf, j.Alias)
	case isProcTime(at, left):
		j.Kind, j.Right.Input = Latest, currentRows(b, table)
		if j.Right.Input == nil {
			b.Unsupported(at.Pos, asOf+" PROCTIME() on a view of a stream, a top-N or a table with a WATERMARK",
				"name a table with a PRIMARY KEY, which is loaded before the first lookup")
		}
	case !canLookUpAt(j.Left, at, left):
		b.Errorf(at.Pos, "expected PROCTIME(), or the column of the left side that has its WATERMARK")
	case !table.versioned:
		b.Errorf(at.Pos, "%s has no versions; use a table with a PRIMARY KEY and a WATERMARK, "+
			"or ROW_NUMBER() = 1 by descending event time", j.Alias)
	default:
		j.Kind = AsOf
	}
}

// currentRows returns the rows of table in a form that a job loads at its start and that never waits for
// a watermark, or nil. A topic with a WATERMARK is read a second time, unless lookups share its source.
func currentRows(b *builder, table *Relation) *Relation {
	switch {
	case table.loadable, sharesSource(b, table):
		return table
	case table.Table != nil && table.untimed == nil:
		second := *table
		second.Name, second.Timed, table.untimed = table.Name+"-latest", false, &second
	}
	return table.untimed
}

func factsOf(j *Join) Facts {
	f, right := j.Left.Input.Facts, j.Right.Input.Facts
	f.Timed = f.Timed && (right.Timed || j.Kind == Latest)
	f.loadable, f.versioned = f.loadable && right.loadable, false
	f.branches = max(f.branches, 1) + max(right.branches, 1)
	if j.Kind == Regular {
		return regularFacts(j, f)
	}
	return f
}

// eventTimes returns the forms of GREATEST(left time, right time), which is the event time of a pair.
func eventTimes(b *builder, j *Join, at syntax.Pos) (times []Column) {
	isTime := func(c Column) bool { return c.timing.isTime() }
	l, r := slices.IndexFunc(j.Left.columns, isTime), slices.IndexFunc(j.Right.columns, isTime)
	if j.Kind != Interval || j.Type != syntax.Inner || l < 0 || r < 0 {
		return nil
	}
	x, y := j.Left.columns[l].read, j.Right.columns[r].read
	return []Column{
		{read: b.apply(at, "GREATEST", x, y), timing: exactly(0)}, {read: b.apply(at, "GREATEST", y, x), timing: exactly(0)},
	}
}

// describeResults makes the columns of both sides describe the results of the join.
func describeResults(j *Join) {
	if j.Kind == Regular {
		return
	}
	for i := range j.Right.columns {
		j.Right.columns[i].fromKey = nil
		if j.Right.Input.Updating { // the time at which a row was written is not that of its matches
			j.Right.columns[i].isProcTime = false
		}
	}
	if j.Kind == Interval {
		id := new(joinID)
		delay(j.Left, absence{join: id}, j.Between, j.Type != syntax.Inner, j.Type == syntax.Full)
		delay(j.Right, absence{join: id, right: true}, j.Between.reversed(), j.Type == syntax.Full, j.Type != syntax.Inner)
	}
}

// delay adds the time from a record to its results. A pair has the later of its two event times. If
// the side is preserved, a record with a null key has its result at once.
func delay(s *Side, absent absence, other Span, preserved, nullable bool) {
	for i := range s.columns {
		t := &s.columns[i].timing
		t.lag.Upper += max(other.Upper, 0)
		if !preserved {
			t.lag.Lower += max(other.Lower, 0)
		}
		if !nullable {
			continue
		}

		t.absent = absence{}
		if preserved && !t.nullable {
			t.absent = absent
		}
		t.nullable = true
	}
}
