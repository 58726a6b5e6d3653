package calls

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

const until = "until"

// delay is DELAY. Its result has the columns of its input, and rowtime if the call has on_time.
var delay = function{
	params: []param{{name: "input", kind: tableParam}, {name: until, kind: descriptorParam}},
	check:  checkDelay,
}

func checkDelay(c *call) *relation.Relation {
	t, earlier := c.tables[0], len(c.Errors)
	if t.By != nil {
		c.Errorf(t.By[0].Expr.Pos, "the rows of DELAY leave in the order of until; remove ORDER BY")
	}
	if !c.readsStreams() {
		return nil
	}

	t.rows = c.copyOf(t.rows, c.name+"-rows")
	r, taken := c.newRelation(), relation.FieldSet{}
	for _, in := range t.rows.Columns {
		taken[in.Name] = true
		r.Columns = append(r.Columns, relation.Column{Name: in.Name, Read: in.Read, IsProcTime: in.IsProcTime})
	}

	d := &relation.Delay{Key: c.Apply(r.Pos, "ROW", c.partitionOf(t)...)}
	// The wall clock shows an instant. Event time is on the scale of its column, which may be local.
	clock := types.Of(types.TimestampLTZ)
	if r.Timed {
		time := c.onTimeOf(t)
		d.Retime, clock = c.retime(t, time), types.Of(time.Type.Kind)
		r.Columns = append(r.Columns, rowTime(taken, time))
	}
	release := c.releaseOf(t)
	if len(c.Errors) > earlier {
		return nil
	}
	d.Until = c.Place(release.Pos, c.Zone.Cast(release, clock))
	r.Call.Delay = d
	return r
}

// releaseOf returns the column that the argument until names.
func (c *call) releaseOf(t *table) *expr.Expr {
	a := c.args[until]
	if len(a.Descriptor) != 1 {
		return c.Fail(a.Pos, "until must name one column, which has the time at which a row leaves")
	}
	release := c.column(t, a.Descriptor[0])
	if !release.Has(expr.HasError) && !release.Type.IsTimestamp() {
		return c.Fail(release.Pos, "%s is of type %s, expected a timestamp; compute one in a view, "+
			"as in ts + INTERVAL '1' HOUR", release.Column, release.Type)
	}
	return release
}
