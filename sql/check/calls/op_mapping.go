package calls

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file reads the arguments that the two changelog functions share.

const op, opMapping = "op", "op_mapping"

var changelogParams = []param{
	{name: "input", kind: tableParam}, {op, descriptorParam, true}, {opMapping, valueParam, true},
}

// opColumn returns the name of the column with the codes. It reports an error unless the call has one.
func (c *call) opColumn() syntax.Name {
	a, given := c.args[op]
	if given && len(a.Descriptor) != 1 {
		c.Errorf(a.Pos, "op must name one column, which has the code of a change")
	}
	if len(a.Descriptor) == 0 {
		return syntax.Name{Pos: c.def.Name.Pos, Text: op}
	}
	return a.Descriptor[0]
}

// pair is an element of a key of op_mapping, with the value of that key.
type pair struct {
	pos      syntax.Pos
	from, to string
}

// opPairs returns the pairs of op_mapping, whose keys are lists with commas. By default, the name of
// each kind of change is its code.
func (c *call) opPairs() (pairs []pair) {
	m := c.args[opMapping].Value
	if m == nil {
		for _, kind := range relation.Changes() {
			pairs = append(pairs, pair{c.def.Name.Pos, string(kind), string(kind)})
		}
		return pairs
	}

	isOther := func(e *syntax.Expr) bool { return !isText(e) }
	if m.Kind != syntax.Call || m.Text != "MAP" || len(m.Args) == 0 || len(m.Args)%2 != 0 ||
		slices.ContainsFunc(m.Args, isOther) {
		c.Errorf(m.Pos, "op_mapping must be a MAP of strings in quotes, such as MAP['INSERT', 'c', 'DELETE', 'd']")
		return nil
	}
	for entry := range slices.Chunk(m.Args, 2) {
		for from := range strings.SplitSeq(entry[0].Text, ",") {
			p := pair{entry[0].Pos, strings.TrimSpace(from), entry[1].Text}
			if slices.ContainsFunc(pairs, func(earlier pair) bool { return earlier.from == p.from }) {
				c.Errorf(p.pos, "op_mapping has %s twice; remove one", syntax.QuoteString(p.from))
			}
			pairs = append(pairs, p)
		}
	}
	return pairs
}

func isText(e *syntax.Expr) bool { return e.Kind == syntax.Literal && e.Type.Kind == types.String }

// changeNamed returns the kind of change with a name. It reports an error if there is none.
func (c *call) changeNamed(at syntax.Pos, name string) relation.Change {
	kind := relation.Change(strings.TrimSpace(name))
	if !slices.Contains(relation.Changes(), kind) {
		c.Errorf(at, "%s is no kind of change, expected INSERT, UPDATE_BEFORE, UPDATE_AFTER or DELETE",
			syntax.QuoteString(name))
	}
	return kind
}

// refuseOrder reports an error if the table of a changelog function has ORDER BY.
func (c *call) refuseOrder(t *table) {
	if t.By != nil {
		c.Unsupported(t.By[0].Expr.Pos, "ORDER BY in "+c.def.Name.Text, "remove it; the changes of a key keep their order")
	}
}

// splitColumns returns the columns after the PARTITION BY of t, and the others.
func (c *call) splitColumns(t *table) (partition, others []relation.Column) {
	others = slices.Clone(t.rows.Columns)
	for _, value := range c.partitionOf(t) {
		i := slices.IndexFunc(others, func(column relation.Column) bool { return column.Read.Text == value.Text })
		switch {
		case i >= 0:
			partition, others = append(partition, others[i]), slices.Delete(others, i, i+1)
		case len(c.Errors) == 0:
			c.Errorf(value.Pos, "PARTITION BY takes different columns of the table here; compute others in a view")
		}
	}
	return partition, others
}
