package ranks

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/groups"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// The verb over computes the window functions that share one partition and one order. A SELECT list
// may use several, so this file splits it: first the query's input, then a chain with one such step
// (a relation.Over) for each partition and order, and last the list, which reads their results.

// stageOf returns the position of an Over in that chain. The Overs that are ordered by arrival,
// that is by PROCTIME(), come first, because sorting by time loses the order of arrival. LEAD comes
// last, because its rows leave after the watermark has passed them.
func stageOf(o *relation.Over) int {
	switch {
	case slices.ContainsFunc(o.Calls, func(c relation.OverCall) bool { return c.Function == "lead" }):
		return leadStage
	case o.OnArrival:
		return arrivalStage
	case o.Moves:
		return otherTimeStage
	}
	return timeStage
}

// These are the results of stageOf. otherTimeStage is for an Over that must first make another time
// the event time (Over.Moves).
const arrivalStage, timeStage, otherTimeStage, leadStage = 0, 1, 2, 3

// overPlanner divides a query into its steps up to HAVING, a chain of Overs, and its SELECT list.
type overPlanner struct {
	*clause.Builder
	// whole is the query with its complete SELECT list, which includes the ORDER BY of each call.
	whole *relation.Relation
	// reads has, by canonical text, the fields that replace parts of those columns.
	reads map[string]*expr.Expr
	// taken has the names of the fields so far.
	taken relation.FieldSet
	// overs has each Over by its role, which is the part of its name that overFor makes.
	overs map[string]*relation.Over
}

// UsesOver reports whether the value of c has a call with OVER.
func UsesOver(c relation.Column) bool { return c.Value.Has(expr.HasOver) }

func isOver(e *expr.Expr) bool { return e.Op == expr.Call && e.Name == bind.OverName }

// ComputeOver finishes a query whose SELECT list has calls with OVER. It completes WHERE, GROUP BY
// and HAVING, and then adds the steps for the calls and for DISTINCT.
func ComputeOver(
	b *clause.Builder, r *relation.Relation, in *clause.Input, s *syntax.Select, group relation.Group,
) *relation.Relation {
	selected, plain := len(r.Columns), *s
	for _, column := range r.Columns {
		column.Value.Walk(func(e *expr.Expr) {
			if isOver(e) {
				columnFor(r, e.Args[bind.OverTime])
			}
		})
	}
	plain.Distinct = false
	r = groups.Finish(b, r, in, &plain, group)
	if having := r.Query.Having; having != nil && having.Has(expr.HasOver) {
		b.MisplacedOver(having.Pos)
	}
	r = planOver(b, r, group.TTL)
	r.Columns = r.Columns[:selected]
	if s.Distinct {
		return groups.DistinctOf(b, r, group)
	}
	return r
}

// planOver splits the query whole into its input, a chain of Overs and a final query, which it
// returns. That query has the columns of whole, and reads the results of their calls.
func planOver(b *clause.Builder, whole *relation.Relation, ttl string) *relation.Relation {
	if slices.ContainsFunc(whole.Columns, func(c relation.Column) bool { return c.Value.Has(expr.HasError) }) {
		return whole
	}
	p := overPlanner{
		Builder: b, whole: whole, reads: map[string]*expr.Expr{}, taken: relation.FieldSet{},
		overs: map[string]*relation.Over{},
	}
	inputs, r := *whole, *whole
	inputs.Columns, r.Columns, r.Key, r.Hidden = p.inputs(), slices.Clone(whole.Columns), nil, nil
	for _, column := range relation.SortedByField(whole.Columns) { // so that the order of the list does not matter
		column.Value.Walk(func(e *expr.Expr) {
			if isOver(e) && p.reads[e.Text] == nil {
				p.reads[e.Text] = p.add(e, column)
			}
		})
	}
	last := p.chain(&inputs, r.Columns, ttl)
	r.Query = &relation.Query{Input: last}
	for i := range r.Columns {
		column := &r.Columns[i]
		column.Value = p.rewrite(column.Value)
		if !column.Value.Constant() {
			column.FromKey = nil
		}
		// The rows of LEAD leave after the watermark has passed them, so no column has a known
		// distance from the event time any more.
		if last.Over != nil && stageOf(last.Over) == leadStage {
			column.Timing = eventtime.Timing{}
		}
	}
	return &r
}

