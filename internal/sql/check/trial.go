package check

import (
	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// insertTrial checks an INSERT of r into blackhole or print, which take changing rows with any key.
func insertTrial(b *builder, s *syntax.Insert, t *Table, r *Relation) *Output {
	assigned := assign(b, s, t, r)
	r.Columns = nil
	for i, column := range assigned {
		if def := t.columns[i]; column.Value != nil {
			value := written(b, b.zone.cast(column.Value, def.Type), false)
			r.Columns = append(r.Columns, Column{Name: def.Name.Text, Field: def.Name.Text, Value: value})
		}
	}
	return &Output{Relation: r, Target: t}
}

// addInsert adds an INSERT to the script. One into print counts as a SELECT.
func (c *checker) addInsert(s *syntax.Insert) {
	out, _ := inEitherForm(c, func() *Output { return c.insert(s) })
	if out != nil && out.Target.Trial == connector.Print {
		c.script.Last, c.script.LastPos, c.script.Explain = []*Output{out}, s.Table.Pos, false
		return
	}
	c.script.Inserts = append(c.script.Inserts, out)
}
