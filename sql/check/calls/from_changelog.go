package calls

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/joins"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

const errorHandling = "error_handling"

// fromChangelog is FROM_CHANGELOG. Its result has the columns after PARTITION BY, and then the others
// except the code.
var fromChangelog = function{
	params: append(slices.Clip(changelogParams), param{errorHandling, valueParam, true}),
	check:  checkFromChangelog,
}

func checkFromChangelog(c *call) *relation.Relation {
	t, earlier := c.tables[0], len(c.Errors)
	c.refuseOrder(t)
	if a := c.args[onTime]; c.hasOnTime() {
		c.Unsupported(a.Pos, "on_time in FROM_CHANGELOG",
			"remove it; the changes of a key apply in the order of their partition")
	}
	if !c.readsStreams() {
		return nil
	}
	f := c.readCodes(t)
	if len(c.Errors) > earlier {
		return nil
	}

	t.rows = c.copyOf(t.rows, c.name+"-rows")
	f.Op = c.column(t, c.opColumn())
	if c.skipsUnknown() {
		t.rows.Query.Where = c.isKnown(t.rows, f)
	}
	partition, others := c.splitColumns(t)
	isCode := func(column relation.Column) bool { return column.Read.Text == f.Op.Text }
	columns := slices.Concat(partition, slices.DeleteFunc(others, isCode))
	if len(columns) == 0 || slices.ContainsFunc(partition, isCode) {
		c.Errorf(t.pos, "%s has the code of a change, and is no part of the rows; "+
			"they need other columns, also after PARTITION BY", f.Op.Column)
	}
	if len(c.Errors) > earlier {
		return nil
	}
	return c.rowsOf(f, columns, len(partition))
}

// readCodes checks op and op_mapping, and returns what the codes do.
func (c *call) readCodes(t *table) *relation.FromChangelog {
	if code := c.column(t, c.opColumn()); !code.Has(expr.HasError) && code.Type.Kind != types.String {
		c.Errorf(code.Pos, "%s is of type %s, expected a STRING with the code of a change; CAST it in a view",
			code.Column, code.Type)
	}

	f, has := new(relation.FromChangelog), map[relation.Change]bool{}
	for _, p := range c.opPairs() {
		kind := c.changeNamed(p.pos, p.to)
		has[kind] = true
		if kind == relation.Insert || kind == relation.UpdateAfter {
			f.Adds = append(f.Adds, p.from)
		} else {
			f.Removes = append(f.Removes, p.from)
		}
	}
	if has[relation.UpdateAfter] && !has[relation.UpdateBefore] && t.Partition == nil {
		c.Errorf(t.pos, "without UPDATE_BEFORE, an update cannot tell which row it replaces; "+
			"name the key, as in TABLE t PARTITION BY id")
	}
	slices.Sort(f.Adds)
	slices.Sort(f.Removes)
	if has[relation.UpdateAfter] || f.Removes != nil {
		f.Key = expr.Null() // rowsOf has the columns for it
	}
	return f
}

// skipsUnknown reports whether error_handling is 'SKIP'.
func (c *call) skipsUnknown() bool {
	e := c.args[errorHandling].Value
	if e != nil && (!isText(e) || e.Text != "FAIL" && e.Text != "SKIP") {
		c.Errorf(e.Pos, "error_handling must be 'FAIL' or 'SKIP'")
	}
	return e != nil && e.Text == "SKIP"
}

// isKnown returns the condition that f knows the code of a record, for the WHERE of the copy that f reads.
func (c *call) isKnown(copied *relation.Relation, f *relation.FromChangelog) *expr.Expr {
	i := slices.IndexFunc(copied.Columns, func(column relation.Column) bool { return column.Read.Text == f.Op.Text })
	args := []*expr.Expr{copied.Columns[i].Value}
	for _, code := range slices.Concat(f.Adds, f.Removes) {
		args = append(args, expr.StringLiteral(code))
	}
	return c.Place(copied.Pos, c.Apply(copied.Pos, "IN", args...))
}

// rowsOf returns the result, which has the given columns of the table argument. The first keyed of them
// identify a row.
func (c *call) rowsOf(f *relation.FromChangelog, columns []relation.Column, keyed int) *relation.Relation {
	r := c.newRelation()
	r.Call.FromChangelog = f
	for _, in := range columns {
		r.Columns = append(r.Columns, relation.Column{Name: in.Name, Read: in.Read})
	}
	switch {
	case f.Key == nil:
		return r
	case keyed > 0:
		c.setKey(r, r.Columns[:keyed])
		return r
	}

	// Equal rows can exist several times, so they are counted, and then repeated.
	earlier := len(c.Errors)
	c.setKey(r, r.Columns)
	for i, column := range r.Columns {
		switch {
		case column.FromKey != nil:
			r.Columns[i].Read = column.FromKey
		case len(c.Errors) > earlier:
			return nil
		case !column.Read.Constant():
			c.Errorf(r.Pos, "%s is of type %s, which cannot identify a row; CAST it in a view", column.Name, column.Read.Type)
			return nil
		}
	}
	f.Count = "copies$"
	count := expr.New(expr.Field, f.Count, types.Of(types.BigInt))
	r.Columns = append(r.Columns, relation.Column{Name: f.Count, Read: count})
	return joins.Repeat(c.Builder, r)
}

// setKey makes r a table with the key columns, which are a part of r.Columns.
func (c *call) setKey(r *relation.Relation, columns []relation.Column) {
	var values []*expr.Expr
	for _, column := range columns {
		values = append(values, c.Comparable(c.Place(r.Pos, column.Reference())))
	}
	values = expr.KeyParts(values)
	key := c.Apply(r.Pos, "ROW", values...)
	for n, value := range values {
		i := slices.IndexFunc(columns, func(column relation.Column) bool { return column.Read.Text == value.Text })
		if i < 0 { // Comparable has refused or converted the column
			continue
		}
		part := expr.Weighing(expr.Stored(value, expr.Part, "KEY", expr.IntLiteral(n+1)), key.Weight)
		columns[i].FromKey = part
		r.Key = append(r.Key, relation.Column{Name: columns[i].Name, Read: part, FromKey: part})
	}
	r.Updating, r.Call.FromChangelog.Key = true, key
}
