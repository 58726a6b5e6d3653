package window

import (
	"cmp"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/recipe"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Some verbs do not aggregate a window, but emit their input rows with the columns window_start and
// window_end added. This file describes and builds such rows.

// RowsWithBounds returns the output of a verb that adds the bounds of a window to its input rows. It
// reports an unsuitable input at the argument at.
func RowsWithBounds(c *verb.Compiler, at verb.Arg) *verb.Output {
	if !c.In.Timed {
		c.Errorf(at, "needs an input with event time; give its sources the key time")
	}
	if c.In.Format != format.Row {
		c.Errorf(at, "needs rows; select the fields to keep with a map before this operator")
	}

	output := &verb.Output{Format: format.Row}
	for _, column := range c.In.Fields.Columns {
		// The origin of a column tells how its value is computed, so that an edit of it can be
		// detected.
		origin := &verb.Origin{Means: "window row with " + cmp.Or(c.In.Made[column.Name], column.Name)}
		origin.Recipe = &recipe.Recipe{Field: column.Name}
		output.Columns = append(output.Columns, verb.Column{Name: column.Name, Type: column.Type, Origin: origin})
	}
	for _, bound := range Columns() {
		if c.In.Fields.Index(bound.Name) >= 0 {
			c.Errorf(at, "the input has a field %s already; rename it with a map before this operator", bound.Name)
		}
		output.Columns = append(output.Columns, bound)
	}
	return output
}

// Bounder makes the rows that RowsWithBounds describes.
type Bounder struct {
	Input, Output row.Schema

	values []row.Value
	buf    []byte
}

// Row returns an input row with the bounds w, in the memory of batch.
func (b *Bounder) Row(batch *record.Batch, input []byte, w Bounds) (_ []byte, err error) {
	b.values = b.values[:0]
	for i := range b.Input.Columns {
		v, err := b.Input.Get(input, i)
		if err != nil {
			return nil, err
		}
		b.values = append(b.values, v)
	}
	b.values = append(b.values, row.OfInt(w.Start), row.OfInt(w.End))

	if b.buf, err = b.Output.Append(b.buf[:0], b.values); err != nil {
		return nil, err
	}
	return format.Copy(batch, b.buf), nil
}
