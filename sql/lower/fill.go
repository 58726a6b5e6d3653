package lower

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/tabledef"
)

// Some input does not come from Kafka: a filesystem or jdbc table, VALUES, or a query without FROM.
// Its source gets the section fill, with which the job loads those rows once. This file writes that
// section.

// fill writes the section with which a source gets all rows of a filesystem or a jdbc table. It
// lists the columns for a database and for CSV files, but not for JSON files, whose lines name
// their own fields. The columns of partition_by are left out of that list, because the names of the
// directories hold their values.
func (l *lowering) fill(s section, t *tabledef.Table) {
	l.checkFill(t)
	l.requireKnownDatabase(t)
	s.apply(t.Destination.Fill)
	listLocalTimes(s, t, t.Fields)
	s.apply(t.Dialect)
	if key := t.KeyNames(); key != nil {
		s.setList("key", slices.Sorted(slices.Values(key))...)
	}

	var levels []string
	if t.IsFiles() && t.Destination.Columns != nil {
		for _, name := range t.Destination.Columns {
			levels = append(levels, name.Text)
		}
		s.setList("partition_by", levels...)
	}
	if t.IsFiles() && !t.Destination.CSV {
		return
	}

	for _, c := range t.Fields {
		switch columns := s.sub("columns").at(c.Name.Pos); {
		case slices.Contains(levels, c.Name.Text):
		case c.Type.Kind == types.String:
			columns.set(c.Name.Text, "string")
		// If its entry is "date", a column of MySQL's type YEAR is read as the first day of that
		// year.
		case c.Type.IsTime() && t.Destination.Database == connector.MySQL:
			columns.set(c.Name.Text, "date")
		default:
			columns.set(c.Name.Text, "any")
		}
	}
}

// sourceName returns the name of the source of the table r. A script can read a filled table both
// as a stream and by key, for lookups. Those are two sources, so the second gets a suffix.
func sourceName(r *relation.Relation) string {
	if r.Table.IsFilled() && r.Updating {
		return itemName(r.Name + "-by-key")
	}
	return itemName(r.Name)
}

// checkFill refuses to read Parquet. In a job, which loads the rows only once, it also refuses a
// watched directory and a table that the script inserts into.
func (l *lowering) checkFill(t *tabledef.Table) {
	writesTable := func(out *relation.Output) bool { return out.Target != nil && out.Target.Origin == t.Origin }
	switch {
	case t.IsAPISink():
		l.report.Errorf(t.Pos, "%s serves only for INSERT; for lookups, declare a table with 'connector' = '%s'",
			t.Name, connector.HTTPLookup)
	case t.IsAPILookup():
		l.report.Errorf(t.Pos, "an API answers one key at a time, so %s cannot be read as a whole; "+
			"write JOIN %[1]s FOR SYSTEM_TIME AS OF PROCTIME(), with = for its key", t.Name)
	case t.IsIceberg():
		l.report.Unsupported(t.Pos, "reading an Iceberg table", "read the query of its INSERT through a view, "+
			"or declare a table on the topic that has its rows")
	case t.Destination.Parquet:
		l.report.Unsupported(t.Pos, "reading Parquet", "convert the files to JSON or CSV; "+
			"in weir sql, you can then give --input "+t.Name+"=FILE")
	case l.Local != nil: // the remaining checks apply only to a job
	case t.Destination.Monitored:
		l.report.Unsupported(t.Pos, "watching a directory for new files",
			"remove 'source.monitor-interval' to read the files once, or write each file to a topic with weir produce")
	case slices.ContainsFunc(l.Outputs, writesTable):
		l.report.Errorf(t.Pos, "a job reads %s once, before it has inserted any row there; "+
			"read the query of the INSERT through a view, or run two jobs one after the other", t.Name)
	}
}

// singleRow writes the source for VALUES, or for a query without FROM. A job needs a stable name
// for the source; see constantsName. In a local run, each source reads the topic of its own name.
func (l *lowering) singleRow(r *relation.Relation) stream {
	var s section
	if l.Local == nil {
		s = l.add(l.sources, l.operators, l.constantsName(r), r.Pos, "one row")
	} else {
		s = l.add(l.sources, l.operators, "single-row", r.Pos, "one row")
		s.set("topic", s.key.Value)
	}

	// The source delivers one empty object, from which the next operators compute the constants.
	s.sub("fill").setList("rows", "{}")
	s.set("format", "json")
	l.Sources = append(l.Sources, Source{Name: s.key.Value, Loaded: true})
	return stream{names: []string{s.key.Value}}
}

// constantsName names the source of a single row after the constants that are computed from it. A
// checkpoint has the source's offset under that name, and the offset tells whether the job has
// already written the constants. If the name depended on the position of the statement, an edit
// that moves the statement could make the job write them twice or never.
func (l *lowering) constantsName(single *relation.Relation) string {
	var all []*relation.Relation
	for _, out := range l.Outputs {
		all = upstream(all, out.Relation)
	}
	// single has no columns and is no output itself, so one of these relations reads it.
	reader := all[slices.IndexFunc(all, func(r *relation.Relation) bool { return slices.Contains(r.Inputs(), single) })]

	digest := sha256.New()
	if reader.Unnest != nil {
		fmt.Fprintln(digest, reader.Unnest.Rows().Text)
	}
	for _, c := range reader.Columns {
		if c.Value != nil {
			fmt.Fprintln(digest, c.Value.Text)
		}
	}
	return itemName(fmt.Sprintf("%s-values-%x", reader.Name, digest.Sum(nil)[:4]))
}
