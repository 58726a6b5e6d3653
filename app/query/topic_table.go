package query

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/app/scaffold"
	"github.com/weirstream/weir/sql/syntax"
)

// topicTable tells how a query reads a topic that its script does not declare.
type topicTable struct {
	// definition is nil for a stream.
	definition *syntax.CreateTable
	warnings   []string
}

// tableOf returns the statement that SHOW CREATE TABLE prints for a compacted topic, and nil for a
// topic that is read as a stream. The columns are inferred from a sample, so a time or a nested
// value gets the type STRING if the script treats it as text; see sampled.
func (in *inputs) tableOf(ctx context.Context, t *topic) (_ *syntax.CreateTable, warnings []string) {
	if t.table == nil {
		t.table = t.readTable(ctx)
	}
	if t.table.definition == nil {
		return nil, t.table.warnings
	}

	definition := *t.table.definition
	definition.Columns = in.sampled(definition.Columns, "")
	return &definition, t.table.warnings
}

// readTable samples the topic, and decides how it is read. It is a table if it is compacted, its
// key is known, and CREATE TABLE can express its format. Any other topic is a stream, with a
// warning if its records may be meant to replace each other.
func (t *topic) readTable(ctx context.Context) *topicTable {
	const asStream = "each record counts as a further row, but %s; " +
		"for the last row of each key, declare the table with 'connector' = 'upsert-kafka'"

	table, err := scaffold.ReadTable(ctx, t.cluster.Client, t.cluster.Schemas, t.Name)
	switch {
	case err != nil: // the stream may still be readable, because it needs no keys
		return &topicTable{warnings: []string{fmt.Sprintf(asStream, "the topic may be a table: "+err.Error())}}
	case table.IsKeyedTable():
	case table.HasUpserts():
		return &topicTable{warnings: []string{fmt.Sprintf(asStream, "the topic seems to have rows that change")}}
	case table.MayBeCompacted():
		return &topicTable{warnings: []string{fmt.Sprintf(asStream, "the cleanup.policy of the topic cannot be read")}}
	default:
		return &topicTable{}
	}

	table.AvoidVariants() // mixed values are text, as they are in a stream
	statements, bad := syntax.Parse(syntax.Source(table.Create(t.Name, t.cluster.Registry)))
	if bad != nil {
		return &topicTable{warnings: []string{fmt.Sprintf(asStream, "the topic is compacted")}}
	}

	result := &topicTable{}
	result.definition, _ = statements[0].(*syntax.CreateTable)
	for _, w := range table.Warnings() {
		result.warnings = append(result.warnings, w.String())
	}
	return result
}
