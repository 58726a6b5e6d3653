package check

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/intkey"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/verb"
)

const (
	defaultPostgresBatch, maxPostgresBatch     = 10_000, 100_000
	defaultPostgresTimeout, maxPostgresTimeout = 30 * time.Second, time.Hour
)

// postgresTarget compiles the key postgres of a sink. It returns nil without one. valid is true if
// the rest of the sink has compiled, so that its fields have types.
func (c *compilation) postgresTarget(path string, given verb.Arg, sink *dag.SinkNode, valid bool) *postgres.Target {
	if !given.Given() {
		return nil
	}
	property := dag.PostgresProperty()
	args.Property(property.Keys, "url").Required = !c.spec.SkipSecrets
	compiler, given := c.beginDestination(path, given, property, sink)
	t := parsePostgres(compiler, given)
	t.KeyFormat = sink.Encoding.KeyFormat
	checkPostgresRecords(compiler, given, sink)
	if !valid {
		return t
	}
	t.Fields, t.Open = c.readBackFields(sink)
	written := t.Fields
	t.Fields = withColumns(compiler, t.Fields, given.Get("fields"))
	c.typePostgresColumns(t, sink, keyPartTypes(compiler, given.Get("key"), c.graph, sink))
	for _, in := range sink.Inputs {
		if in.Key != nil {
			in.Key.Deletes = len(t.Key) > 0
		}
	}
	t.TextKey = computesTextKeys(c.graph, sink)
	checkCreatedTypes(compiler, given.Get("fields"), t, written)
	checkSingleKeyColumn(compiler, given.Get("key"), written, c.graph, sink)
	checkPostgresLimits(compiler, given, t)
	checkOtherTables(compiler, given, t, c.graph)
	t.Declared = declaresFields(c.graph, c.graph.Merged(sink.From), t.Fields)
	for _, f := range t.Fields {
		if err := postgres.CheckColumn(f.Name); err != nil {
			compiler.Errorf(given, "the field %v; rename it with a map", err)
		}
	}
	if t.Create && t.Open && len(t.Fields) == 0 && !c.graph.UsesSchemas() && !sink.Encoding.HasSchema() {
		compiler.Errorf(given.Get("create"), "no field of the values is known; declare the source's fields, "+
			"choose fields with a map, or create the table yourself")
	}
	return t
}

func parsePostgres(c *verb.Compiler, given verb.Arg) *postgres.Target {
	t := &postgres.Target{
		Table: parseTableName(c, given.Get("table")), Rejects: parseTableName(c, given.Get("rejects")),
		Create: given.Get("create").Text == "true", Batch: defaultPostgresBatch, Timeout: defaultPostgresTimeout,
		SeveralClusters: given.Get("several_clusters").Text == "true",
	}
	t.URL = endpoint.ParsePostgres(c, given)
	if rejects := given.Get("rejects"); rejects.Given() && t.Rejects == t.Table {
		c.Errorf(rejects, "names the sink's own table, expected another one")
	}
	if batch := given.Get("batch"); batch.Given() {
		t.Batch = int(c.Int(batch, 1, maxPostgresBatch))
	}
	if timeout := given.Get("timeout"); timeout.Given() {
		if t.Timeout = c.Duration(timeout, time.Second); t.Timeout > maxPostgresTimeout {
			c.Errorf(timeout, "%s is too long, expected at most 1h", timeout.Text)
		}
	}
	key := given.Get("key")
	for _, column := range key.Items {
		if err := postgres.CheckColumn(column.Text); err != nil {
			c.Errorf(key, "%v", err)
		} else if indexOfField(t.Key, column.Text) >= 0 {
			c.Errorf(key, "has the column %s twice, expected once", column.Text)
		}
		t.Key = append(t.Key, schema.Field{Name: column.Text})
	}
	return t
}

func parseTableName(c *verb.Compiler, a verb.Arg) postgres.Name {
	name, err := postgres.ParseName(a.Text)
	if a.Given() && err != nil {
		c.Errorf(a, "%v", err)
	} else if table := postgres.Fold(name.Table); table == postgres.OffsetsTable || table == postgres.ClustersTable {
		c.Errorf(a, "%s holds the offsets of the sinks, expected another name", name.Table)
	}
	return name
}

// checkPostgresRecords checks that the records of the sink's topic can become rows.
func checkPostgresRecords(c *verb.Compiler, given verb.Arg, sink *dag.SinkNode) {
	checkObjects(c, given, sink)
	switch key := given.Get("key"); {
	case len(key.Items) == 0 && writesTable(sink):
		c.Errorf(key, "is missing, but the sink writes a table; name the columns that take its key, or %s", asStream)
	case len(key.Items) > 0 && !sink.Encoding.KeepsKeysTogether():
		c.Errorf(key, "needs the records of one key in one partition; set the sink's partitioner to murmur2 or crc32")
	case len(key.Items) > 0 && (sink.Encoding.KeyFormat == "csv" || sink.Encoding.KeyFormat == "bytes"):
		c.Errorf(key, "cannot be read from key_format %s; use key_format json", sink.Encoding.KeyFormat)
	case len(key.Items) > 1 && intkey.IsFormat(sink.Encoding.KeyFormat):
		c.Errorf(key, "has several columns, expected one for key_format %s", sink.Encoding.KeyFormat)
	}
}

// typePostgresColumns gives the key columns their types. t has its fields.
func (c *compilation) typePostgresColumns(t *postgres.Target, sink *dag.SinkNode, parts []*schema.Type) {
	var keys []*schema.Type
	for i := range sink.From {
		keys = append(keys, sinkKeyType(c.graph, &sink.Inputs[i], sink.From[i:i+1]))
	}
	for i := range t.Key {
		t.Key[i].Type = keyColumnType(t, t.Key[i].Name, orAny(commonType(keys)), parts[i])
	}
}

// keyColumnType returns the type of the field with the column's name, or else that of the key's
// part. Without either it returns a string, which takes the text of any key.
func keyColumnType(t *postgres.Target, column string, key, part *schema.Type) *schema.Type {
	candidates := []*schema.Type{(&schema.Type{Fields: t.Fields}).Field(column), key.Field(column), part}
	if intkey.IsFormat(t.KeyFormat) {
		key = &schema.Type{Kind: schema.Int}
	}
	if len(t.Key) == 1 {
		candidates = append(candidates, key)
	}
	for _, known := range candidates {
		if known != nil && known.Kind != schema.Any && known.Kind != schema.Record {
			return known
		}
	}
	return &schema.Type{Kind: schema.String}
}

func indexOfField(fields []schema.Field, name string) int {
	return slices.IndexFunc(fields, func(f schema.Field) bool { return f.Name == name })
}