// inputs returns the columns of the step before the first Over. It has one for each value that the
// SELECT list takes from a record: a field, the key, metadata, or a supplied value such as the seed
// of RAND(). inputs notes in p.reads how later steps read them.
func (p *overPlanner) inputs() (columns []relation.Column) {
	parts := map[string]*expr.Expr{}
	for _, column := range p.whole.Columns {
		column.Value.Walk(func(e *expr.Expr) {
			// The timestamp inside PROCTIME() has the same canonical text as a METADATA column for
			// the Kafka timestamp, so the two share one field. That field must keep the column's
			// expression, which gives the Kafka timestamp even if the event time has replaced it.
			if known := parts[e.Text]; known != nil && expr.IsKafkaTimestamp(known) {
				return
			}
			if e.Op == expr.Field || e.Op == expr.Part || expr.IsSupplied(e) {
				parts[e.Text] = p.Place(column.Value.Pos, e)
			}
		})
	}
	for _, text := range slices.Sorted(maps.Keys(parts)) {
		e := parts[text]
		name := relation.FieldFor(e.Name)
		if e.Op != expr.Field {
			name = strings.ToLower(implied.Explicit(e.Name)) + "_" + expr.ShortHash(text)
		}
		name = p.taken.Claim(name)
		p.reads[text] = expr.Stored(e, expr.Field, name)
		columns = append(columns, relation.Column{Field: name, Value: e, Read: p.reads[text]})
	}
	return columns
}

// rewrite returns e with the fields in p.reads in place of the parts that they replace.
func (p *overPlanner) rewrite(e *expr.Expr) *expr.Expr {
	if read := p.reads[e.Text]; read != nil || e.Constant() {
		return p.Place(e.Pos, cmp.Or(read, e))
	}
	return p.Place(e.Pos, expr.New(e.Op, e.Name, e.Type, p.rewriteAll(e.Args)...))
}

func (p *overPlanner) rewriteAll(list []*expr.Expr) (rewritten []*expr.Expr) {
	for _, e := range list {
		rewritten = append(rewritten, p.rewrite(e))
	}
	return rewritten
}

// add assigns the call e with OVER to its Over, and returns the expression that reads the result.
// It refuses a call over rows that change, or in another order than that of time. column is the
// item of the SELECT list that has e. The stored field is named after its alias, or else after the
// text of the call.
func (p *overPlanner) add(e *expr.Expr, column relation.Column) *expr.Expr {
	f := e.Args[bind.OverFunction]
	i := slices.IndexFunc(p.whole.Columns, func(c relation.Column) bool {
		return expr.SameText(c.Value, e.Args[bind.OverTime])
	})
	switch {
	case p.whole.Updating:
		return p.Refuse(e.Pos, "this OVER on rows that change",
			"use it on a stream or after GROUP BY with a window, or use an aggregate with a RANGE of a stored column")
	case i >= 0 && isOtherTime(p.whole.Columns[i]) && p.whole.CallByWallClock() != nil:
		p.RefuseTimeAfter(p.whole.CallByWallClock(), e)
		return expr.Invalid()
	case i >= 0 && isOtherTime(p.whole.Columns[i]):
		return p.Refuse(e.Pos, "OVER by a timestamp that is not the event time", "ORDER BY a column with a WATERMARK, "+
			"in a view before any LEAD, subquery or join without time bounds")
	case i < 0 || !ordersStream(p.whole.Columns[i]):
		return p.RefuseOverOrder(e.Pos, strings.ToUpper(f.Name))
	case f.Name == "lead" && p.whole.Columns[i].IsProcTime:
		return p.Refuse(e.Pos, "LEAD or FOLLOWING by PROCTIME()", "order by a column with a WATERMARK, or use LAG")
	}
	name := column.Field
	// A column without an alias has a generated name with a $ and its position in the list. A field
	// with that name would lose its state when an edit moves the column.
	if strings.Contains(column.Name, "$") {
		name = f.Name + "$" + expr.ShortHash(e.Text)
	} else if !expr.SameText(column.Value, e) || p.taken[name] {
		name += "$" + f.Name
	}
	call := relation.OverCall{Aggregate: relation.Aggregate{Field: p.taken.Claim(name), Function: f.Name, Pos: e.Pos}}
	call.Range, call.Read = e.Args[bind.OverUnit].Name == "RANGE", expr.Stored(e, expr.Field, call.Field)
	call.Preceding, _ = strconv.ParseInt(e.Args[bind.OverPreceding].Name, 10, 64) // always a valid integer
	// The arguments are the value, and for lag and lead an offset and a default. The nils stand for
	// those that are absent.
	args := append(p.rewriteAll(f.Args), nil, nil, nil)
	call.Argument, call.Default = args[0], args[2]
	if args[1] != nil {
		call.Offset = args[1].Name
	}
	o := p.overFor(e, i)
	o.Calls = append(o.Calls, call)
	return call.Read
}

