package lower

import (
	"reflect"

	"github.com/weirstream/weir/sql/relation"
)

// keepRows gives the sink that delivers the topic of out the key for ON CONFLICT DO NOTHING. All
// statements that insert into a table share that sink, so they must agree about the clause.
func (l *lowering) keepRows(sink section, out *relation.Output) {
	t := out.Target
	for _, other := range l.Outputs {
		if other.Target == t && other.KeepsRows != out.KeepsRows {
			l.report.Errorf(other.Relation.Pos, "only some statements that insert into %s leave its existing rows alone; "+
				"give all of them ON CONFLICT DO NOTHING and a query whose rows do not change, or none", t.Name)
			return
		}
	}

	switch {
	case out.KeepsRows && out.Relation.Updating: // the rows of DISTINCT form a table, but never change
		sink.sub(t.Destination.Database).set("on_conflict", "keep_first")
	case out.KeepsRows:
		sink.sub(t.Destination.Database).set("on_conflict", "nothing")
	}
}

// updateRows is keepRows for ON CONFLICT DO UPDATE.
func (l *lowering) updateRows(sink section, out *relation.Output) {
	t := out.Target
	for _, other := range l.Outputs {
		if other.Target == t && !reflect.DeepEqual(other.Update, out.Update) {
			l.report.Errorf(other.Relation.Pos, "the statements that insert into %s differ in ON CONFLICT DO UPDATE; "+
				"give all of them the same clause, or declare the table once for each, with the same 'table-name'", t.Name)
			return
		}
	}
	if out.Update == nil {
		return
	}

	database := sink.sub(t.Destination.Database)
	for _, a := range out.Update.Set {
		database.sub("update").set(a.Column, a.Value)
	}
	if out.Update.If != "" {
		database.set("update_if", out.Update.If)
	}
}
