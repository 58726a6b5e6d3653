package check

import (
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/connect/decode"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/edit"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// A source with a format such as Avro, or with a Debezium envelope, needs a step that turns its
// records into plain JSON. Package decode compiles that step. This file adds what it has learned to
// the shape of the source, such as the fields of the schema, so that expressions get their types.

// sourceDecoding compiles the schemas, the key format and the envelope of a source into
// node.Decoding. It reports false after an error, which leaves the fields of the source unknown.
func (c *compilation) sourceDecoding(path string, s written.SourceSpec, node *dag.SourceNode) (ok bool) {
	spec, faults := decode.Spec{
		Topic: s.Topic, Format: s.Format, Args: verb.Arg{Path: path, Items: s.Decoding},
	}, len(c.faults)
	// A source with a topic pattern has no single topic, but the pattern may name another Kafka
	// cluster. spec.Topic then carries only that cluster, so that its schema registry is used.
	if cluster, _ := subscription.CutCluster(s.TopicPattern); cluster != "" {
		spec.Topic = subscription.InCluster(cluster, "")
	}
	// So far, the shape has only the columns that the source declares under "fields".
	spec.Declared, spec.Columns = node.Shape.Types.Value, node.Shape.Fields.Columns
	for _, column := range node.Shape.Fields.Columns {
		if column.Type == row.Decimal {
			spec.Decimals = append(spec.Decimals, column.Name)
		}
	}
	node.Decoding = decode.Compile(c.schemas, spec)
	// Shape.Made records how each name is computed, and checkpoints store that. The decoding of the
	// record key is noted there, and further down that of the declared times. If an edit changes
	// such a decoding, the restore can then tell that the keys which depend on it have changed.
	if node.Decoding.DecodesKeys() {
		node.Shape.Made = map[string]string{dag.RecordKey: node.Decoding.KeyMeans()}
	}
	// Add the fields of the schema. ValueType is nil if the schema is not known at compile time.
	if node.Decoding.DecodesValues() && schemas.IsFormat(s.Format) {
		if node.Decoding.ValueType == nil {
			// The records may have fields besides the declared ones, so the list would be incomplete.
			node.Shape.Fields = row.Schema{}
		}
		schemas.Declare(&node.Shape, node.Decoding.ValueType)
	}
	node.Shape.Fields.Columns = node.Decoding.WithMetadataColumns(node.Shape.Fields.Columns)
	for _, f := range node.Decoding.DeclaredTimes() {
		node.Shape.Made = edit.NoteConversion(node.Shape.Made, edit.Path{f.Name}, schemas.DeclaredName(f.Type))
	}
	node.Shape.Types = sourceTypes(node)
	return len(c.faults) == faults
}
