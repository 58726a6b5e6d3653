package check

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// Over adds the results of the calls that share a partition and an order to the rows of a stream.
type Over struct {
	// Input has a Query or another Over. All its columns are passed on.
	Input *Relation
	// Role tells the Over from the others of its query.
	Role string
	// Key is a ROW of the partition.
	Key *Expr
	// OnArrival is true for the order of PROCTIME().
	OnArrival bool
	// Calls are in the order of the names of their columns.
	Calls []OverCall
	// TTL is as in Group.
	TTL string
	// Retime is nil if the order is that of arrival, or of the event time of Input.
	Retime *Retime

	// time is the index of the order among the columns of the query.
	time int
	// moves is true if that column has no fixed distance from the event time of the query's input.
	moves bool
}

// OverCall is a field of the verb over.
type OverCall struct {
	Aggregate
	// Offset and Default belong to lag and lead. Default may be nil.
	Offset  string
	Default *Expr
	// Preceding counts rows, or with Range milliseconds. It may be Unbounded.
	Preceding int64
	Range     bool

	read *Expr
}

// stageOf orders the Overs of a query. Sorting by time loses the order of arrival, and the rows
// of lead are behind the watermark.
func stageOf(o *Over) int {
	switch {
	case slices.ContainsFunc(o.Calls, func(c OverCall) bool { return c.Function == "lead" }):
		return leadStage
	case o.OnArrival:
		return arrivalStage
	case o.moves:
		return otherTimeStage
	}
	return timeStage
}

const arrivalStage, timeStage, otherTimeStage, leadStage = 0, 1, 2, 3

// overPlanner divides a query into its steps up to HAVING, a chain of Overs, and its SELECT list.
type overPlanner struct {
	*builder
	// whole has completed columns, which include the time of each call.
	whole *Relation
	// reads has, by canonical text, the fields that replace parts of those columns.
	reads map[string]*Expr
	taken fieldSet
	// overs are by role.
	overs map[string]*Over
}

func usesOver(c Column) bool { return c.Value.has(hasOver) }

// walk calls f for e and all its parts.
func (e *Expr) walk(f func(*Expr)) {
	f(e)
	for _, arg := range e.Args {
		arg.walk(f)
	}
}

func isOver(e *Expr) bool { return e.Op == Call && e.Name == overName }

// computeOver is checker.compute for a SELECT list with OVER.
func computeOver(b *builder, r *Relation, in *input, s *syntax.Select, group Group) *Relation {
	selected, plain := len(r.Columns), *s
	for _, column := range r.Columns {
		column.Value.walk(func(e *Expr) {
			if isOver(e) {
				columnFor(r, e.Args[overTime])
			}
		})
	}
	plain.Distinct = false
	r = compute(b, r, in, &plain, group)
	if having := r.Query.Having; having != nil && having.has(hasOver) {
		b.misplacedOver(having.Pos)
	}
	r = planOver(b, r, group.TTL)
	r.Columns = r.Columns[:selected]
	if s.Distinct {
		return distinctOf(b, r, group)
	}
	return r
}

// planOver returns a query with the columns of whole, which reads the results of their calls.
func planOver(b *builder, whole *Relation, ttl string) *Relation {
	if slices.ContainsFunc(whole.Columns, func(c Column) bool { return c.Value.has(hasError) }) {
		return whole
	}
	p := overPlanner{
		builder: b, whole: whole, reads: map[string]*Expr{}, taken: fieldSet{}, overs: map[string]*Over{},
	}
	inputs, r := *whole, *whole
	inputs.Columns, r.Columns, r.Key, r.Hidden = p.inputs(), slices.Clone(whole.Columns), nil, nil
	for _, column := range sortedByField(whole.Columns) { // so that the order of the list does not matter
		column.Value.walk(func(e *Expr) {
			if isOver(e) && p.reads[e.Text] == nil {
				p.reads[e.Text] = p.add(e, column)
			}
		})
	}
	last := p.chain(&inputs, r.Columns, ttl)
	r.Query = &Query{Input: last}
	for i := range r.Columns {
		column := &r.Columns[i]
		column.Value = p.rewrite(column.Value)
		if !column.Value.Constant() {
			column.fromKey = nil
		}
		if last.Over != nil && stageOf(last.Over) == leadStage {
			column.timing = timing{}
		}
	}
	return &r
}

// inputs returns a column for each part of the record that the query reads.
func (p *overPlanner) inputs() (columns []Column) {
	parts := map[string]*Expr{}
	for _, column := range p.whole.Columns {
		column.Value.walk(func(e *Expr) {
			if e.Op == Field || e.Op == Part || isSupplied(e) {
				parts[e.Text] = p.place(column.Value.Pos, e)
			}
		})
	}
	for _, text := range slices.Sorted(maps.Keys(parts)) {
		e := parts[text]
		name := fieldFor(e.Name)
		if e.Op != Field {
			name = strings.ToLower(e.Name) + "_" + shortHash(text)
		}
		name = p.taken.claim(name)
		p.reads[text] = stored(e, Field, name)
		columns = append(columns, Column{Field: name, Value: e, read: p.reads[text]})
	}
	return columns
}

func (p *overPlanner) rewrite(e *Expr) *Expr {
	if read := p.reads[e.Text]; read != nil || e.Constant() {
		return p.place(e.Pos, cmp.Or(read, e))
	}
	return p.place(e.Pos, newExpr(e.Op, e.Name, e.Type, p.rewriteAll(e.Args)...))
}

