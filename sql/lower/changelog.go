package lower

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// toChangelog writes TO_CHANGELOG over a table.
func (l *lowering) toChangelog(r *relation.Relation) stream {
	in, t := r.Call.Inputs[0], r.Call.ToChangelog
	s := l.relation(in)
	o := l.operator(&s, r, "changes", r.Pos, "stream of the changes")
	for _, c := range in.Columns {
		o.sub("to_changelog").setExpr(c.Field, c.Read)
	}
	o.sub("op_codes").set("field", t.Field)
	for _, kind := range relation.Changes() {
		if code, has := t.Codes[kind]; has {
			o.sub("op_codes").setExpr(strings.ToLower(string(kind)), expr.StringLiteral(code))
		}
	}
	return s
}

// listsChanges reports whether r is TO_CHANGELOG over a table.
func listsChanges(r *relation.Relation) bool { return r.Call != nil && r.Call.ToChangelog != nil }

// hasRowKey reports whether parts has the whole key of the table whose changes r lists. The changes of a
// row leave one subtask in their order. That does not hold for a regular join, in which a row can pass from
// one pair to another.
func hasRowKey(parts []*expr.Expr, r *relation.Relation) bool {
	table := r.Call.Inputs[0]
	isMissing := func(c relation.Column) bool { return !containsAll(parts, c.Read) }
	return len(table.Key) > 0 && table.KeyForm != relation.PairKey &&
		table.Key.IsAmong(slices.DeleteFunc(slices.Clone(table.Columns), isMissing))
}

// changelogBound describes what limits the state of FROM_CHANGELOG.
const changelogBound = "a row leaves when it is deleted"

// fromChangelog writes FROM_CHANGELOG. No TTL applies to its rows, as to those of a source.
func (l *lowering) fromChangelog(r *relation.Relation) stream {
	f, s := r.Call.FromChangelog, l.relation(r.Call.Inputs[0])
	l.dropTombstones(&s, r)
	l.orderFor(&s, r, "sorted", arrivalUseOf(r))

	var o section
	if f.Key == nil {
		o = l.operator(&s, r, "inserts", r.Pos, describe(r.Facts))
	} else {
		o = l.stateful(&s, r, "table", describe(r.Facts)+"; "+changelogBound)
		o.setExpr("key", f.Key)
	}
	verb := o.sub("from_changelog")
	verb.setExpr("op", f.Op)
	if f.Adds != nil {
		verb.setList("add", f.Adds...)
	}
	if f.Removes != nil {
		verb.setList("remove", f.Removes...)
	}
	if f.Count != "" {
		verb.set("count_as", f.Count)
	} else if f.Key != nil {
		o.set("table", "true")
	}
	return s
}
