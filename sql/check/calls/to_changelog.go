package calls

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// toChangelog is TO_CHANGELOG. Its result has the columns after PARTITION BY, the code, the other
// columns, and rowtime if the call has on_time.
var toChangelog = function{params: changelogParams, check: checkToChangelog}

func checkToChangelog(c *call) *relation.Relation {
	t, name, earlier := c.tables[0], c.opColumn(), len(c.Errors)
	c.refuseOrder(t)
	codes := map[relation.Change]string{}
	for _, p := range c.opPairs() {
		codes[c.changeNamed(p.pos, p.from)] = p.to
	}
	if syntax.MatchNames(name, relation.NamesOf(t.rows.Columns)) != nil {
		c.Errorf(name.Pos, "the table has a column %s already; choose another name with op => DESCRIPTOR(name)", name.Text)
	}
	var time *expr.Expr
	if c.hasOnTime() {
		time = c.timeOfChanges(t)
	}
	if len(c.Errors) > earlier {
		return nil
	}

	r := &relation.Relation{Name: c.name, Pos: c.def.Name.Pos, Query: &relation.Query{}}
	code := c.Place(r.Pos, expr.StringLiteral(codes[relation.Insert]))
	updating := t.rows.Updating
	if updating {
		t.rows, code = c.changesOf(t.rows, codes)
	} else if _, hasInserts := codes[relation.Insert]; !hasInserts {
		r.Query.Where = c.Place(r.Pos, expr.New(expr.Literal, "FALSE", types.Of(types.Boolean)))
	}
	partition, others := c.splitColumns(t)
	r.Query.Input, r.Facts = t.rows, t.rows.Facts
	r.Columns = slices.Concat(c.Copies(r.Pos, partition), []relation.Column{{Name: name.Text, Value: code}},
		c.Copies(r.Pos, others))

	inputs := t.rows.Columns
	if time != nil {
		taken := relation.FieldSet{}
		for _, column := range r.Columns {
			taken[column.Name] = true
		}
		stamp := rowTime(taken, time)
		// The timestamp of a stream's record is its event time only if some step needs that.
		if updating {
			inputs, time = append(slices.Clip(inputs), stamp), stamp.Read
		}
		r.Columns = append(r.Columns, relation.Column{Name: stamp.Name, Value: c.Place(r.Pos, time)})
	}
	c.Project(r, inputs)
	return r
}

// timeOfChanges returns the column of on_time, which must be the time at which its row has changed.
func (c *call) timeOfChanges(t *table) *expr.Expr {
	time := c.onTimeOf(t)
	if !time.Has(expr.HasError) && !isEventTime(t.rows, time) {
		return c.Fail(time.Pos, "%s is not the event time of the changes; name the column of a WATERMARK, "+
			"or remove on_time", time.Column)
	}
	return time
}

// isEventTime reports whether time reads the event time of a stream's records, or that of a table's new
// rows. The columns of a table have no Timing, so it follows the column to the WATERMARK or the deduplication.
func isEventTime(rows *relation.Relation, time *expr.Expr) bool {
	i := slices.IndexFunc(rows.Columns, func(column relation.Column) bool { return expr.SameText(column.Read, time) })
	switch {
	case !rows.Updating:
		return relation.TimingOf(time, rows.Columns).IsTime()
	case !rows.Versioned || i < 0:
		return false
	case rows.Table != nil:
		return expr.SameText(time, rows.Table.Time)
	case rows.Rank != nil:
		return isEventTime(rows.Rank.Input.Query.Input, rows.Columns[i].Value)
	}
	return rows.Query != nil && isEventTime(rows.Query.Input, rows.Columns[i].Value)
}

// changesOf returns the changes of a table as a stream, and the expression that reads their codes. An old
// row has an earlier time than its change, so no column has a known distance from the event time.
func (c *call) changesOf(rows *relation.Relation, codes map[relation.Change]string) (*relation.Relation, *expr.Expr) {
	rows = c.copyOf(rows, c.name+"-rows")
	r, fields := c.newRelation(), relation.FieldSet{}
	r.Call.Inputs, r.Timed = []*relation.Relation{rows}, rows.Timed
	for _, in := range rows.Columns {
		fields[in.Field] = true
		r.Columns = append(r.Columns, relation.Column{Name: in.Name, Read: in.Read})
	}
	r.Call.ToChangelog = &relation.ToChangelog{Field: fields.Claim("op$"), Codes: codes, ShowsTime: c.hasOnTime()}
	return r, c.Place(r.Pos, expr.New(expr.Field, r.Call.ToChangelog.Field, types.Of(types.String)))
}
