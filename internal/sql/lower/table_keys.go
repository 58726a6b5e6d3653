package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/connector"
)

// isPrimaryKey reports whether an option is 'weir.primary_key'.
func isPrimaryKey(option connector.Setting) bool { return option.Path[0] == "primary_key" }

// primaryKey makes a table of change events take its keys from its rows. An empty
// 'weir.primary_key' keeps the Kafka keys.
func (l *lowering) primaryKey(s section, t *check.Table) {
	i := slices.IndexFunc(t.Source, isPrimaryKey)
	switch {
	case i >= 0 && t.Source[i].Value != "":
		l.report.Errorf(t.Source[i].Pos, "'weir.primary_key' follows from PRIMARY KEY; "+
			"remove it, or set it to '' to identify the rows by their Kafka keys")
	case i < 0 && t.Format == connector.Debezium && t.File == "" && !t.ExceptKey:
		s.setList("primary_key", t.KeyNames()...)
	}
}

// versionsByTime makes the topics behind the table of a temporal join order versions by event time.
func (l *lowering) versionsByTime(table *check.Relation) {
	for _, r := range upstream(nil, table) {
		if r.Table != nil && r.Updating && r.Table.LineKey == nil && l.timed[r] {
			l.sources.sub(l.built[r].names[0]).at(r.Pos).sub("time").setDefault("versions", "event_time")
		}
	}
}
