package dag

import (
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/verb"
)

// PostgresProperty describes the key postgres of a sink. SinkSpec.Postgres holds its value.
func PostgresProperty() verb.Property {
	return verb.Property{
		Name: "postgres", Form: verb.Section,
		Doc: "Writes each committed record of the topic to a PostgreSQL table, exactly once.",
		Keys: endpoint.PostgresProperties([]verb.Property{
			{Name: "table", Required: true, Doc: "The table to write, as `TABLE` or `SCHEMA.TABLE`. " +
				"If there is no table of exactly this name, one in lower case is used."},
			{Name: "key", Form: verb.Strings,
				Doc: "The columns that take the record's key. With them the sink upserts and deletes; without them it appends."},
			{Name: "create", Enum: []string{"true", "false"},
				Doc: "Whether Weir creates the table and adds a column for each known field; false by default."},
			{Name: "fields", Form: verb.Map, Doc: "Type of each known field to change or to add, such as `timestamp`. `create` uses it for a new column."},
			{Name: "rejects", Doc: "The table for refused records. Without it, a refused record blocks its partition."},
			{Name: "several_clusters", Enum: []string{"true", "false"},
				Doc: "Whether topics of this name in several Kafka clusters may write the table; false by default."},
			{Name: "batch", Doc: "Most records in one transaction, from 1 to 100000; 10000 by default."},
			{Name: "timeout", Doc: "The limit for one transaction, from 1s to 1h; 30s by default."},
		}),
	}
}

// ReadingBack returns the sinks that read their topic back for a destination. No two of
// them have the same topic.
func (g *Graph) ReadingBack() (sinks []*SinkNode) {
	for i := range g.Sinks {
		if s := &g.Sinks[i]; DestinationKey(s) != "" {
			sinks = append(sinks, s)
		}
	}
	return sinks
}