func (p *overPlanner) rewriteAll(list []*Expr) (rewritten []*Expr) {
	for _, e := range list {
		rewritten = append(rewritten, p.rewrite(e))
	}
	return rewritten
}

// add gives a call in a column to its Over, and returns the expression that reads the result.
func (p *overPlanner) add(e *Expr, column Column) *Expr {
	f := e.Args[overFunction]
	i := slices.IndexFunc(p.whole.Columns, func(c Column) bool { return sameText(c.Value, e.Args[overTime]) })
	switch {
	case p.whole.Updating:
		return p.refuse(e.Pos, "OVER on rows that change", "use it on a stream, or after GROUP BY with a window")
	case i >= 0 && isOtherTime(p.whole.Columns[i]):
		return p.refuse(e.Pos, "OVER by a timestamp that is not the event time", "ORDER BY a column with a WATERMARK, "+
			"in a view before any LEAD, subquery or join without time bounds")
	case i < 0 || !ordersStream(p.whole.Columns[i]):
		return p.refuseOverOrder(e.Pos, strings.ToUpper(f.Name))
	case f.Name == "lead" && p.whole.Columns[i].isProcTime:
		return p.refuse(e.Pos, "LEAD by PROCTIME()", "order by a column with a WATERMARK, or use LAG")
	}
	name := column.Field
	if strings.Contains(column.Name, "$") { // such a name depends on the position
		name = f.Name + "$" + shortHash(e.Text)
	} else if !sameText(column.Value, e) || p.taken[name] {
		name += "$" + f.Name
	}
	call := OverCall{Aggregate: Aggregate{Field: p.taken.claim(name), Function: f.Name, Pos: e.Pos}}
	call.Range, call.read = e.Args[overUnit].Name == "RANGE", stored(e, Field, call.Field)
	call.Preceding, _ = strconv.ParseInt(e.Args[overPreceding].Name, 10, 64) // intLiteral has written it
	args := append(p.rewriteAll(f.Args), nil, nil, nil)
	call.Argument, call.Default = args[0], args[2]
	if args[1] != nil {
		call.Offset = args[1].Name
	}
	o := p.overFor(e, i)
	o.Calls = append(o.Calls, call)
	return call.read
}

// ordersStream reports whether the column is PROCTIME(), or at a bounded distance from the event time.
func ordersStream(c Column) bool { return c.isProcTime || c.timing.known }

func isOtherTime(c Column) bool { return c.Value.Type.IsTimestamp() && !ordersStream(c) }

// roleField matches the fields that can be part of an operator's name without ambiguity.
var roleField = regexp.MustCompile(`^[A-Za-z_]\w{0,23}$`)

// overFor returns the Over of a call. Its role depends on no other call, so that it survives edits.
func (p *overPlanner) overFor(e *Expr, time int) *Over {
	const mostNamed = 3
	by := p.whole.Columns[time]
	key, role := p.apply(e.Pos, "ROW", keyParts(p.rewriteAll(e.Args[overPartition].Args))...), "over"
	if by.isProcTime {
		role = "arrivals"
	}
	for i, part := range key.Args {
		if part.Op != Field || !roleField.MatchString(part.Name) || i == mostNamed {
			role += "-" + shortHash(key.Text)
			break
		}
		role += "-" + part.Name
	}

	moves := !by.isProcTime && !by.timing.isFixed()
	if moves {
		role += "-by-" + shortHash(by.Value.Text)
	}
	if p.overs[role] == nil {
		p.overs[role] = &Over{Role: role, Key: key, OnArrival: by.isProcTime, time: time, moves: moves}
	}
	return p.overs[role]
}

// chain connects the Overs behind in, and returns the last. It updates the timings of results.
func (p *overPlanner) chain(in *Relation, results []Column, ttl string) *Relation {
	byStage := func(a, b *Over) int { return cmp.Or(stageOf(a)-stageOf(b), strings.Compare(a.Role, b.Role)) }
	for _, o := range slices.SortedFunc(maps.Values(p.overs), byStage) {
		at := o.Calls[0].Pos
		switch {
		case !p.admit(at, len(in.Columns)+len(o.Calls)):
			return in
		case len(o.Calls) > maxOverCalls:
			p.Errorf(at, "a partition may have %d different calls with OVER; move some into a subquery", maxOverCalls)
		case in.Over != nil && stageOf(in.Over) == leadStage:
			p.Unsupported(at, "LEAD over two different partitions", "write one query for each")
		}
		o.Input, o.TTL = in, ttl
		if by := results[o.time]; !o.OnArrival && !by.timing.isFixed() {
			o.Retime = retimeColumns(results, by.read, by.timing)
			o.Retime.From = p.rewrite(by.Value)
		}
		r := &Relation{Name: in.Name, Previously: in.Previously, Pos: at, Facts: in.Facts, Over: o}
		for _, column := range in.Columns {
			r.Columns = append(r.Columns, Column{Field: column.Field, Value: p.place(at, column.read), read: column.read})
		}
		for _, call := range o.Calls {
			r.Columns = append(r.Columns, Column{Field: call.Field, read: call.read})
		}
		in = r
	}
	return in
}

// maxOverCalls is the limit of the verb.
const maxOverCalls = 200
