package check

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// input is a checked FROM.
type input struct {
	*Relation
	names *scope
	// window is nil without TUMBLE or HOP.
	window *Window
}

// from returns nil after an error. name is that of the query.
func (c *checker) from(name string, s *syntax.Select) *input {
	f, in := s.From, &input{}
	switch {
	case f == nil:
		return &input{Relation: &Relation{Pos: s.Pos}, names: newScope("", nil)}
	case f.Union != nil:
		in.Relation = c.union(name, f.Union)
	case f.Query != nil:
		in.Relation = c.query(name+"-"+cmp.Or(f.Alias.Text, "from"), f.Query)
	default:
		in.Relation = c.lookup(f.Table)
	}
	if in.Relation == nil {
		return nil
	}
	columns := slices.Clone(in.Columns)
	if f.Window != nil {
		if in.window = c.window(f.Window, in.Relation); in.window == nil {
			return nil
		}
		columns = append(columns, in.window.columns()...)
	}
	c.rename(columns, f.Columns)
	in.names = newScope(cmp.Or(f.Alias.Text, f.Table.Text), columns)
	return in
}

// maxBranches limits Facts.branches, which can double with each view.
const maxBranches = 1000

// union checks UNION ALL. Each branch is named after its input.
func (c *checker) union(name string, branches []*syntax.Select) *Relation {
	r := &Relation{Name: name, Pos: branches[0].Pos}
	for _, s := range branches {
		from := cmp.Or(s.From, &syntax.From{})
		branch := c.query(name+"-"+cmp.Or(from.Alias.Text, from.Table.Text, "branch"), s)
		if branch == nil {
			return nil
		}
		r.Union, r.branches = append(r.Union, branch), r.branches+max(branch.branches, 1)
		switch first := r.Union[0]; {
		case r.branches > maxBranches:
			c.Errorf(s.Pos, "with the views written out, UNION ALL has more than %d branches; split the job at a topic", maxBranches)
			return nil
		case branch.Updating:
			c.Unsupported(s.Pos, "UNION ALL of rows that change", "merge the streams first, and group them afterwards")
		case branch.Timed != first.Timed:
			c.Errorf(s.Pos, "only some branches of UNION ALL have a WATERMARK; give one to all their tables, or to none")
		case len(branch.Columns) != len(first.Columns):
			c.Errorf(s.Pos, "this branch of UNION ALL has %d columns, and the first has %d", len(branch.Columns), len(first.Columns))
			return nil
		}
	}
	r.Timed = r.Union[0].Timed
	for i := range r.Union[0].Columns {
		r.Columns = append(r.Columns, c.align(r.Union, i))
	}
	return r
}

// align gives column i of all branches one field and one type, and returns the column of the union.
func (c *checker) align(branches []*Relation, i int) Column {
	first := branches[0].Columns[i]
	merged, t := Column{Name: first.Name, read: invalid(), isTime: true}, first.Value.Type
	for _, b := range branches {
		value := b.Columns[i].Value
		if value.has(hasError) {
			return merged
		}
		common, ok := types.Common(t, value.Type)
		if !ok {
			c.Errorf(value.Pos, "%s is of type %s here, and %s in an earlier branch; use CAST", first.Name, value.Type, t)
			return merged
		}
		t = common
	}
	all := &Expr{Type: t}
	for _, b := range branches {
		column := &b.Columns[i]
		column.Field, column.Value = first.Field, cast(column.Value, t)
		merged.isTime = merged.isTime && column.isTime
		all.weight += column.Value.weight
	}
	merged.read = stored(all, Field, first.Field)
	return merged
}

// window checks the arguments of TUMBLE or HOP. It returns nil after an error.
func (c *checker) window(call *syntax.Window, of *Relation) *Window {
	i := c.find("column", call.Time, namesOf(of.Columns))
	if i < 0 {
		return nil
	}
	if !of.Columns[i].isTime {
		c.Errorf(call.Time.Pos, "%s is not the event time of a stream; declare WATERMARK FOR %[1]s, and select it unchanged", call.Time.Text)
		return nil
	}
	var millis []int64
	for _, interval := range call.Intervals {
		n, ok := millisOf(c.bind(newScope("", nil), interval))
		if !ok {
			c.Errorf(interval.Pos, "expected a literal such as INTERVAL '10' MINUTE, with a unit from MILLISECOND to WEEK")
			return nil
		}
		millis = append(millis, n)
	}
	if !call.Hop {
		millis = slices.Insert(millis, 0, millis[0])
	}
	if len(millis) == 2 {
		millis = append(millis, 0)
	}
	if len(millis) != 3 || millis[0] <= 0 || millis[1] < millis[0] {
		c.Errorf(call.Pos, "expected TUMBLE(t, time, size [, offset]) or HOP(t, time, slide, size [, offset]), with 0 < slide <= size")
		return nil
	}
	w := &Window{Every: millis[0], Size: millis[1], Offset: millis[2] % millis[0]}
	w.start = c.apply(call.Pos, "WINDOW_START", of.Columns[i].read, intLiteral(w.Every), intLiteral(w.Offset))
	if w.Every != w.Size {
		w.start.traits |= readsHop
	}
	w.end = later(w.start, w.Size)
	w.time = cast(later(w.end, -1), types.Of(of.Columns[i].read.Type.Kind))
	return w
}

func later(t *Expr, millis int64) *Expr {
	return newExpr(Call, "+", t.Type, t, newExpr(Literal, strconv.FormatInt(millis, 10), types.Of(types.Millis)))
}

func (w *Window) columns() []Column {
	return []Column{{Name: "window_start", read: w.start}, {Name: "window_end", read: w.end}, {Name: "window_time", read: w.time}}
}

// withoutHop refuses an expression that needs the hopping windows of a single record.
func (b *binder) withoutHop(e *Expr) *Expr {
	if e.has(readsHop) {
		return b.refuse(e.Pos, "a bound of HOP before GROUP BY", "read the bounds after GROUP BY window_start, window_end")
	}
	return e
}

// requireHopGroup refuses a query over HOP that would need a copy of a record for each window.
func (c *checker) requireHopGroup(r *Relation, w *Window) {
	if g := r.Query.Group; w != nil && w.Every != w.Size && (g == nil || g.Window == nil) {
		c.Unsupported(r.Pos, "HOP without an aggregation", "add GROUP BY window_start, window_end to this query")
	}
}
