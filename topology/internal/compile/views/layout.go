package views

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/connect/viewrows"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// A served view reads the records of a topic, and shows them as rows. A layout tells its decoder which
// columns exist, and whether each is in the key or in the value. For a count by shop, the record
// with the key berlin and the value {"n":3} becomes the row (shop, n).

// layoutOf returns the layout for the topic of the sink k: that of its SQL table, or else one
// inferred from its inputs. A record value that is not split into fields becomes a single column,
// by default with the name "value" (dag.WholeValue).
func layoutOf(g *dag.Graph, k *dag.SinkNode) *viewrows.Layout {
	l := &viewrows.Layout{ValueColumn: dag.WholeValue, ValueFormat: viewrows.JSON, CSV: k.CSV, Encoding: k.Encoding}
	if t := g.Names.TableOf(k.Name); t != nil {
		addTable(l, t)
		return l
	}

	addFields(l, k)
	switch f := k.Inputs[0].Format; {
	case k.CSV != nil:
		keepCells(l)
	case f != format.JSON:
		keepOneColumn(l, f)
	}
	// The columns of the key follow from its expression. view.key or postgres.key may name them.
	addKey(l, inferKey(g, k).named(keyNames(k)))
	return l
}

// addTable gives l the declared columns of a SQL table.
func addTable(l *viewrows.Layout, t *scriptnames.Table) {
	for _, c := range t.Columns {
		l.Columns = append(l.Columns, ofSQL(c.Name, c.Type))
		// With the format raw, one column is the whole value of the record.
		if c.Name != t.RawColumn {
			continue
		}
		l.ValueColumn, l.ValueFormat = c.Name, cmp.Or(t.RawEncoding, viewrows.Text)
		if c.Type.Kind == types.Bytes {
			l.ValueFormat = viewrows.Bytes
		}
	}
	for _, c := range t.Key {
		l.Key = append(l.Key, ofSQL(c.Name, c.Type))
		// A bare key is a single value such as 7. Any other has named members, as {"id":7} has.
		if !t.BareKey {
			l.Members = append(l.Members, c.Member)
		}
	}
	// Cells is the order of the members in a key that is written as CSV.
	l.Cells = l.Members
}

// addFields gives l the fields of all inputs of a sink. A field whose type differs between the
// inputs gets no type. Unless all inputs have typed rows, the layout is Open, which means that
// records may have fields beyond its columns.
func addFields(l *viewrows.Layout, k *dag.SinkNode) {
	for _, in := range k.Inputs {
		// The fields in the sink's option omit do not reach the topic.
		shape := in.Omission.Written(in.Shape)
		l.Open = l.Open || shape.Format != format.Row
		for _, f := range scalar.OfColumns(shape.Fields.Columns, shape.Types.Value).Fields {
			c := ofStatic(f.Name, f.Type)
			if i := viewdef.IndexOf(l.Columns, c.Name); i < 0 {
				l.Columns = append(l.Columns, c)
			} else if l.Columns[i] != c {
				l.Columns[i] = viewdef.Column{Name: c.Name}
			}
		}
	}
}

// keepCells replaces the columns of l by those that the sink writes as CSV, in that order.
func keepCells(l *viewrows.Layout) {
	fields := l.Columns
	l.Columns, l.Open = nil, false
	for _, name := range l.CSV.Columns {
		c := viewdef.Column{Name: name}
		if i := viewdef.IndexOf(fields, name); i >= 0 {
			c = fields[i]
		}
		l.Columns = append(l.Columns, c)
	}
}

// keepOneColumn replaces the columns of l by a single one, for a format without fields such as raw.
func keepOneColumn(l *viewrows.Layout, f format.Format) {
	c := ofSQL(dag.WholeValue, types.Of(types.String))
	// If the sink writes rows with exactly one column, the view keeps the name of that column.
	if !l.Open && len(l.Columns) == 1 {
		c = l.Columns[0]
	}

	switch f {
	case format.Int64:
		c, l.ValueFormat = ofSQL(c.Name, types.Of(types.BigInt)), fixedwidth.Int64
	case format.Raw:
		c, l.ValueFormat = ofSQL(c.Name, types.Of(types.Bytes)), viewrows.Bytes
	default:
		l.ValueFormat = viewrows.Text
	}
	l.Columns, l.ValueColumn, l.Open = []viewdef.Column{c}, c.Name, false
}

// addKey puts the columns of a key first, unless the values have them too. A column in both takes
// its type from the value, or from the key if the value has none.
func addKey(l *viewrows.Layout, k key) {
	l.Key, l.Members, l.Cells = k.columns, k.members, k.cells
	var added []viewdef.Column
	for n, c := range l.Key {
		switch i := viewdef.IndexOf(l.Columns, c.Name); {
		case i < 0:
			added = append(added, c)
		case l.Columns[i].Kind == viewdef.Any:
			l.Columns[i] = c
		default:
			l.Key[n] = l.Columns[i]
		}
	}
	l.Columns = slices.Concat(added, l.Columns)
}
