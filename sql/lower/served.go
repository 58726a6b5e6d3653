package lower

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/sql/check"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/tabledef"
)

// A job serves each table with a PRIMARY KEY that it writes, so that clients can read its rows over
// HTTP. This file describes those tables, and gives their sinks the indexes and the further names
// that the script declares.

// servedOutput is an INSERT into a table with a PRIMARY KEY, whose rows the job serves.
type servedOutput struct {
	*relation.Output
	sink section
	// alias is the view whose name also leads to the table, or nil.
	alias *relation.View
	// indexes has the entries of view.indexes.
	indexes []string
}

// describeServed sets Pipeline.Tables, and writes the YAML section "view" of the sinks that need
// it: those whose table has an index or a retention, or belongs to a materialized view. Other sinks
// get no such section, so that a script without those features keeps the pipeline that its
// checkpoints have stored.
func describeServed(l *lowering) {
	for _, out := range l.served {
		out.alias = aliasOf(out, l.served)
		requireOwnTopic(l, out.Target)
	}
	for _, index := range l.Script.Indexes {
		addIndex(l, index)
	}
	for _, t := range l.Script.Tables {
		warnOfUnusedRetention(l, t)
	}

	l.Tables = map[string]*scriptnames.Table{}
	for _, out := range l.served {
		t := describeTable(out.Target)
		if out.alias != nil {
			t.Alias = out.alias.Name
		}
		l.Tables[out.sink.key.Value] = t
		// The sink has the section "view" already if an option, such as a retention, has set a key
		// in it.
		if out.Target.Definition.OfView || out.indexes != nil || out.sink.index("view") >= 0 {
			out.writeSection()
		}
	}
}

// warnOfUnusedRetention warns if t has the retention option, but the job writes neither t nor a
// table that has copied the option from t with LIKE. The option then has no effect. That is no
// error, because the job that writes a table may share its definition with the jobs that only read
// it.
func warnOfUnusedRetention(l *lowering, t *tabledef.Table) {
	at, given := t.RetentionPos()
	uses := func(o *relation.Output) bool {
		own, found := o.Target.RetentionPos()
		return found && own == at
	}
	if given && l.Local == nil && !slices.ContainsFunc(l.Script.Inserts, uses) {
		l.report.WarnOnce(at, "'"+connector.RetentionOption+"' is ignored, because the job does not write "+t.Name+
			"; set it on the MATERIALIZED VIEW")
	}
}

// requireOwnTopic reports a materialized view that would also serve the rows of another statement.
func requireOwnTopic(l *lowering, t *tabledef.Table) {
	shares := func(o *relation.Output) bool {
		return o.Target != nil && o.Target != t && t.SharesTopic(&o.Target.Table)
	}
	if i := slices.IndexFunc(l.Outputs, shares); i >= 0 && t.Definition.OfView {
		l.report.Errorf(t.Pos, "the job writes %s to the same topic as %s; give the view a topic of its own",
			l.Outputs[i].Target.Name, t.Name)
	}
}

// aliasOf returns the view whose name also leads to the table of out, or nil. After INSERT INTO t
// SELECT * FROM v, clients can read t under the name v. That is not possible if another served
// table has that name or alias, or if another INSERT writes to the same topic, which then has more
// rows than the view. out.Whole is the view v of such an INSERT. Two tables with the same Origin
// come from the same CREATE TABLE.
func aliasOf(out *servedOutput, all []*servedOutput) *relation.View {
	view, t := out.Whole, out.Target
	if view == nil {
		return nil
	}
	for _, other := range all {
		isTaken := other.Target.Name == view.Name || other.alias != nil && other.alias.Name == view.Name
		sharesTopic := other.Target.Origin == t.Origin || t.SharesTopic(&other.Target.Table)
		if isTaken || other != out && sharesTopic {
			return nil
		}
	}
	return view
}

// serves reports whether out serves r, which is a table or the rows of a view. It serves its target
// table. It also serves a view that is its alias, or the materialized view that it writes. In both
// cases the INSERT copies a whole view, so out.Whole is set.
func (out *servedOutput) serves(r *relation.Relation) bool {
	if r.Table != nil {
		return r.Table.Origin == out.Target.Origin
	}
	return (out.alias != nil || out.Target.Definition.OfView) && out.Whole.Rows == r
}

// addIndex gives the index of a CREATE INDEX to the output that serves its table or view. It
// reports a column that the output does not store, or that is nested.
func addIndex(l *lowering, index check.Index) {
	i := slices.IndexFunc(l.served, func(out *servedOutput) bool { return out.serves(index.Rows) })
	if i < 0 {
		// This is an error only if the whole job is lowered, and not just some of its statements.
		if l.Local == nil && slices.Equal(l.Outputs, l.Script.Inserts) {
			l.report.Errorf(index.On.Pos, "the job does not serve %s; an index needs a MATERIALIZED VIEW with a topic, "+
				"or a table with a PRIMARY KEY that an INSERT writes", index.On.Text)
		}
		return
	}

	out := l.served[i]
	columns := describeTable(out.Target).Columns
	for _, name := range index.Columns {
		switch n := slices.IndexFunc(columns, func(c types.Member) bool { return c.Name == name }); {
		case n < 0:
			l.report.Errorf(index.On.Pos, "the table %s stores no column %s; create the index on that table, "+
				"without computed and METADATA columns", out.Target.Name, name)
		case columns[n].Type.IsNested():
			l.report.Errorf(index.On.Pos, "%s is an ARRAY, a MAP or a ROW; select a part of it, and index that", name)
		case columns[n].Type.Kind == types.Variant:
			l.report.Errorf(index.On.Pos, "%s is a VARIANT; select a part of it with CAST, and index that", name)
		}
	}
	if entry := strings.Join(index.Columns, ", "); !slices.Contains(out.indexes, entry) {
		out.indexes = append(out.indexes, entry)
	}
}

// writeSection writes the sink's YAML section "view", which configures the reads over HTTP.
func (out *servedOutput) writeSection() {
	view := out.sink.sub("view")
	view.setList("key", out.Target.KeyNames()...)
	if out.indexes != nil {
		view.setList("indexes", out.indexes...)
	}
	if out.alias != nil {
		view.setList("aliases", out.alias.Name)
	}
}

// describeTable returns what a reader needs to decode the records of t: the stored columns, without
// computed and METADATA ones, the key columns, and whether the key or the value has the format raw.
func describeTable(t *tabledef.Table) *scriptnames.Table {
	described := &scriptnames.Table{Name: t.Name, BareKey: t.KeyFormat == connector.Raw, RawEncoding: t.RawEncoding()}
	if t.Format == connector.Raw && len(t.Fields) == 1 {
		described.RawColumn = t.Fields[0].Name.Text
	}
	for _, c := range t.Columns {
		if tabledef.IsPhysical(c) {
			described.Columns = append(described.Columns, types.Member{Name: c.Name.Text, Type: c.Type})
		}
	}
	for _, i := range t.KeyIndexes {
		c := t.Columns[i]
		described.Key = append(described.Key, scriptnames.KeyColumn{Name: c.Name.Text, Member: t.NameInKey(i), Type: c.Type})
	}
	return described
}