// ordersStream reports whether the column is PROCTIME(), or at a bounded distance from the event time.
func ordersStream(c relation.Column) bool { return c.IsProcTime || c.Timing.Known }

func isOtherTime(c relation.Column) bool { return c.Value.Type.IsTimestamp() && !ordersStream(c) }

// roleField matches the fields that can be part of an operator's name without ambiguity.
var roleField = regexp.MustCompile(`^[A-Za-z_]\w{0,23}$`)

// overFor returns the Over for the partition and the order of the call e, and creates it for the
// first such call. time is the index of the column by which e is ordered.
//
// The role of an Over, such as over-shop, becomes a part of its operator's name, to which the state
// belongs. It therefore depends on no other call, so that it survives edits.
func (p *overPlanner) overFor(e *expr.Expr, time int) *relation.Over {
	const mostNamed = 3
	by := p.whole.Columns[time]
	key, role := p.Apply(e.Pos, "ROW", expr.KeyParts(p.rewriteAll(e.Args[bind.OverPartition].Args))...), "over"
	if by.IsProcTime {
		role = "arrivals"
	}
	// The role names up to mostNamed plain fields of the partition. A hash of the key stands for
	// the rest.
	for i, part := range key.Args {
		if part.Op != expr.Field || !roleField.MatchString(part.Name) || i == mostNamed {
			role += "-" + expr.ShortHash(key.Text)
			break
		}
		role += "-" + part.Name
	}

	moves := !by.IsProcTime && !by.Timing.IsFixed()
	if moves {
		role += "-by-" + expr.ShortHash(by.Value.Text)
	}
	if p.overs[role] == nil {
		p.overs[role] = &relation.Over{Role: role, Key: key, OnArrival: by.IsProcTime, Time: time, Moves: moves}
	}
	return p.overs[role]
}

// chain connects the Overs in the order of their stages, downstream of the relation in, and returns
// the last one. Each passes on all columns of its input, and adds the results of its calls. An Over
// may first have to make its ORDER BY the event time. chain then updates the timings in results,
// which are the columns of the query.
func (p *overPlanner) chain(in *relation.Relation, results []relation.Column, ttl string) *relation.Relation {
	byStage := func(a, b *relation.Over) int { return cmp.Or(stageOf(a)-stageOf(b), strings.Compare(a.Role, b.Role)) }
	for _, o := range slices.SortedFunc(maps.Values(p.overs), byStage) {
		at := o.Calls[0].Pos
		switch {
		case !p.Admit(at, len(in.Columns)+len(o.Calls)):
			return in
		case len(o.Calls) > maxOverCalls:
			p.Errorf(at, "a partition may have %d different calls with OVER; move some into a subquery", maxOverCalls)
		case in.Over != nil && stageOf(in.Over) == leadStage:
			p.Unsupported(at, "LEAD or FOLLOWING over two different partitions", "write one query for each")
		}
		o.Input, o.TTL = in, ttl
		if by := results[o.Time]; !o.OnArrival && !by.Timing.IsFixed() {
			o.Retime = relation.RetimeColumns(results, by.Read, by.Timing)
			o.Retime.From = p.rewrite(by.Value)
		}
		// Event time has only milliseconds, so the full timestamp breaks ties within one.
		if by := results[o.Time].Value; !o.OnArrival && by.Type.Fine {
			o.ThenBy = []relation.Term{{Value: p.rewrite(by)}}
		}
		r := &relation.Relation{Name: in.Name, Previously: in.Previously, Pos: at, Facts: in.Facts, Over: o}
		for _, column := range in.Columns {
			r.Columns = append(r.Columns, relation.Column{
				Field: column.Field, Value: p.Place(at, column.Read), Read: column.Read,
			})
		}
		for _, call := range o.Calls {
			r.Columns = append(r.Columns, relation.Column{Field: call.Field, Read: call.Read})
		}
		in = r
	}
	return in
}

// maxOverCalls is the greatest number of calls that one operator with the verb over accepts.
const maxOverCalls = 200
